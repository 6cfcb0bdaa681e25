#include "cluster/schedule/placer.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/model/inventory.h"
#include "cluster/model/keys.h"
#include "cluster/model/move.h"
#include "cluster/schedule/in_place.h"
#include "cluster/schedule/misplaced.h"
#include "cluster/schedule/preemption.h"
#include "cluster/schedule/proxy_rank.h"
#include "cluster/schedule/swarm_templates.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::schedule {
namespace {

Placement::Replaced IdsIn(const Slot& slot) {
  Placement::Replaced ids;
  for (const SlotTask& task : slot.tasks) ids.push_back(*task.id);
  return ids;
}

std::optional<std::string> HostOfNamespaceOwner(const SlotTable& table, const Service& service,
                                                size_t index) {
  for (const std::string& name : service.beside) {
    const auto owner = table.services.find(name);
    if (owner == table.services.end() || owner->second.slots.empty()) continue;
    const std::vector<Slot>& slots = owner->second.slots;
    std::optional<std::string> leaving;  // Its data may keep the owner on a drained host.
    for (const SlotTask& task : slots[std::min(index, slots.size() - 1)].tasks) {
      if (task.current && task.stays) return task.id->host;
      if (task.current && task.live && !task.abandoned) leaving = task.id->host;
    }
    if (leaving) return leaving;
  }
  return std::nullopt;
}

// The host of the youngest task that `counts`.
template <typename Predicate>
std::optional<std::string> HostOfYoungest(const std::vector<AppTask>& tasks, Predicate counts) {
  const AppTask* youngest = nullptr;
  for (const AppTask& task : tasks) {
    if (!task.stays || !counts(task)) continue;
    if (youngest == nullptr ||
        task.id->allocation.revision() >= youngest->id->allocation.revision()) {
      youngest = &task;
    }
  }
  return youngest != nullptr ? std::optional(youngest->id->host) : std::nullopt;
}

// Whether no client reaches the service except through `reader`. Only then is it worth giving up
// the spread of its replicas, and their fail-over.
bool DependsOnProxy(const model::ClusterView& cluster, const model::ServiceSpec& spec,
                    const model::ServiceId& reader) {
  const auto is_open = [](const model::PortSpec& port) {
    return ScopeOf(port) != model::PortScope::kLoopback;
  };
  if (!AsksForProxy(spec) || absl::c_any_of(spec.ports, is_open)) return false;
  const auto app = cluster.apps().find(reader.app);
  if (app == cluster.apps().end() || app->second.application() == nullptr) return false;
  const auto& services = app->second.application()->services;
  const auto found = services.find(reader.name);
  return found != services.end() && ProxyRankOf(*found->second) != ProxyRank::kUnlikely;
}

// The releases are compared too, because a service that stops first has no task for a moment.
bool ChangesAnyPlacement(const ReleasePlan& plan, const std::vector<AppTask>& tasks,
                         const model::AppView& view, const model::RolloutStatus& rollout) {
  if (!IsUnderWay(rollout)) return false;
  if (const auto good = view.releases.find(rollout.good.value_or(0)); good != view.releases.end()) {
    const auto& before = good->second.application.services;
    for (const auto& [name, now] : plan.services) {
      const auto& constraints = now.service.spec->deploy.placement.constraints;
      const auto found = before.find(name);
      if (found == before.end() ? !constraints.empty()
                                : found->second->deploy.placement.constraints != constraints)
        return true;
    }
  }
  return absl::c_any_of(tasks, [&](const AppTask& task) {
    const auto now = plan.services.find(task.allocation->service());
    return now != plan.services.end() && HasNewPlacement(task, now->second.service, view, rollout);
  });
}

// A directory is created only after all other hosts have said that they lack it as well.
bool MayCreateHostPaths(const ServicePlan& plan, const Slot& slot,
                        const std::set<std::string>& avoid, const Placer::Choice& choice) {
  return choice.host && CreatesHostPaths(*plan.service.spec) &&
         (slot.host || plan.service.spec->ephemeral || avoid.contains(*choice.host));
}

}  // namespace

