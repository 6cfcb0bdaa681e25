#include "cluster/schedule/action.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "cluster/model/endpoint.h"

namespace keelson::schedule {
namespace {

struct MainKey {
  std::string operator()(const PutAllocation& put) { return AllocationKey(put.allocation.task()); }
  std::string operator()(const DeleteAllocation& gone) { return AllocationKey(gone.task); }
  std::string operator()(const PutEndpoint& put) { return EndpointKey(put.allocation.task()); }
  std::string operator()(const DeleteEndpoint& gone) { return EndpointKey(gone.task); }
  std::string operator()(const PutRolloutStatus& put) { return RolloutStatusKey(put.app); }
  std::string operator()(const DeleteRolloutStatus& gone) { return RolloutStatusKey(gone.app); }
  std::string operator()(const DeleteRelease& gone) { return ReleaseKey(gone.app, gone.number); }
  std::string operator()(const DeleteJob& gone) { return JobKey(gone.job); }
  std::string operator()(const PutVolume& put) { return model::VolumeKey(put.name); }
  std::string operator()(const DeleteVolume& gone) { return model::VolumeKey(gone.name); }
  std::string operator()(const PutPort& put) { return PortKey(put.port); }
  std::string operator()(const DeletePort& gone) { return PortKey(gone.port); }
  std::string operator()(const PutServiceAddress& put) {
    return model::ServiceAddressKey(put.number);
  }
  std::string operator()(const DeleteServiceAddress& gone) {
    return model::ServiceAddressKey(gone.number);
  }
  std::string operator()(const Write& write) { return write.key; }
  std::string operator()(const Transaction& transaction) { return transaction.writes.at(0).key; }
};

}  // namespace

const char* CauseName(Cause cause) {
  constexpr const char* kNames[] = {
      "empty slot",     "spec changed",     "host lost",        "host drained",
      "host broken",    "host refused",     "task failed",      "moved",
      "replaced",       "scaled down",      "service removed",  "application removed",
      "stop requested", "start requested",  "preempted",        "adopted",
      "job submitted",  "rollout progress", "volume abandoned", "volume reported",
      "volume moves",   "mirror changed",   "port changed",     "address changed",
      "claim changed",  "retention",        "record outdated"};
  static_assert(std::size(kNames) == static_cast<size_t>(Cause::kRecordOutdated) + 1);
  return kNames[static_cast<size_t>(cause)];
}

void Decision::RunAgainAt(model::Millis time) {
  run_again_at = std::min(run_again_at.value_or(time), time);
}

void Decision::Append(Decision other) {
  actions.insert(actions.end(), std::make_move_iterator(other.actions.begin()),
                 std::make_move_iterator(other.actions.end()));
  if (other.run_again_at) RunAgainAt(*other.run_again_at);
}

std::string KeyOf(const Action& action) { return std::visit(MainKey(), action.change); }

std::vector<Write> WritesOf(const Action& action) {
  if (const auto* const all = std::get_if<Transaction>(&action.change)) return all->writes;
  if (const auto* const one = std::get_if<Write>(&action.change)) return {*one};
  std::vector<Write> writes = {{KeyOf(action)}};
  if (const auto* const put = std::get_if<PutAllocation>(&action.change)) {
    writes[0].value = ToJson(put->allocation);
    writes.push_back(
        {EndpointKey(put->allocation.task()), ToJson(model::Endpoint(put->allocation))});
  } else if (const auto* const gone = std::get_if<DeleteAllocation>(&action.change)) {
    writes.push_back({EndpointKey(gone->task)});
  } else if (const auto* const endpoint = std::get_if<PutEndpoint>(&action.change)) {
    writes[0].value = ToJson(model::Endpoint(endpoint->allocation));
  } else if (const auto* const rollout = std::get_if<PutRolloutStatus>(&action.change)) {
    writes[0].value = ToJson(rollout->status);
  } else if (const auto* const volume = std::get_if<PutVolume>(&action.change)) {
    writes[0].value = ToJson(volume->volume);
  } else if (const auto* const port = std::get_if<PutPort>(&action.change)) {
    writes[0].value = ToJson(port->claim);
  } else if (const auto* const address = std::get_if<PutServiceAddress>(&action.change)) {
    writes[0].value = ToJson(address->address);
  }
  return writes;
}

void ApplyAction(Action action, int64_t revision, model::ClusterView* view) {
  if (auto* const put = std::get_if<PutAllocation>(&action.change)) {
    return view->ApplyOwn(std::move(put->allocation), revision);
  }
  for (const Write& write : WritesOf(action)) {
    const absl::Status status = view->Apply(write.key, write.value ? &*write.value : nullptr,
                                            revision, model::ClusterView::From::kSelf);
    KEELSON_CHECK(status.ok(), "the scheduler can read each record that it writes");
  }
}

}  // namespace keelson::schedule
