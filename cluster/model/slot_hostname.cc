#include "cluster/model/slot_hostname.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"

namespace keelson::model {
namespace {

// Such a program may take its host name for its container's id, as in `docker inspect $HOSTNAME`.
bool TalksToEngine(const ServiceSpec& spec) {
  return spec.process.environment.contains("DOCKER_HOST") ||
         absl::c_any_of(spec.mounts, [](const MountSpec& mount) {
           return mount.type == MountType::kBind && mount.source.ends_with("/docker.sock");
         });
}

// In the namespaces of the host or of another container, only their name resolves.
bool HasOwnHostname(const ServiceSpec& spec) {
  const NamespaceMode& network = spec.network_mode;
  const bool is_own = network.kind == NamespaceMode::Kind::kDefault ||
                      (network.kind == NamespaceMode::Kind::kOther &&
                       (network.name == "bridge" || network.name == "none"));
  return is_own && spec.security.uts.empty();
}

}  // namespace

bool KeepsHostname(const Allocation& allocation) {
  const ServiceSpec& spec = *allocation.spec;
  // A job has no successor, and all containers of a global service have the same slot.
  if (allocation.is_job() || allocation.slot.is_global()) return false;
  return spec.hostname.empty() && HasOwnHostname(spec) && !TalksToEngine(spec);
}

std::string DefaultHostname(const SlotId& slot) {
  constexpr size_t kMaxServiceLength = 24;
  std::string service = absl::AsciiStrToLower(slot.service.name.substr(0, kMaxServiceLength));
  for (char& c : service) c = absl::ascii_isalnum(static_cast<unsigned char>(c)) ? c : '-';
  // The checksum keeps the name apart from those of services and of other applications.
  const std::string name =
      absl::StrCat(service, "-", slot.number, "-",
                   absl::Hex(Crc32c(slot.ToString()) & 0xffffffU, absl::kZeroPad6));
  return name.substr(name.find_first_not_of('-'));
}

StringMap HostnamesFor(const AppId& app, const Volume& volume) {
  if (volume.owner.app() == app) return volume.hostnames;
  StringMap renamed;
  for (const auto& [key, hostname] : volume.hostnames) {
    const std::optional<SlotId> slot = SlotId::Parse(key);
    if (slot && slot->app() == volume.owner.app())
      renamed[SlotId{{app, slot->service.name}, slot->number}.ToString()] = hostname;
  }
  return renamed;
}

}  // namespace keelson::model