// The youngest container decides for all, since those on a former host are still moving. A host
// that has refused a container does not count.
void Placer::ChooseSharedHost(const std::vector<AppTask>& tasks,
                              const model::RolloutStatus& rollout) {
  if (!plan_.affinity.anchors.empty()) {
    last_host_ = HostOfYoungest(tasks, [](const AppTask& task) {
      return !task.refused() && !task.allocation->slot.is_global();
    });
    anchor_host_ = HostOfYoungest(tasks, [this](const AppTask& task) {
      return !task.refused() && task.allocation->service() == plan_.affinity.anchors.front();
    });
  }
  if (!plan_.whole) return;
  std::set<std::string> avoid;
  for (const auto& [service, hosts] : rollout.refused) avoid.insert(hosts.begin(), hosts.end());
  // A new release may have constraints that exclude the present host.
  const bool may_leave = ChangesAnyPlacement(plan_, tasks, cluster_.apps().at(app_), rollout);
  shared_host_ = HostOfYoungest(tasks, [&](const AppTask& task) {
    return !avoid.contains(task.id->host) &&
           !(may_leave && BreaksConstraints(cluster_, task.id->host, *plan_.whole));
  });
  if (shared_host_) return;
  placement_.CountQuestion();
  const Choice choice = ChooseForWhole(avoid);
  shared_host_ = choice.host;
  if (!choice.host) no_shared_host_ = choice;
  // If every host refuses the application, it stays where it is.
  if (choice.host && avoid.contains(*choice.host)) {
    shared_host_ =
        HostOfYoungest(tasks, [](const AppTask&) { return true; }).value_or(*choice.host);
  }
}

std::optional<std::string> Placer::RequiredHost(const SlotTable& table, const ServiceSlots& service,
                                                size_t index, const model::DesiredState& desired) {
  if (shared_host_) return shared_host_;
  if (auto host = HostOfNamespaceOwner(table, service.service(), index)) return host;
  return MoveTarget(*service.plan, service.slots[index], desired);
}

// A move is requested once. After the container has been on the target, it may go anywhere.
std::optional<std::string> Placer::MoveTarget(const ServicePlan& plan, const Slot& slot,
                                              const model::DesiredState& desired) {
  const Service& service = plan.service;
  const auto found = desired.moves.find({service.name, slot.number});
  if (found == desired.moves.end() || service.global) return std::nullopt;
  const model::MoveRequest& move = found->second;
  for (const SlotTask& task : slot.tasks) {
    if (task.id->allocation.revision() <= static_cast<uint64_t>(move.revision)) continue;
    const bool moving = task.id->host == move.to && task.stays && !task.refused() && task.current;
    return moving ? std::optional(move.to) : std::nullopt;
  }
  return Choose(plan, slot, {}, move.to).host;
}

void Placer::NoteLeaving(const AppTask& task) {
  // Each choice reads the whole list. A service with more of them hardly notices the rest.
  constexpr size_t kMaxLeaving = 64;
  Placement::Replaced& leaving = leaving_[task.allocation->service()];
  if (task.live && leaving.size() < kMaxLeaving && !absl::c_linear_search(leaving, *task.id))
    leaving.push_back(*task.id);
}

Placement::Replaced Placer::ReplacedBy(const Service& service, const Slot& slot) const {
  Placement::Replaced replaced = IdsIn(slot);
  const auto leaving = leaving_.find(service.name);
  // The container of another slot keeps its host ports and its distance until it has stopped.
  if (leaving == leaving_.end() || !service.host_ports.empty() ||
      !service.spec->neighbours.apart.empty())
    return replaced;
  for (const model::TaskId& id : leaving->second) {
    if (absl::c_none_of(slot.tasks, [&id](const SlotTask& own) { return *own.id == id; }))
      replaced.push_back(id);
  }
  return replaced;
}

Placer::Choice Placer::ChooseByData(const ServicePlan& plan, const Slot& slot,
                                    const std::set<std::string>& avoid,
                                    const std::optional<std::string>& required) {
  Choice choice = data_.Choose(plan, slot.number, avoid, now_, [&](const Service& service) {
    return placement_.Choose(app_, service, avoid, slot.host ? slot.host : required,
                             ReplacedBy(service, slot));
  });
  const std::optional<std::string> only =
      choice.host ? std::nullopt : OnlyHostOf(plan, slot, required);
  if (!only) return choice;
  Choice there = data_.Choose(plan, slot.number, avoid, now_, [&](Service service) {
    service.ignores_drain = true;
    return placement_.Choose(app_, service, avoid, only, ReplacedBy(service, slot));
  });
  there.reason = "the only one that it can use, although it takes no new containers";
  return there.host ? there : choice;
}

