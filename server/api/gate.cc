#include "server/api/gate.h"

#include <string_view>

#include "base/utf8.h"
#include "server/access/auth_errors.h"
#include "server/api/permit.h"
#include "server/api/write.h"
#include "server/apply/errors.h"
#include "server/apply/request_errors.h"
#include "server/node/node.h"

namespace keelson::server {
namespace {

// Of Range only what is serializable; the request tells that.
bool ServedByLearners(std::string_view method) {
  return method == "/etcdserverpb.Maintenance/Status" || method == "/etcdserverpb.KV/Range" ||
         method == "/etcdserverpb.Maintenance/Snapshot";
}

// By a member whose data is wrong: what is about the cluster, not about keys.
bool ServedOutOfService(std::string_view method) {
  return method.substr(0, 22) == "/etcdserverpb.Cluster/" ||
         (method.substr(0, 26) == "/etcdserverpb.Maintenance/" &&
          method != "/etcdserverpb.Maintenance/Snapshot");
}

// `kvctl follow` reads both sides in every mode, and knows what their state means.
bool KnowsTheMode(const CallContext& context) { return context.Find("keelson-follow") == "true"; }

bool ServedInMode(const FollowFacts& follow, std::string_view method) {
  if (method == "/etcdserverpb.Maintenance/Snapshot") return follow.mode != FollowMode::kCopying;
  // The time that a lease has left is known only to the primary.
  if (method == "/etcdserverpb.Lease/LeaseTimeToLive") return false;
  const bool concerns_keys =
      method.starts_with("/etcdserverpb.KV/") || method.starts_with("/etcdserverpb.Watch/") ||
      method.starts_with("/etcdserverpb.Lease/") || method.starts_with("/keelson.v1.History/");
  return !concerns_keys || !follow.is_closed();
}

absl::Status CheckCallerHas(Node& node, const CallContext& context, Right right) {
  if (!node.access().enabled() || right == Right::kOpen) return absl::OkStatus();
  // Of these the handler tells what is wrong, in its own way.
  if (right == Right::kWatches || right == Right::kCallees) {
    return node.callers().IsAhead(context) ? errors::InvalidAuthToken() : absl::OkStatus();
  }
  return CheckCaller(node, context,
                     [right](const Judge& judge) { return CheckRight(right, judge); });
}

}  // namespace

absl::Status CheckCall(Node& node, const CallContext& context, Right right) {
  if (IsLearner(node) && !ServedByLearners(context.method)) {
    return errors::NotSupportedForLearner();
  }
  if (const auto version = context.Find("client-api-version"); version && !IsUtf8(*version)) {
    return errors::InvalidClientApiVersion();
  }
  if (!TakesRequestId(context.method) && context.Find(kRequestIdKey)) {
    return errors::NoRequestIdHere();
  }
  // The members, users and roles of a detached store are outdated.
  if (node.Detached() && context.method != "/etcdserverpb.Maintenance/Status") {
    return errors::Corrupt();
  }
  if (node.OutOfService() && !ServedOutOfService(context.method)) return errors::Corrupt();
  const FollowFacts& follow = node.facts().follow();
  if (!follow.is_primary() && !ServedInMode(follow, context.method) && !KnowsTheMode(context)) {
    return errors::NotPrimary();
  }
  if (RequiresLeader(context) && !node.HasLeader()) return errors::NoLeader();
  return CheckCallerHas(node, context, right);
}

absl::Status CheckLinearizable(const Node& node, const CallContext& context,
                               const absl::Status& readable) {
  if (!readable.ok() || node.facts().follow().is_primary() || KnowsTheMode(context))
    return readable;
  return errors::NotPrimary();
}

bool IsLearner(const Node& node) { return node.configuration().IsLearner(node.identity().member); }

}  // namespace keelson::server
