#include "cluster/api/callers.h"

#include <grpcpp/server_context.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/keelson/host_credentials.h"
#include "proto/keelson/revocation.h"

namespace keelson::api {

absl::Status Callers::Admit(const client::HostCaller& caller) {
  const std::lock_guard lock(mutex_);
  ++count_;
  if (!refused_.contains(caller.key)) return absl::OkStatus();
  return absl::UnauthenticatedError(
      absl::StrCat(RevocationText(caller.name), "; ", RevocationAdvice(caller.role)));
}

void Callers::Refuse(std::set<std::string> keys) {
  const std::lock_guard lock(mutex_);
  refused_ = std::move(keys);
  for (const auto& [context, key] : active_) {
    if (refused_.contains(key)) context->TryCancel();
  }
}

int64_t Callers::count() const {
  const std::lock_guard lock(mutex_);
  return count_;
}

Callers::ActiveCall::ActiveCall(Callers& callers, grpc::ServerContext& context)
    : callers_(callers), context_(context) {
  const std::string key = client::CallerOf(*context.auth_context()).key;
  const std::lock_guard lock(callers_.mutex_);
  callers_.active_.emplace(&context, key);
  // It may have been revoked since it was admitted.
  if (callers_.refused_.contains(key)) context.TryCancel();
}

Callers::ActiveCall::~ActiveCall() {
  const std::lock_guard lock(callers_.mutex_);
  callers_.active_.erase(&context_);
}

}  // namespace keelson::api