// A drain or a cordon holds back the containers that a rollout adds, unless a mirror of the
// application has failed over since the user's request.
bool Placer::MayIgnoreDrain() const {
  using Step = model::RolloutStatus::Step;
  if (step_ != Step::kRolling && step_ != Step::kRollingBack) return step_ != Step::kStopped;
  const int64_t requested = cluster_.RevisionOf(model::DesiredStateKey(app_));
  return absl::c_any_of(cluster_.resources().volumes_by_mirror(), [&](const auto& mirror) {
    return absl::c_any_of(mirror.second, [&](const std::string& volume) {
      return cluster_.resources().volumes().at(volume).owner.app() == app_ &&
             cluster_.RevisionOf(model::VolumeKey(volume)) > requested;
    });
  });
}

// A move or a fail-over has taken the container of such a slot. It would stay down if a drain or a
// cordon kept it off the host of its data, or off that of the containers that it needs.
std::optional<std::string> Placer::OnlyHostOf(const ServicePlan& plan, const Slot& slot,
                                              const std::optional<std::string>& required) const {
  const bool is_job = !plan_.services.contains(plan.service.name);
  if (is_job || plan.service.global ||
      absl::c_any_of(slot.tasks, [](const SlotTask& task) { return task.live; }))
    return std::nullopt;
  const bool follows = shared_host_ || !plan.service.beside.empty();
  const std::optional<std::string> only = follows ? required : data_.HostOfSlot(plan, slot.number);
  return only && (!required || required == only) && MayIgnoreDrain() ? only : std::nullopt;
}

Placer::Choice Placer::ChooseForWhole(const std::set<std::string>& avoid) const {
  Choice choice = data_.ChooseForWhole(avoid, now_, [&](const Service& whole) {
    return placement_.Choose(app_, whole, avoid, std::nullopt);
  });
  if (choice.host || !MayIgnoreDrain()) return choice;
  for (const auto& [name, plan] : plan_.services) {  // See OnlyHostOf.
    const std::optional<std::string> data = data_.HostOfSlot(plan, 1);
    if (data && cluster_.IsLive(*data) &&
        cluster_.hosts().at(*data).settings.availability != model::Availability::kActive)
      return {{data}};
  }
  return choice;
}

// The home of an application with an Affinity is the host of its data, or else of its first anchor,
// or else that of the applications with which it shares a socket reader, or else the host to which
// that anchor would go now.
std::optional<std::string> Placer::ChooseHome() {
  const ServicePlan& anchor = plan_.services.at(plan_.affinity.anchors.front());
  std::optional<std::string> data = data_.HostOfDataFor(anchor);
  if (data && cluster_.IsLive(*data) && !cluster_.hosts().at(*data).drained()) return data;
  if (anchor_host_) return anchor_host_;
  const Slot first{.number = 1};
  if (last_host_ && ChooseByData(anchor, first, {}, last_host_).host) return last_host_;
  const SocketReaders& readers = placement_.socket_readers();
  const std::optional<model::ServiceId> reader = ReaderOfAnyService();
  std::optional<std::string> others = reader ? readers.HostOf(*reader) : std::nullopt;
  if (!others && plan_.affinity.engine_socket)
    others = readers.HostOfReadersClients({app_, anchor.service.name});
  if (others && ChooseByData(anchor, first, {}, others).host) return others;
  return ChooseByData(anchor, first, {}, std::nullopt).host;
}

std::optional<model::ServiceId> Placer::ReaderOfAnyService() const {
  for (const auto& [name, other] : plan_.services) {
    if (auto reader = placement_.socket_readers().ReaderOf(app_, *other.service.spec))
      return reader;
  }
  return std::nullopt;
}

