// Explains a refusal that is due to one of a member's limits. The error on the wire keeps etcd's
// text, which names neither the limit nor its flag.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/keelson/client.h"

namespace keelson::kvctl {

// Returns the status of the first of `endpoints` that reports one within a second.
std::optional<client::MemberStatus> StatusOfAny(const client::Client& client,
                                                const std::vector<std::string>& endpoints);

// Returns the size of the largest request that the cluster accepts, or 0 if no member reports it.
size_t MaxRequestBytes(const client::Client& client, const std::vector<std::string>& endpoints);

// Whether a request was refused for its bytes, or for its number of operations.
bool IsTooLarge(const absl::Status& status);
bool HasTooManyOps(const absl::Status& status);

// Marks an error that may come from another cluster than that of --endpoints, so that ExplainLimit
// does not quote the wrong cluster's value.
absl::Status FromTargetCluster(absl::Status status);

// Returns the limit behind `refusal`, its flag and the next step; nothing for any other error. The
// value of the limit comes from one of `endpoints`.
std::optional<std::string> ExplainLimit(const absl::Status& refusal, const client::Client& client,
                                        const std::vector<std::string>& endpoints);

}  // namespace keelson::kvctl
