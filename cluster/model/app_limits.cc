#include "cluster/model/app_limits.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "cluster/model/codec.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/ownership.h"

namespace keelson::model {
namespace {

int64_t QuotedBytes(const std::string& text) {
  const auto is_escaped = [](unsigned char c) { return c < ' ' || c == '"' || c == '\\'; };
  return 3 + std::ssize(text) + 5 * std::ranges::count_if(text, is_escaped);
}

// An upper bound, which costs much less than the text.
int64_t JsonBytes(const JsonValue& json) {
  int64_t bytes = 2 + QuotedBytes(json.text);
  for (const JsonValue& item : json.items) bytes += JsonBytes(item);
  for (const auto& [name, member] : json.members) bytes += QuotedBytes(name) + JsonBytes(member);
  return bytes;
}

template <typename Spec>
int64_t SpecBytes(const Spec& spec) {
  return spec.origin.object != nullptr ? JsonBytes(*spec.origin.object) : JsonBytes(Encode(spec));
}

int64_t ContainerBytes(const Job& container) {
  int64_t bytes = SpecBytes(*container.spec);
  for (const auto& [name, spec] : container.networks) bytes += QuotedBytes(name) + SpecBytes(spec);
  for (const auto& [name, spec] : container.volumes) bytes += QuotedBytes(name) + SpecBytes(spec);
  return bytes;
}

std::string LimitText(const std::string& subject, int64_t count, const char* unit, int64_t limit) {
  return absl::StrCat(subject, " has ", count, " ", unit, ", and the limit is ", limit);
}

// The scheduler adds up reservations, and the sums must not overflow.
bool HasPossibleReservations(const ServiceSpec& spec) {
  constexpr int64_t kMaxMemory = int64_t{1} << 46;
  constexpr double kMaxCpus = 1e6;
  const Resources& reserved = spec.deploy.resources.reservations;
  const int64_t memory = reserved.memory.value_or(spec.limits.mem_reservation.value_or(0));
  const double cpus = reserved.cpus.value_or(0);
  return memory >= -1 && memory <= kMaxMemory && cpus >= 0 && cpus <= kMaxCpus;
}

bool HasSharableData(const Job& container) {
  return std::ranges::any_of(
      DataOf({}, *container.spec, container.volumes),
      [](const DataMount& mount) { return mount.kind != DataKind::kAnonymousVolume; });
}

// These names become parts of keys.
std::optional<std::string> FaultOfNames(const std::string& name, const ServiceSpec& spec,
                                        const AppLimits& limits) {
  if (name.empty() || absl::StrContains(name, '/') || std::ssize(name) > limits.name_bytes)
    return absl::StrCat("the name of a service needs 1 to ", limits.name_bytes,
                        " characters, and no slash");
  for (const ResourceId& id : ResourcesOf({AppId(), name}, spec)) {
    if (std::ssize(id.name) <= limits.name_bytes) continue;
    return LimitText(absl::StrCat(name, ": the name of a ", id.kind_name()), std::ssize(id.name),
                     "characters", limits.name_bytes);
  }
  for (const PortSpec& port : spec.ports) {
    const std::string text = port.host_ip + port.protocol;
    if (absl::StrContains(text, '/') || std::ssize(text) > limits.name_bytes)
      return absl::StrCat(name, ": port ", port.target, " has an invalid address or protocol");
  }
  return std::nullopt;
}

AppLimits UsualLimitsOf(const ClusterView& view) {
  constexpr int64_t kAddressesOfHost = 256;
  AppLimits limits;
  limits.containers = std::max(limits.containers, kAddressesOfHost * std::ssize(view.hosts()));
  limits.containers_with_data = limits.containers / 10;
  return limits;
}

AppLimits Tenfold(AppLimits limits) {
  for (int64_t* const limit : {&limits.containers, &limits.containers_with_data, &limits.services,
                               &limits.mounts, &limits.mounts_of_service})
    *limit *= 10;
  return limits;
}

// Half a character would be stored as another one, and the status would be written for ever.
void ShortenText(std::string& text) {
  constexpr size_t kMaxText = 4000;
  text.resize(std::min(text.size(), kMaxText));
  while (!IsUtf8(text)) text.pop_back();
}

}  // namespace

bool IsLarge(const ClusterView& view, const AppId& app) {
  if (const auto* const state = view.records().Find<OwnershipState>({}))
    return state->large.contains(app);
  const auto found = view.apps().find(app);
  if (found == view.apps().end()) return false;
  const AppView& records = found->second;
  if (!records.desired || !records.status) return false;
  const auto good = records.releases.find(records.status->good.value_or(0));
  if (good == records.releases.end()) return false;
  const AppLimits usual = UsualLimitsOf(view);
  return ExceededLimit(good->second.application, records.desired->scale, usual) &&
         !ExceededLimit(good->second.application, records.desired->scale, Tenfold(usual));
}

AppLimits AppLimitsOf(const ClusterView& view, const AppId& app) {
  return IsLarge(view, app) ? Tenfold(UsualLimitsOf(view)) : UsualLimitsOf(view);
}

std::optional<std::string> ExceededLimit(const std::string& name, const Job& job,
                                         const AppLimits& limits) {
  const ServiceSpec& spec = *job.spec;
  if (auto fault = FaultOfNames(name, spec, limits)) return fault;
  if (std::ssize(spec.mounts) > limits.mounts_of_service)
    return LimitText(name, std::ssize(spec.mounts), "mounts", limits.mounts_of_service);
  if (!HasPossibleReservations(spec))
    return name + " reserves an amount of memory or CPUs that no host can have";
  // The allocation and the endpoint each have a part of the spec, and the names of new volumes.
  if (ContainerBytes(job) <= limits.allocation_bytes / 8) return std::nullopt;
  Allocation allocation{.spec = job.spec, .networks = job.networks, .volumes = job.volumes};
  for (const DataMount& mount : DataOf(allocation)) allocation.new_volumes[mount.name] = {};
  const int64_t bytes = std::ssize(ToJson(allocation)) + std::ssize(ToJson(Endpoint(allocation)));
  if (bytes <= limits.allocation_bytes) return std::nullopt;
  return LimitText(name, bytes, "bytes of settings", limits.allocation_bytes) +
         "; move large values into `configs`";
}

std::optional<std::string> ExceededLimit(const ApplicationSpec& application,
                                         const std::map<std::string, int64_t>& scale,
                                         const AppLimits& limits) {
  const std::string all = "the application";
  if (std::ssize(application.services) > limits.services)
    return LimitText(all, std::ssize(application.services), "services", limits.services);
  int64_t containers = 0;
  int64_t with_data = 0;
  int64_t entries = 0;
  int64_t mounts = 0;
  int64_t bytes = 0;
  for (const auto& [name, spec] : application.services) {
    const Job container{spec, NetworksOf(*spec, application), VolumesOf(*spec, application)};
    if (auto exceeded = ExceededLimit(name, container, limits)) return exceeded;
    // Placement also uses the number in the compose file.
    const auto scaled = scale.find(name);
    const int64_t replicas =
        std::max<int64_t>({0, ReplicasOf(*spec), scaled != scale.end() ? scaled->second : 0});
    if (replicas > limits.containers - containers) {
      return absl::StrCat(name, " cannot have ", replicas, " replicas, because an application has ",
                          "at most ", limits.containers, " containers; choose a lower number");
    }
    containers += replicas;
    with_data += HasSharableData(container) ? replicas : 0;
    if (with_data > limits.containers_with_data)
      return LimitText(all, with_data, "replicas with data", limits.containers_with_data);
    entries += std::ssize(spec->mounts) + std::ssize(spec->networks) + std::ssize(spec->routes);
    if (entries > limits.mounts)
      return LimitText(all, entries, "mounts, networks and routes", limits.mounts);
    mounts += replicas * std::ssize(spec->mounts);
    if (const int64_t max = limits.containers * limits.mounts_per_container; mounts > max)
      return LimitText(all, mounts, "mounts in all replicas", max);
    bytes += std::max<int64_t>(replicas, 1) * ContainerBytes(container);
    if (const int64_t max = limits.containers * limits.bytes_per_container; bytes > max)
      return LimitText(all, bytes, "bytes of settings in all replicas", max);
  }
  return std::nullopt;
}

std::optional<std::string> ExceededLimit(const ClusterView& view, const AppId& app,
                                         const ApplicationSpec& application) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired)
    return ExceededLimit(application, {}, AppLimitsOf(view, app));
  return ExceededLimit(application, found->second.desired->scale, AppLimitsOf(view, app));
}

bool FitIntoRecord(RolloutStatus* status, const AppLimits& limits) {
  const auto fits = [&] { return std::ssize(ToJson(*status)) <= limits.status_bytes; };
  if (fits()) return true;
  // One entry for each service says the most.
  std::set<std::string> listed;
  std::erase_if(status->waiting,
                [&listed](const Waiting& one) { return !listed.insert(one.service).second; });
  if (fits()) return true;
  status->waiting.clear();
  ShortenText(status->message);
  ShortenText(status->stuck);
  status->origin = {};
  return fits();
}

}  // namespace keelson::model
