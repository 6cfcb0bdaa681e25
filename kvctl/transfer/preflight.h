// Checks, before the first write, whether a cluster's limits admit the pairs of a transfer.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/keelson/client.h"

namespace keelson::kvctl {

class Preflight {
 public:
  // Notes a pair under the key that it will have in the target.
  void Add(const std::string& key, const std::string& value);

  // Changes no key. `prefix` covers all keys that were added. FailedPrecondition names the limit
  // that the pairs exceed; other errors are those of the cluster.
  absl::Status Check(const client::Client& target, const std::vector<std::string>& endpoints,
                     const std::string& prefix) const;

 private:
  absl::Status CheckQuota(const client::Client& target, const client::MemberStatus& member,
                          const std::string& prefix) const;

  int64_t pairs_ = 0;
  int64_t key_bytes_ = 0;
  int64_t value_bytes_ = 0;
  std::string largest_key_;  // of the largest pair
  size_t largest_value_bytes_ = 0;
};

}  // namespace keelson::kvctl
