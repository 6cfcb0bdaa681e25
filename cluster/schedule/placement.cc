#include "cluster/schedule/placement.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/schedule/eligible.h"
#include "cluster/schedule/neighbours.h"
#include "cluster/schedule/objections.h"
#include "cluster/schedule/spread.h"
#include "cluster/schedule/stranded.h"

namespace keelson::schedule {
namespace {

constexpr char kNoCpus[] = "has too few free CPUs";
constexpr char kNoMemory[] = "has too little free memory";

Capacity NeedOf(const Service& service) { return Capacity::Needed(service.cpus, service.memory); }

std::string MemoryFigures(const HostUse& use, const Service& service) {
  constexpr int64_t kUnitsPerMiB = 16;
  const int64_t available = std::max<int64_t>(use.capacity.memory - use.expected.memory, 0);
  return absl::StrCat(": the service reserves ", NeedOf(service).memory / kUnitsPerMiB,
                      " MiB, and ", available / kUnitsPerMiB, " MiB are free");
}

// Members of a quorum spread like replicas, and so do the services that reserve devices.
void AvoidRivals(const UsageIndex& usage, const model::AppId& app, const Service& service,
                 HostTable::Penalties& penalties) {
  std::map<size_t, int32_t> rivals;
  for (const std::string& peer : service.peers) {
    const Replicas* const replicas = usage.ReplicasOf(app, peer);
    if (replicas == nullptr) continue;
    for (const auto& [host, here] : replicas->hosts) ++rivals[host];
  }
  if (ReservesDevices(*service.spec)) {
    for (const auto& [user, count] : usage.device_users()) {
      if (user.first != model::ServiceId{app, service.name}) rivals[user.second] += count;
    }
  }
  for (const auto& [host, count] : rivals)
    penalties[host] += std::min(count, HostTable::kMaxReplicas) * HostTable::kReplica;
}

}  // namespace

Placement::Placement(const model::ClusterView& view)
    : usage_(view),
      priorities_(view),
      socket_readers_(view),
      volumes_(view),
      ports_(view),
      claims_(view, volumes_) {
  if (ReadLabelDemands()) FindScarceHosts();
}

void Placement::Refresh() {
  const UsageIndex::News news = usage_.Refresh();
  volumes_.Refresh();
  ports_.Refresh();
  claims_.Refresh();
  if (priorities_.Refresh()) ++app_changes_;
  if (socket_readers_.Refresh()) ++app_changes_;
  if (news.rebuilt) {
    eligible_.clear();
    label_demands_.clear();
  }
  for (const size_t host : news.hosts) {
    const std::string& name = usage_.NameOf(host);
    const model::HostView& view = usage_.ViewOf(host);
    for (auto& [text, eligible] : eligible_) {
      const bool fits = IneligibleBecause(name, view, eligible.service).empty();
      eligible.penalties[host] = fits ? 0 : HostTable::kNever;
      eligible.reserving.clear();
    }
    for (auto& [text, met] : label_demands_) met[host] = Meets(name, view, *ConstraintOf(text));
  }
  if (ReadLabelDemands() || news.rebuilt || !news.hosts.empty()) FindScarceHosts();
}

bool Placement::ReadLabelDemands() {
  bool changed = std::erase_if(label_demands_, [this](const auto& demand) {
                   return !usage_.constraints().contains(demand.first);
                 }) > 0;
  for (const auto& [text, count] : usage_.constraints()) {
    if (!absl::StrContains(text, ".labels.") || !absl::StrContains(text, "==")) continue;
    const auto [demand, is_new] = label_demands_.try_emplace(text);
    changed = changed || is_new;
    for (size_t host = 0; is_new && host < usage_.table().size(); ++host) {
      demand->second.push_back(
          Meets(usage_.NameOf(host), usage_.ViewOf(host), *ConstraintOf(text)));
    }
  }
  return changed;
}

void Placement::FindScarceHosts() {
  for (auto& [text, eligible] : eligible_) eligible.reserving.clear();
  scarce_.clear();
  for (const auto& [text, met] : label_demands_) {
    const auto count = static_cast<size_t>(std::count(met.begin(), met.end(), true));
    if (count == 0 || count * 2 >= met.size()) continue;
    if (scarce_.empty()) scarce_ = usage_.table().Open();
    for (size_t host = 0; host < met.size(); ++host) {
      if (met[host]) scarce_[host] = HostTable::kScarce;
    }
  }
}

Placement::Eligible& Placement::EligibleFor(const Service& service) {
  constexpr size_t kMax = 1000;  // kinds of services
  const std::string text = EligibilityOf(service);
  const auto found = eligible_.find(text);
  if (found != eligible_.end()) return found->second;
  if (eligible_.size() >= kMax) eligible_.clear();
  Eligible& eligible = eligible_[text];
  eligible.service.platform = service.platform;
  eligible.service.image_platforms = service.image_platforms;
  eligible.service.constraints = service.constraints;
  eligible.service.tolerated = service.tolerated;
  eligible.service.ignores_drain = service.ignores_drain;
  eligible.penalties = usage_.table().Open();
  for (size_t host = 0; host < usage_.table().size(); ++host) {
    const std::string why = IneligibleBecause(usage_.NameOf(host), usage_.ViewOf(host), service);
    if (!why.empty()) eligible.penalties[host] = HostTable::kNever;
  }
  return eligible;
}

Placement::Penalties& Placement::PenaltiesFor(const model::AppId& app, const Service& service,
                                              const std::set<std::string>& avoid,
                                              const Replaced& replaced) {
  Penalties& penalties = penalties_;
  Eligible& eligible = EligibleFor(service);
  const auto forbid = [&penalties](size_t host) { penalties[host] |= HostTable::kNever; };
  const bool reserves = service.cpus > 0 || service.memory > 0;
  if (reserves && !scarce_.empty() && eligible.reserving.empty()) {
    eligible.reserving = eligible.penalties;
    std::transform(scarce_.begin(), scarce_.end(), eligible.penalties.begin(),
                   eligible.reserving.begin(), std::plus<>());
  }
  penalties = reserves && !scarce_.empty() ? eligible.reserving : eligible.penalties;
  if (const Replicas* const replicas = usage_.ReplicasOf(app, service.name)) {
    for (const auto& [host, here] : replicas->hosts) {
      const auto count = std::min<int64_t>(here.count, HostTable::kMaxReplicas);
      penalties[host] += static_cast<int32_t>(count) * HostTable::kReplica;
      // The containers that are being replaced count as half of one, so that a successor joins them
      // and not another replica.
      const auto leaving = static_cast<int32_t>(std::min<int64_t>(
          count, std::ranges::count(replaced, usage_.NameOf(host), &model::TaskId::host)));
      if (leaving > 0) penalties[host] -= leaving * HostTable::kReplica - HostTable::kReplica / 2;
      if (service.max_per_host > 0 && here.count >= service.max_per_host) forbid(host);
    }
  }
  AvoidRivals(usage_, app, service, penalties);
  for (const std::string& name : avoid) {
    const size_t host = usage_.NumberOf(name);
    if (host != UsageIndex::kNoHost) penalties[host] += HostTable::kLast;
  }
  for (const model::PortId& port : service.host_ports) {
    const UsageIndex::Holders* const holders = usage_.HoldersOf(port);
    if (holders == nullptr) continue;
    for (const auto& [host, names] : *holders) {
      if (usage_.HolderOf(port, host, replaced) != nullptr) forbid(host);
    }
  }
  for (const Tie& tie : service.ties) {
    for (size_t host = 0; host < usage_.table().size(); ++host) {
      if (!tie.Allows(usage_.NameOf(host))) forbid(host);
    }
  }
  for (const auto& [host, why] : NeighbourObjections(usage_, app, service, replaced)) forbid(host);
  return penalties;
}

std::string Placement::PortObjection(size_t host, const Service& service,
                                     const Replaced& replaced) const {
  for (const model::PortId& port : service.host_ports) {
    if (const std::string* const holder = usage_.HolderOf(port, host, replaced)) {
      return absl::StrCat("has port ", port.number, " taken by ", *holder);
    }
  }
  return "";
}

// "" if `host` fits, else why not, as part of a sentence. PenaltiesFor() has the same rules.
std::string Placement::Objection(size_t host, const model::AppId& app, const Service& service,
                                 const Replaced& replaced) const {
  std::string why = IneligibleBecause(usage_.NameOf(host), usage_.ViewOf(host), service);
  if (!why.empty()) return why;
  for (const Tie& tie : service.ties) {
    if (!tie.Allows(usage_.NameOf(host))) return tie.objection;
  }
  if (why = PortObjection(host, service, replaced); !why.empty()) return why;
  const Replicas* const replicas = usage_.ReplicasOf(app, service.name);
  if (service.max_per_host > 0 && replicas != nullptr) {
    const auto here = replicas->hosts.find(host);
    if (here != replicas->hosts.end() && here->second.count >= service.max_per_host) {
      return absl::StrCat("has ", here->second.count, " of them already");
    }
  }
  if (usage_.table().HasCapacity(host, NeedOf(service))) return "";
  const bool enough_cpus = usage_.table().HasCapacity(host, {.cpus = NeedOf(service).cpus});
  return enough_cpus ? kNoMemory : kNoCpus;
}

Placement::Choice Placement::Choose(const model::AppId& app, const Service& service,
                                    const std::set<std::string>& avoid,
                                    const std::optional<std::string>& must,
                                    const Replaced& replaced) {
  ++questions_;
  Penalties& penalties = PenaltiesFor(app, service, avoid, replaced);
  if (must) {
    const size_t only = usage_.NumberOf(*must);
    for (size_t host = 0; host < penalties.size(); ++host) {
      if (host != only) penalties[host] |= HostTable::kNever;
    }
  }
  PreferLeastUsedValues(usage_, app, service, replaced, &penalties);
  const HostTable::Best best = usage_.table().Find(NeedOf(service), penalties);
  if (best.host == HostTable::Best::kNone)
    return {std::nullopt, WhyNone(app, service, must, replaced, penalties)};
  const std::string& name = usage_.NameOf(best.host);
  if (must) {
    if (service.global) return {name, "one runs on each host that fits"};
    return {name, service.beside.empty()
                      ? "the whole application has to be there"
                      : absl::StrCat("the host of ", absl::StrJoin(service.beside, ", "))};
  }
  if (avoid.contains(name)) return {name, "no host fits that has not refused it"};
  return {name, WhyThis(best, app, service, penalties)};
}

std::string Placement::WhyThis(const HostTable::Best& best, const model::AppId& app,
                               const Service& service, const Penalties& penalties) const {
  if (best.fit == 1) return "the only one that fits";
  const std::string among = absl::StrCat("the best of ", best.fit, " that fit: ");
  if (const auto& spread = service.spec->deploy.placement.preferences; !spread.empty()) {
    return absl::StrCat(among, "its ", spread[0].spread, " has the fewest replicas");
  }
  if (!service.peers.empty())
    return absl::StrCat(among, "it has the fewest of ", absl::StrJoin(service.peers, ", "));
  if (const Replicas* const replicas = usage_.ReplicasOf(app, service.name)) {
    const int32_t here = penalties[best.host] / HostTable::kReplica;
    const bool fewest =
        std::any_of(replicas->hosts.begin(), replicas->hosts.end(), [&](const auto& other) {
          const int32_t penalty = penalties[other.first];
          return penalty < HostTable::kNever && penalty / HostTable::kReplica > here &&
                 usage_.table().HasCapacity(other.first, NeedOf(service));
        });
    if (fewest) return absl::StrCat(among, "it has the fewest replicas of the service");
  }
  return absl::StrCat(among, best.spread ? "the least busy" : "its capacity is used best");
}

std::string Placement::WhyNone(const model::AppId& app, const Service& service,
                               const std::optional<std::string>& must, const Replaced& replaced,
                               const Penalties& penalties) const {
  if (!service.invalid_constraints.empty()) {
    return absl::StrCat("the constraint \"", service.invalid_constraints.front(),
                        "\" has neither == nor !=");
  }
  Objections objections;
  // In a full cluster most hosts lack nothing but room, and many services wait.
  std::vector<std::string>& no_cpus = objections[kNoCpus];
  std::vector<std::string>& no_memory = objections[kNoMemory];
  const Capacity cpus{.cpus = NeedOf(service).cpus};
  auto neighbours = NeighbourObjections(usage_, app, service, replaced);
  for (size_t host = 0; host < usage_.table().size(); ++host) {
    const std::string& name = usage_.NameOf(host);
    if (penalties[host] < HostTable::kNever) {
      (usage_.table().HasCapacity(host, cpus) ? no_memory : no_cpus).push_back(name);
      continue;
    }
    std::string objection = Objection(host, app, service, replaced);
    if (objection.empty()) objection = neighbours[host];
    if (objection.empty()) {
      objection = service.beside.empty()
                      ? absl::StrCat("is not ", must.value_or(""),
                                     ", where the whole application has to be")
                      : absl::StrCat("is not the host of ", absl::StrJoin(service.beside, ", "));
    }
    objections[objection].push_back(name);
  }
  return DescribeObjections(objections);
}

std::map<std::string, std::string> Placement::Explain(const model::AppId& app,
                                                      const Service& service) const {
  std::map<std::string, std::string> objections;
  auto neighbours = NeighbourObjections(usage_, app, service, {});
  for (size_t host = 0; host < usage_.table().size(); ++host) {
    std::string objection = Objection(host, app, service, {});
    if (objection == kNoMemory) objection += MemoryFigures(usage_.table().use(host), service);
    objections[usage_.NameOf(host)] = objection.empty() ? neighbours[host] : objection;
  }
  return objections;
}

std::vector<std::string> Placement::AllThatFit(const model::AppId& app, const Service& service) {
  ++questions_;
  const Penalties& penalties = PenaltiesFor(app, service, {}, {});
  const Replicas* const replicas = usage_.ReplicasOf(app, service.name);
  const Capacity need = NeedOf(service);
  std::vector<std::string> fit;
  for (size_t host = 0; host < usage_.table().size(); ++host) {
    const model::HostView& view = usage_.ViewOf(host);
    // What it has of the service already takes nothing away from it.
    const bool has = view.live && !view.drained() && !HasLostEngine(view) && replicas != nullptr &&
                     replicas->hosts.contains(host);
    if (has || (penalties[host] < HostTable::kNever && usage_.table().HasCapacity(host, need))) {
      fit.push_back(usage_.NameOf(host));
    }
  }
  return fit;
}

std::vector<bool> Placement::Open(const model::AppId& app, const Service& service,
                                  const Replaced& replaced) {
  const Penalties& penalties = PenaltiesFor(app, service, {}, replaced);
  std::vector<bool> allowed(usage_.table().size());
  for (size_t host = 0; host < allowed.size(); ++host)
    allowed[host] = penalties[host] < HostTable::kNever;
  return allowed;
}

void Placement::Add(const std::string& host, const model::AppId& app, const Service& service) {
  const size_t number = usage_.NumberOf(host);
  if (number != UsageIndex::kNoHost) usage_.Add(number, app, service);
}

}  // namespace keelson::schedule
