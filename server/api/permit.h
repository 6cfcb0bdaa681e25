// What the caller of a call may do now, by the users and roles that this member has applied.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/access/judge.h"

namespace keelson::server {

class Call;
struct CallContext;
class Lifetime;
class Node;

// What `ask` says of the caller; an error where it can't be recognised.
absl::Status CheckCaller(Node& node, const CallContext& context,
                         absl::FunctionRef<absl::Status(const Judge&)> ask);

// Whether the caller may read or write what `request` names.
template <typename Request>
absl::Status CheckCallerMay(Node& node, const CallContext& context, const Request& request) {
  return CheckCaller(node, context, [&request](const auto& judge) { return judge.May(request); });
}

// Calls `done` with whether the caller may read, or write, all keys that are attached to `leases`:
// at once, or after they were read beside the loop, unless `owner` has ended by then.
enum class LeaseUse { kRead, kWrite };
void WhenLeasesChecked(Node& node, const Lifetime& owner, const std::shared_ptr<Call>& call,
                       std::vector<int64_t> leases, LeaseUse use,
                       std::function<void(const absl::Status&)> done);

}  // namespace keelson::server
