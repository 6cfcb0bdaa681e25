#include "cluster/schedule/placement.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/schedule/eligible.h"

namespace keelson::schedule {
namespace {

constexpr char kNoCpus[] = "has too few processors left";
constexpr char kNoMemory[] = "has too little memory left";

// "h1, h2 and 40 more"
std::string SomeOf(const std::vector<std::string>& names) {
  constexpr size_t kMost = 8;
  if (names.size() <= kMost) return absl::StrJoin(names, ", ");
  return absl::StrCat(absl::StrJoin(names.begin(), names.begin() + kMost, ", "), " and ",
                      names.size() - kMost, " more");
}

Room NeedOf(const Service& service) { return Room::Needed(service.cpus, service.memory); }

}  // namespace

Placement::Placement(const model::ClusterView& view) : tally_(view), priorities_(view) {
  if (ReadWishes()) FindDearHosts();
}

void Placement::Refresh() {
  const Tally::News news = tally_.Refresh();
  if (priorities_.Refresh()) ++priority_changes_;
  if (news.anew) {
    eligible_.clear();
    wishes_.clear();
  }
  for (const size_t host : news.hosts) {
    const std::string& name = tally_.NameOf(host);
    const model::HostView& view = tally_.ViewOf(host);
    for (auto& [text, eligible] : eligible_) {
      const bool fits = IneligibleBecause(name, view, eligible.service).empty();
      eligible.bars[host] = fits ? 0 : HostTable::kNever;
      eligible.reserving.clear();
    }
    for (auto& [text, met] : wishes_) met[host] = Meets(name, view, *ConstraintOf(text));
  }
  if (ReadWishes() || news.anew || !news.hosts.empty()) FindDearHosts();
}

bool Placement::ReadWishes() {
  bool changed = std::erase_if(wishes_, [this](const auto& wish) {
                   return !tally_.constraints().contains(wish.first);
                 }) > 0;
  for (const auto& [text, count] : tally_.constraints()) {
    if (!absl::StrContains(text, ".labels.") || !absl::StrContains(text, "==")) continue;
    const auto [wish, is_new] = wishes_.try_emplace(text);
    changed = changed || is_new;
    for (size_t host = 0; is_new && host < tally_.table().size(); ++host) {
      wish->second.push_back(Meets(tally_.NameOf(host), tally_.ViewOf(host), *ConstraintOf(text)));
    }
  }
  return changed;
}

void Placement::FindDearHosts() {
  for (auto& [text, eligible] : eligible_) eligible.reserving.clear();
  dear_.clear();
  for (const auto& [text, met] : wishes_) {
    const auto count = static_cast<size_t>(std::count(met.begin(), met.end(), true));
    if (count == 0 || count * 2 >= met.size()) continue;
    if (dear_.empty()) dear_ = tally_.table().Open();
    for (size_t host = 0; host < met.size(); ++host) {
      if (met[host]) dear_[host] = HostTable::kDear;
    }
  }
}

Placement::Eligible& Placement::EligibleFor(const Service& service) {
  constexpr size_t kMost = 1000;  // kinds of services
  const std::string text = EligibilityOf(service);
  const auto found = eligible_.find(text);
  if (found != eligible_.end()) return found->second;
  if (eligible_.size() >= kMost) eligible_.clear();
  Eligible& eligible = eligible_[text];
  eligible.service.platform = service.platform;
  eligible.service.constraints = service.constraints;
  eligible.service.tolerated = service.tolerated;
  eligible.bars = tally_.table().Open();
  for (size_t host = 0; host < tally_.table().size(); ++host) {
    const std::string why = IneligibleBecause(tally_.NameOf(host), tally_.ViewOf(host), service);
    if (!why.empty()) eligible.bars[host] = HostTable::kNever;
  }
  return eligible;
}

Placement::Bars& Placement::BarsFor(const std::string& app, const Service& service,
                                    const std::set<std::string>& avoid, const Replaced& replaced) {
  Bars& bars = bars_;
  Eligible& eligible = EligibleFor(service);
  const auto forbid = [&bars](size_t host) { bars[host] |= HostTable::kNever; };
  const bool reserves = service.cpus > 0 || service.memory > 0;
  if (reserves && !dear_.empty() && eligible.reserving.empty()) {
    eligible.reserving = eligible.bars;
    std::transform(dear_.begin(), dear_.end(), eligible.bars.begin(), eligible.reserving.begin(),
                   std::plus<>());
  }
  bars = reserves && !dear_.empty() ? eligible.reserving : eligible.bars;
  if (const Twins* const twins = tally_.TwinsOf(app, service.name)) {
    for (const auto& [host, here] : twins->hosts) {
      const auto count = std::min<int64_t>(here.count, HostTable::kMostTwins);
      bars[host] += static_cast<int32_t>(count) * HostTable::kTwin;
      if (service.most_on_a_host > 0 && here.count >= service.most_on_a_host) forbid(host);
    }
  }
  for (const std::string& name : avoid) {
    const size_t host = tally_.NumberOf(name);
    if (host != Tally::kNoHost) bars[host] += HostTable::kLast;
  }
  for (const HostPort& port : service.host_ports) {
    const Tally::Holders* const holders = tally_.HoldersOf(port);
    if (holders == nullptr) continue;
    for (const auto& [host, names] : *holders) {
      if (tally_.HolderOf(port, host, replaced) != nullptr) forbid(host);
    }
  }
  if (service.global) return bars;
  for (const std::string& volume : service.volumes) {
    const auto* const homes = tally_.HomesOf(volume);
    if (homes == nullptr) continue;
    for (size_t host = 0; host < tally_.table().size(); ++host) {
      if (!homes->contains(tally_.NameOf(host))) forbid(host);
    }
  }
  return bars;
}

std::string Placement::PortObjection(size_t host, const Service& service,
                                     const Replaced& replaced) const {
  for (const HostPort& port : service.host_ports) {
    if (const std::string* const holder = tally_.HolderOf(port, host, replaced)) {
      return absl::StrCat("has port ", port.port, " taken by ", *holder);
    }
  }
  return "";
}

// "" if `host` fits, else why not, as part of a sentence. BarsFor() has the same rules.
std::string Placement::Objection(size_t host, const std::string& app, const Service& service,
                                 const Replaced& replaced) const {
  std::string why = IneligibleBecause(tally_.NameOf(host), tally_.ViewOf(host), service);
  if (!why.empty()) return why;
  for (const std::string& volume : service.volumes) {
    const auto* const homes = service.global ? nullptr : tally_.HomesOf(volume);
    if (homes == nullptr || homes->contains(tally_.NameOf(host))) continue;
    std::vector<std::string> names;
    for (const auto& [name, count] : *homes) names.push_back(name);
    return absl::StrCat("doesn't have the data of ", volume, ", which is on ", SomeOf(names));
  }
  if (why = PortObjection(host, service, replaced); !why.empty()) return why;
  const Twins* const twins = tally_.TwinsOf(app, service.name);
  if (service.most_on_a_host > 0 && twins != nullptr) {
    const auto here = twins->hosts.find(host);
    if (here != twins->hosts.end() && here->second.count >= service.most_on_a_host) {
      return absl::StrCat("has ", here->second.count, " of them already");
    }
  }
  if (tally_.table().HasRoom(host, NeedOf(service))) return "";
  const bool enough_cpus = tally_.table().HasRoom(host, {.cpus = NeedOf(service).cpus});
  return enough_cpus ? kNoMemory : kNoCpus;
}

Placement::Choice Placement::Choose(const std::string& app, const Service& service,
                                    const std::set<std::string>& avoid, const std::string& must,
                                    const Replaced& replaced) {
  ++questions_;
  Bars& bars = BarsFor(app, service, avoid, replaced);
  if (!must.empty()) {
    const size_t only = tally_.NumberOf(must);
    for (size_t host = 0; host < bars.size(); ++host) {
      if (host != only) bars[host] |= HostTable::kNever;
    }
  }
  const HostTable::Best best = tally_.table().Find(NeedOf(service), bars);
  if (best.host == HostTable::Best::kNone) return {"", WhyNone(app, service, must, replaced, bars)};
  const std::string& name = tally_.NameOf(best.host);
  if (!must.empty()) {
    if (service.global) return {name, "one runs on each host that fits"};
    return {name, service.beside.empty()
                      ? "the whole application has to be there"
                      : absl::StrCat("the host of ", absl::StrJoin(service.beside, ", "))};
  }
  if (avoid.contains(name)) return {name, "no host fits that has not refused it"};
  return {name, WhyThis(best, app, service, bars)};
}

std::string Placement::WhyThis(const HostTable::Best& best, const std::string& app,
                               const Service& service, const Bars& bars) const {
  if (best.fit == 1) return "the only one that fits";
  const std::string among = absl::StrCat("the best of ", best.fit, " that fit: ");
  if (const Twins* const twins = tally_.TwinsOf(app, service.name)) {
    const int32_t here = bars[best.host] / HostTable::kTwin;
    const bool fewest =
        std::any_of(twins->hosts.begin(), twins->hosts.end(), [&](const auto& other) {
          const int32_t bar = bars[other.first];
          return bar < HostTable::kNever && bar / HostTable::kTwin > here &&
                 tally_.table().HasRoom(other.first, NeedOf(service));
        });
    if (fewest) return absl::StrCat(among, "fewest of the service there");
  }
  return absl::StrCat(among, best.spread ? "the least busy" : "its room is used best");
}

std::string Placement::WhyNone(const std::string& app, const Service& service,
                               const std::string& must, const Replaced& replaced,
                               const Bars& bars) const {
  if (!service.unreadable.empty()) {
    return absl::StrCat("the constraint \"", service.unreadable.front(),
                        "\" has neither == nor !=");
  }
  std::map<std::string, std::vector<std::string>> objections;
  // In a full cluster most hosts lack nothing but room, and many services wait.
  std::vector<std::string>& no_cpus = objections[kNoCpus];
  std::vector<std::string>& no_memory = objections[kNoMemory];
  const Room cpus{.cpus = NeedOf(service).cpus};
  for (size_t host = 0; host < tally_.table().size(); ++host) {
    const std::string& name = tally_.NameOf(host);
    if (bars[host] < HostTable::kNever) {
      (tally_.table().HasRoom(host, cpus) ? no_memory : no_cpus).push_back(name);
      continue;
    }
    std::string objection = Objection(host, app, service, replaced);
    if (objection.empty()) {
      objection = service.beside.empty()
                      ? absl::StrCat("is not ", must, ", where the whole application has to be")
                      : absl::StrCat("is not the host of ", absl::StrJoin(service.beside, ", "));
    }
    objections[objection].push_back(name);
  }
  std::vector<std::string> parts;
  for (const auto& [objection, names] : objections) {
    if (!names.empty()) parts.push_back(absl::StrCat(SomeOf(names), " ", objection));
  }
  return parts.empty() ? "no host has joined: kvagent --join ENDPOINTS"
                       : absl::StrJoin(parts, "; ");
}

std::map<std::string, std::string> Placement::Explain(const std::string& app,
                                                      const Service& service) const {
  std::map<std::string, std::string> objections;
  for (size_t host = 0; host < tally_.table().size(); ++host) {
    objections[tally_.NameOf(host)] = Objection(host, app, service, {});
  }
  return objections;
}

std::vector<std::string> Placement::AllThatFit(const std::string& app, const Service& service) {
  ++questions_;
  const Bars& bars = BarsFor(app, service, {}, {});
  const Twins* const twins = tally_.TwinsOf(app, service.name);
  const Room need = NeedOf(service);
  std::vector<std::string> fit;
  for (size_t host = 0; host < tally_.table().size(); ++host) {
    const model::HostView& view = tally_.ViewOf(host);
    // What it has of the service already takes nothing away from it.
    const bool has =
        view.live && !view.settings.drained && twins != nullptr && twins->hosts.contains(host);
    if (has || (bars[host] < HostTable::kNever && tally_.table().HasRoom(host, need))) {
      fit.push_back(tally_.NameOf(host));
    }
  }
  return fit;
}

std::vector<bool> Placement::Open(const std::string& app, const Service& service,
                                  const Replaced& replaced) {
  const Bars& bars = BarsFor(app, service, {}, replaced);
  std::vector<bool> open(tally_.table().size());
  for (size_t host = 0; host < open.size(); ++host) open[host] = bars[host] < HostTable::kNever;
  return open;
}

void Placement::Add(const std::string& host, const std::string& app, const Service& service) {
  const size_t number = tally_.NumberOf(host);
  if (number != Tally::kNoHost) tally_.Add(number, app, service);
}

void Placement::AllowNew(const std::string& volume) { tally_.AllowNew(volume); }

}  // namespace keelson::schedule
