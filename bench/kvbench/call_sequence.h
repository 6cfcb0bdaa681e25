// Operations that consist of several calls:
//
//   lock         LeaseGrant (only the first time) -> Lock -> Unlock
//   lease_churn  LeaseGrant -> Put with that lease -> LeaseRevoke
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "bench/kvbench/stats.h"
#include "bench/kvbench/wire.h"

namespace keelson::kvbench {

inline bool IsSequence(OpKind kind) { return kind == OpKind::kLock || kind == OpKind::kLeaseChurn; }

// The state of one client. Used by one thread.
class CallSequence {
 public:
  // REQUIRES: IsSequence(kind).
  void Begin(OpKind kind, std::string_view key, std::string_view value, int64_t ttl);
  // Returns whether the response to the current call is valid, and advances to the next call.
  bool OnResponse(std::string_view response);

  // The current call. Absent once the operation is complete.
  std::optional<Method> method() const { return method_; }
  std::string_view request() const { return request_; }

 private:
  // Makes `method` the current call, and returns its empty request.
  std::string& Next(Method method);
  bool OnGranted(std::string_view response);

  OpKind kind_ = OpKind::kLock;
  std::optional<Method> method_;
  std::optional<int64_t> session_;  // The lease of this client's locks.
  int64_t lease_ = 0;               // The last lease that was granted.
  std::string key_;
  std::string value_;
  std::string request_;
};

}  // namespace keelson::kvbench
