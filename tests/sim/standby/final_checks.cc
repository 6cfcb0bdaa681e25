#include "tests/sim/standby/final_checks.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/sim/standby/mode_rules.h"

namespace keelson::sim {
namespace {

// A connection may break at any time, so a check tries that often.
constexpr int kTries = 10;

bool IsSamePair(const mvccpb::KeyValue& a, const storage::KeyValue& b) {
  return a.key() == b.key && a.value() == b.value && a.lease() == b.lease &&
         a.version() == b.version && a.create_revision() == b.create_revision &&
         a.mod_revision() == b.mod_revision;
}

void CheckHolds(const Site& site, SimMember& member, const std::vector<storage::KeyValue>& pairs) {
  etcdserverpb::RangeRequest all = kvctl::follow::AllKeysAt(0);
  all.set_serializable(true);
  absl::StatusOr<std::string> bytes;
  for (int i = 0; i < kTries && !bytes.ok(); ++i)
    bytes = CallAndWait(site.cluster.world(), member, kvctl::follow::kRangeMethod, all);
  etcdserverpb::RangeResponse response;
  response.ParseFromString(bytes.value_or(""));
  if (bytes.ok() && std::ranges::equal(response.kvs(), pairs, IsSamePair)) return;
  site.cluster.truth().Violated(absl::StrCat(member.name(),
                                             " ends with other keys: ", response.kvs_size(), " of ",
                                             pairs.size(), ", ", bytes.status().ToString()));
}

bool IsWatchCompacted(World& world, SimMember& member, int64_t first_revision) {
  const auto is_compacted = std::make_shared<bool>(false);
  const auto on_response = [is_compacted](const std::string& bytes) {
    etcdserverpb::WatchResponse response;
    response.ParseFromString(bytes);
    *is_compacted = *is_compacted || response.compact_revision() > 0;
  };
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("k1");
  request.mutable_create_request()->set_start_revision(first_revision);
  for (int i = 0; i < kTries && !*is_compacted; ++i) {
    const auto call = member.Call("/etcdserverpb.Watch/Watch", "", on_response, nullptr);
    if (call != nullptr)
      member.Receive([call, bytes = request.SerializeAsString()] { call->Message(bytes); });
    world.RunUntil(world.now() + std::chrono::seconds(1), [&] { return *is_compacted; });
  }
  return *is_compacted;
}

}  // namespace

absl::StatusOr<std::string> CallAndWait(World& world, SimMember& member, const std::string& method,
                                        const google::protobuf::MessageLite& request) {
  const auto result = std::make_shared<std::optional<absl::StatusOr<std::string>>>();
  member.Call(
      method, request.SerializeAsString(), [result](const std::string& bytes) { *result = bytes; },
      [result](const absl::Status& status) {
        if (!status.ok()) *result = status;
      });
  world.RunUntil(world.now() + std::chrono::seconds(2), [&] { return result->has_value(); });
  return result->value_or(absl::DeadlineExceededError("the member has not responded"));
}

bool AreAllAt(const Site& site, int64_t revision) {
  return std::ranges::all_of(site.cluster.members(), [&](const auto& member) {
    return member->up() && member->node().store().revision() == revision &&
           member->node().facts().follow().record().epoch() == site.record.epoch();
  });
}

void CheckKeys(const Site& site) {
  const Truth& truth = site.cluster.truth();
  for (SimMember* const member : site.members())
    CheckHolds(site, *member, truth.RangeAt("", "\xff", truth.newest()));
}

void CheckForced(const Site& site, const kvctl::follow::ForcedSwitch& forced) {
  const Truth& truth = site.cluster.truth();
  std::vector<storage::KeyValue> kept = truth.RangeAt("", "\xff", forced.last_revision);
  const bool has_tree = truth.NextChange("/zookeeper/", "/zookeeper0", 0) != 0;
  std::erase_if(kept, [](const storage::KeyValue& pair) { return pair.lease != 0; });
  for (SimMember* const member : site.members()) {
    if (!LeasesOf(*member).empty())
      truth.Violated(member->name() + " has a lease of the former primary");
    // The end of a ZooKeeper session also changes the parents of its nodes.
    if (!has_tree) CheckHolds(site, *member, kept);
    for (const int64_t seen : {forced.last_revision, truth.newest()}) {
      if (!IsWatchCompacted(site.cluster.world(), *member, seen + 1))
        truth.Violated(member->name() + " resumes a watch of the former primary");
    }
  }
}

}  // namespace keelson::sim