// The reader of another application beside which the service is placed. The application's own
// anchors go first.
std::optional<model::ServiceId> Placer::ReaderToJoin(const ServicePlan& plan) const {
  const Service& service = plan.service;
  if (!plan_.services.contains(service.name) || !service.peers.empty() ||
      plan_.affinity.Binds(service.name))
    return std::nullopt;
  if (auto reader = placement_.socket_readers().ReaderOf(app_, *service.spec))
    return service.replicas == 1 || DependsOnProxy(cluster_, *service.spec, *reader) ? reader
                                                                                     : std::nullopt;
  // The application's first data decides where the data of the reader's clients will go.
  if (service.global || service.replicas != 1 || !WritesLastingData(*service.spec, plan.volumes))
    return std::nullopt;
  const std::optional<model::ServiceId> reader = ReaderOfAnyService();
  return reader && !data_.HostOfDataFor(plan) ? reader : std::nullopt;
}

// A container that leaves a host together with its proxy waits for the proxy's next host. One with
// data goes where the data is.
bool Placer::AwaitsReader(const ServicePlan& plan, const Slot& slot) const {
  const std::optional<model::ServiceId> reader = ReaderToJoin(plan);
  if (!reader || !DependsOnProxy(cluster_, *plan.service.spec, *reader)) return false;
  return absl::c_any_of(slot.tasks, [&](const SlotTask& task) {
    return !task.stays && model::AllDataOf(cluster_, *task.allocation).empty() &&
           placement_.socket_readers().IsLeaving(*reader, task.id->host);
  });
}

Placer::Choice Placer::ChooseBesideReader(const ServicePlan& plan, const Slot& slot,
                                          const std::set<std::string>& avoid,
                                          const model::ServiceId& reader) {
  const std::string which = reader.ToString() + ", which uses the engine's socket";
  Choice anywhere = ChooseByData(plan, slot, avoid, std::nullopt);
  if (!anywhere.host) return anywhere;
  if (AwaitsReader(plan, slot)) return {{std::nullopt, "waiting for a host for " + which}};
  const std::optional<std::string> host = placement_.socket_readers().HostOf(reader);
  if (!host || avoid.contains(*host)) return anywhere;
  Choice there = ChooseByData(plan, slot, avoid, host);
  if (!there.host || there.new_volumes != anywhere.new_volumes) return anywhere;
  there.reason = "the host of " + which;
  return there;
}

// A container that ran beside data on a lost host waits for it. Elsewhere it would be apart from
// that data's service when the host returns.
std::optional<std::string> Placer::AwaitedHome(const ServicePlan& plan, const Slot& slot) const {
  const Affinity& affinity = plan_.affinity;
  if (!affinity.Attracts(plan.service) || !affinity.Binds(plan.service.name)) return std::nullopt;
  const auto home = data_.HostOfDataFor(plan_.services.at(affinity.anchors.front()));
  if (!home || cluster_.IsLive(*home) || data_.MayGiveUpData()) return std::nullopt;
  const bool ran_there =
      absl::c_any_of(slot.tasks, [&home](const SlotTask& task) { return task.id->host == *home; });
  return ran_there ? home : std::nullopt;
}

// Constraints, data and capacity go before the affinity.
Placer::Choice Placer::ChooseBesideAnchors(const ServicePlan& plan, const Slot& slot,
                                           const std::set<std::string>& avoid) {
  const std::string because = absl::StrCat(
      plan_.affinity.anchors.front(),
      plan_.affinity.engine_socket ? " uses the engine's socket" : " has a loopback port");
  Choice anywhere = ChooseByData(plan, slot, avoid, std::nullopt);
  if (!anywhere.host) return anywhere;
  if (const auto lost = AwaitedHome(plan, slot)) {
    return {
        {std::nullopt, absl::StrCat("waiting for ", *lost, ", which has the application's data; ",
                                    because, ", so the application stays on one host")}};
  }
  const std::optional<std::string> home = ChooseHome();
  if (!home || avoid.contains(*home)) return anywhere;
  Choice there = ChooseByData(plan, slot, avoid, home);
  if (!there.host || there.new_volumes != anywhere.new_volumes) return anywhere;
  there.reason = absl::StrCat("the application stays on one host, because ", because);
  return there;
}

