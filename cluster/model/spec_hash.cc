#include "cluster/model/spec_hash.h"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/escaping.h"
#include "base/sha256.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

std::string HashOfLines(std::initializer_list<const JsonValue*> parts) {
  constexpr size_t kHashBytes = 8;
  Sha256 digest;
  for (const JsonValue* part : parts) {
    digest.Add(keelson::ToJson(*part));
    digest.Add("\n");
  }
  return absl::BytesToHexString(digest.Finish().substr(0, kHashBytes));
}

// An image is the same under every name and from every registry.
std::string DigestOf(const std::string& pinned) { return pinned.substr(pinned.find('@') + 1); }

// Keeps the hash independent of the order in Describe() functions.
void SortFields(JsonValue* json) {
  std::sort(json->members.begin(), json->members.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  for (auto& [name, member] : json->members) SortFields(&member);
  for (JsonValue& item : json->items) SortFields(&item);
}

}  // namespace

std::string ContainerHash(const ServiceSpec& spec, const ApplicationSpec& application) {
  ServiceSpec container = PartOfSpec(spec, kInHash);
  if (spec.pinned) {
    container.image.clear();
    container.pinned = DigestOf(*spec.pinned);
  }
  container.restart = RestartOf(spec);
  container.deploy = {.resources = spec.deploy.resources};
  if (HasTimedRestarts(spec)) container.deploy.restart_policy = spec.deploy.restart_policy;
  if (!spec.all_keys) {
    container.annotations.clear();
    container.deploy.resources.reservations.devices.clear();
  }
  // The other keys that the flag enables are part of the hash themselves.
  container.all_keys = RunsToCompletion(spec);
  for (MountSpec& mount : container.mounts) {
    mount.bind.create_host_path = false;
    // Release d3e5289 stored this key without reading it.
    if (mount.type != MountType::kImage) mount.image = {};
  }
  for (auto& [name, attachment] : container.networks) attachment.gw_priority = 0;
  JsonValue parts = JsonValue::Array();
  parts.items.push_back(Encode(container, Style::kKnownOnly));
  JsonValue& networks = parts.items.emplace_back(JsonValue::Object());
  for (const auto& [name, network] : NetworksOf(spec, application)) {
    // The engine's name for a network with a subnet depends on all of its fields.
    networks.Set(name,
                 Encode(network, HasSubnet(network) ? Style::kWithUnknown : Style::kKnownOnly));
  }
  VolumeSpecs volumes = VolumesOf(spec, application);
  for (auto& [name, volume] : volumes) volume.ephemeral = false;
  parts.items.push_back(Encode(volumes, Style::kKnownOnly));
  SortFields(&parts);
  return HashOfLines({&parts});
}

std::string ConfigHash(ServiceSpec spec, const ApplicationSpec& application) {
  spec.pinned.reset();
  spec.all_keys = false;
  if (spec.deploy.restart_policy) spec.restart.reset();
  for (PortSpec& port : spec.ports) {
    port.assigned.reset();
    port.beside_dns = false;
  }
  for (MountSpec& mount : spec.mounts) {
    mount.image.pinned.reset();
    mount.volume.distinct = false;
    if (mount.type == MountType::kFile || mount.type == MountType::kTree ||
        mount.type == MountType::kData)
      mount = {.type = MountType::kFile, .target = mount.target, .read_only = mount.read_only};
  }
  return ContainerHash(spec, application);
}

std::string DocumentHash(const Shared<ServiceSpec>& spec, const ApplicationSpec& application) {
  JsonValue service = Encode(spec);
  const JsonValue* const deploy = service.Find("deploy");
  const JsonValue* const found = deploy != nullptr ? deploy->Find("resources") : nullptr;
  const JsonValue resources = found != nullptr ? *found : JsonValue();
  for (const char* key : {"scale", "depends_on", "profiles", "deploy", "x-priority"}) {
    service.Remove(key);
  }
  if (spec->pinned && !spec->pinned->empty()) {
    service.Remove("image");
    service.Remove("pull_policy");
    service.Set("pinned", JsonValue::Text(DigestOf(*spec->pinned)));
  }
  const JsonValue networks = Encode(NetworksOf(*spec, application));
  // Volumes stand in the order of the mounts.
  JsonValue volumes = JsonValue::Object();
  for (const MountSpec& mount : spec->mounts) {
    const auto volume = application.volumes.find(mount.source);
    if (mount.type != MountType::kVolume || volume == application.volumes.end()) continue;
    volumes.Set(mount.source, Encode(volume->second));
  }
  return HashOfLines({&service, &resources, &networks, &volumes});
}

}  // namespace keelson::model
