#include "cluster/agent/tasks/desired_allocations.h"

#include <algorithm>
#include <utility>

#include "cluster/agent/mutants.h"
#include "cluster/agent/network/external_networks.h"

namespace keelson::agent {
namespace {

// Returns whether the set has changed.
bool SetMembership(AllocationIds& ids, const model::AllocationId& id, bool is_member) {
  return is_member ? ids.insert(id).second : ids.erase(id) > 0;
}

}  // namespace

DesiredAllocations::DesiredAllocations(const client::EventLoop& loop, engine::Workers& workers,
                                       Disk& disk, Options options)
    : options_(std::move(options)),
      file_(loop, workers, disk,
            {.path = options_.path,
             .owner = {.mode = 0600},  // the environments of services hold secrets
             .delay = absl::Milliseconds(100),
             .encode = [this] { return ToJson(state_); },
             .failed =
                 [this](const absl::Status& error) {
                   options_.log.Warn("can't save the local state", error);
                 }}) {
  Load();
  state_.boot = options_.boot;
}

void DesiredAllocations::Load() {
  const auto text = file_.Read();
  if (absl::IsNotFound(text.status())) return;
  auto loaded = text.ok() ? ReadLocalState(*text) : text.status();
  if (!loaded.ok()) {
    return options_.log.Warn("can't read the local state; waiting for the store", loaded.status(),
                             JsonObject().Text("file", options_.path));
  }
  state_ = *std::move(loaded);
  for (auto& [id, allocation] : state_.allocations) allocation.host = options_.host;
  rebooted_ = state_.boot != options_.boot;
}

void DesiredAllocations::SetSubnet(int64_t subnet) {
  if (std::exchange(state_.subnet, subnet) != subnet) file_.MarkChanged();
}

void DesiredAllocations::SetRevoked(const std::set<std::string>& keys) {
  if (state_.revoked == keys) return;
  state_.revoked = keys;
  file_.MarkChanged();
}

void DesiredAllocations::SetStatus(const model::AllocationId& id,
                                   const std::optional<model::TaskStatus>& status) {
  const bool runs = status && (status->phase == model::Phase::kStarting ||
                               status->phase == model::Phase::kRunning);
  const bool running_changed = SetMembership(state_.running, id, runs);
  const bool ready_changed = SetMembership(state_.ready, id, runs && status->ready());
  const bool finished = status && (status->phase == model::Phase::kComplete ||
                                   (status->phase == model::Phase::kFailed && !status->refused()));
  const bool finished_changed = finished
                                    ? state_.finished.insert_or_assign(id, status->exit_code).second
                                    : state_.finished.erase(id) > 0;
  if (running_changed || ready_changed || finished_changed) file_.MarkChanged();
}

void DesiredAllocations::SetExits(const model::AllocationId& id, const ExitHistory& history) {
  if (!state_.allocations.contains(id)) return;
  if (std::exchange(state_.exits[id], history) != history) file_.MarkChanged();
}

void DesiredAllocations::SetEpoch(const model::StoreEpoch& epoch) {
  const bool restored = model::WasRestoredOrReset(state_.epoch, epoch);
  if (restored && !kMutantForgottenIsUnwanted) {
    for (const auto& [id, allocation] : state_.allocations) state_.orphaned.insert(id);
  }
  // A new revision alone is saved with the next change.
  if (restored || state_.epoch.cluster != epoch.cluster) file_.MarkChanged();
  state_.epoch = epoch;
}

DesiredAllocations::Listed DesiredAllocations::ListedIn(const model::ClusterView& view) {
  Listed listed;
  unreadable_.clear();
  for (const auto* const entry : view.TasksOn(options_.host)) {
    const model::AllocationId& id = entry->first.allocation;
    const model::Task& task = entry->second;
    const auto local = state_.allocations.find(id);
    if (task.unreadable && local != state_.allocations.end()) {
      listed[id] = &local->second;
    } else if (task.unreadable) {
      unreadable_.insert(id);
    } else if (task.allocation) {
      listed[id] = &*task.allocation;
    }
  }
  return listed;
}

void DesiredAllocations::AddOrphans(Listed& listed) {
  const size_t adopted = std::erase_if(
      state_.orphaned, [&listed](const model::AllocationId& id) { return listed.contains(id); });
  if (adopted > 0) file_.MarkChanged();
  const auto clashes = [this](const model::Allocation& listed_one, const model::AllocationId& id) {
    KEELSON_CHECK(state_.allocations.contains(id), "an orphan keeps its allocation");
    const model::Allocation& orphan = state_.allocations.at(id);
    return orphan.slot == listed_one.slot || WriteToSameData(*orphan.spec, *listed_one.spec);
  };
  // An allocation from an old backup must not start beside an orphan of its slot or on its volumes,
  // until the scheduler has seen both. If both run already, a rollout had put them side by side.
  std::erase_if(listed, [&](const auto& entry) {
    return !state_.allocations.contains(entry.first) &&
           std::any_of(state_.orphaned.begin(), state_.orphaned.end(),
                       [&](const model::AllocationId& id) { return clashes(*entry.second, id); });
  });
  for (const model::AllocationId& id : state_.orphaned) listed[id] = &state_.allocations.at(id);
}

// The scheduler keeps an adopted allocation until the next `up`, and the allocations of the backup
// as well. A service that shares data with it on purpose was running here already.
void DesiredAllocations::KeepOffAdoptedData(Listed& listed) const {
  std::vector<const model::Allocation*> held;
  for (const auto& [id, allocation] : listed) {
    const auto local = state_.allocations.find(id);
    if (local != state_.allocations.end() && allocation->adopted && !allocation->stopped &&
        allocation->adopted->kind != model::Adoption::Kind::kSettled) {
      held.push_back(&local->second);
    }
  }
  std::erase_if(listed, [&](const auto& entry) {
    const auto clashes = [&entry](const model::Allocation* adopted) {
      return adopted->slot.service != entry.second->slot.service &&
             WriteToSameData(*adopted->spec, *entry.second->spec);
    };
    return !state_.allocations.contains(entry.first) &&
           std::any_of(held.begin(), held.end(), clashes);
  });
}

bool DesiredAllocations::Update(const model::ClusterView& view, const model::StoreEpoch& epoch) {
  SetEpoch(epoch);
  const AllocationIds unreadable_before = unreadable_;
  Listed listed = ListedIn(view);
  AddOrphans(listed);
  KeepOffAdoptedData(listed);
  Allocations& known = state_.allocations;
  // The scheduler may stop an allocation, or change keys of its spec that need no new container.
  const bool same = std::equal(
      listed.begin(), listed.end(), known.begin(), known.end(), [](const auto& a, const auto& b) {
        return a.first == b.first && a.second->stopped == b.second.stopped &&
               (a.second->adopted || a.second->spec == b.second.spec);
      });
  if (same) return unreadable_ != unreadable_before;
  Allocations next;
  for (const auto& [id, allocation] : listed) {
    const auto local = known.find(id);
    if (local != known.end() && (state_.orphaned.contains(id) || allocation->adopted)) {
      // The store has at most the public part of this allocation.
      model::Allocation& kept = next.emplace(id, local->second).first->second;
      kept.stopped = allocation->stopped;
      kept.stop_timeout = allocation->stop_timeout;
    } else {
      next.emplace(id, ResolveExternalNetworks(*allocation, view, options_.host));
    }
  }
  known = std::move(next);
  const auto is_gone = [&known](const model::AllocationId& id) { return !known.contains(id); };
  std::erase_if(state_.running, is_gone);
  std::erase_if(state_.ready, is_gone);
  std::erase_if(state_.finished, [&is_gone](const auto& entry) { return is_gone(entry.first); });
  std::erase_if(state_.exits, [&is_gone](const auto& entry) { return is_gone(entry.first); });
  file_.MarkChanged();
  return true;
}

}  // namespace keelson::agent