Placer::Choice Placer::Choose(const ServicePlan& plan, const Slot& slot,
                              const std::set<std::string>& avoid,
                              const std::optional<std::string>& required) {
  placement_.CountQuestion();
  Choice choice;
  if (const auto reader = required ? std::nullopt : ReaderToJoin(plan)) {
    choice = ChooseBesideReader(plan, slot, avoid, *reader);
  } else if (!required && plan_.affinity.Attracts(plan.service)) {
    choice = ChooseBesideAnchors(plan, slot, avoid);
  } else {
    choice = ChooseByData(plan, slot, avoid, required);
  }
  choice.create_host_paths = MayCreateHostPaths(plan, slot, avoid, choice);
  const bool moved = required && !shared_host_ && plan.service.beside.empty();
  if (moved && choice.host) choice.reason = "a user moved it there";
  return choice;
}

Placer::Choice Placer::ChooseInPlace(const ServicePlan& plan, const Slot& slot, const AppTask& old,
                                     const std::set<std::string>& avoid) {
  if (AwaitedHome(plan, slot) || AwaitsReader(plan, slot)) return {};
  Choice choice = data_.Choose(plan, slot.number, avoid, now_, [&](const Service& service) {
    const std::optional<Service> rest = NeedsBeyond(placement_.usage(), old, service);
    return rest ? placement_.Choose(app_, *rest, avoid, old.id->host, IdsIn(slot))
                : Placement::Choice();
  });
  choice.reason = "the only one that fits, in place of the former container";
  choice.create_host_paths = MayCreateHostPaths(plan, slot, avoid, choice);
  return choice;
}

std::optional<std::string> Placer::Preempt(const ServicePlan& plan, const Slot& slot,
                                           const std::optional<std::string>& required,
                                           Decision* decision) {
  if (AwaitedHome(plan, slot) || AwaitsReader(plan, slot)) return std::nullopt;
  const Service service = data_.Tied(plan, slot.number);
  const std::optional<Preemption> preemption = FindPreemption(
      cluster_, placement_, app_, service, slot.host ? slot.host : required, IdsIn(slot));
  if (!preemption) return std::nullopt;
  for (const model::TaskId& victim : preemption->victims) {
    KEELSON_CHECK(victim.host == preemption->host, "victims free capacity on the chosen host");
    decision->actions.push_back({DeleteAllocation{victim}, Cause::kPreempted});
    placement_.Remove(victim);
  }
  placement_.Add(preemption->host, app_, service);
  return preemption->host;
}

std::optional<std::string> Placer::HoldOn(const ServicePlan& plan, const Slot& slot) const {
  for (const auto& [id, move] : cluster_.records().Of<model::Move>()) {
    // A change of the move causes a new decision only for its applications. The agents keep the
    // containers of any other one off the data.
    if (!move.holds_slots() || !move.apps().contains(app_)) continue;
    const model::Allocation wanted{.slot = {{app_, plan.service.name}, slot.number},
                                   .spec = plan.service.spec};
    if (model::IsMovedBy(move, wanted)) return "waiting for the new copy of its data on " + move.to;
  }
  return std::nullopt;
}

PutAllocation Placer::Place(const ServicePlan& plan, const Hashes& hashes, const Slot& slot,
                            const Choice& choice) {
  KEELSON_CHECK(choice.host, "a container is placed on a chosen host");
  KEELSON_CHECK(cluster_.IsLive(*choice.host), "no container is placed on a lost host");
  const model::SlotId slot_id{{app_, plan.service.name}, slot.number};
  placement_.Add(*choice.host, app_, plan.service);
  data_.Placed(plan, *choice.host);
  if (plan_.affinity.Attracts(plan.service)) {
    last_host_ = choice.host;
    if (plan.service.name == plan_.affinity.anchors.front()) anchor_host_ = choice.host;
  }
  PutAllocation put{{.id = model::AllocationId::New(slot_id, *choice.host, cluster_.revision()),
                     .host = *choice.host,
                     .slot = slot_id,
                     .release = plan_.number,
                     .document_hash = hashes.document,
                     .container_hash = hashes.container,
                     .since = now_,
                     .reason = choice.reason,
                     .spec = plan.service.spec,
                     .networks = plan.networks,
                     .volumes = plan.volumes,
                     .new_volumes = choice.new_volumes,
                     .create_host_paths = choice.create_host_paths}};
  ExpandTemplates(cluster_, &put.allocation);
  const auto app = cluster_.apps().find(app_);
  put.allocation.mirrored =
      app != cluster_.apps().end() && app->second.desired && app->second.desired->copies == 2;
  placement_.volumes().Add(put.allocation);
  return put;
}

}  // namespace keelson::schedule
