// What the protocols without RPCs report to the audit log.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace keelson::server {

// The views are valid during the call of the hook.
struct AuditedCall {
  std::string_view method;  // "zookeeper/create", "v2/PUT"
  std::string_view peer;
  std::string_view who = {};  // empty: the caller has proven no identity
  std::string_view proof = {};
  std::vector<std::string_view> keys = {};
  absl::Status status = {};
  bool changes = false;
};

// Null if there is no audit log.
using AuditHook = std::function<void(const AuditedCall&)>;

}  // namespace keelson::server
