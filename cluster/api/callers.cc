#include "cluster/api/callers.h"

#include <grpcpp/server_context.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/keelson/host_credentials.h"

namespace keelson::api {

absl::Status Callers::Admit(const client::HostCaller& caller) {
  const std::lock_guard lock(mutex_);
  ++count_;
  if (!refused_.contains(caller.key)) return absl::OkStatus();
  return absl::UnauthenticatedError(
      absl::StrCat("the certificate of ", caller.name,
                   " was revoked; `kvctl login` with a new token lets it in"));
}

void Callers::Refuse(std::set<std::string> keys) {
  const std::lock_guard lock(mutex_);
  refused_ = std::move(keys);
  for (const auto& [context, key] : visits_) {
    if (refused_.contains(key)) context->TryCancel();
  }
}

int64_t Callers::count() const {
  const std::lock_guard lock(mutex_);
  return count_;
}

Callers::Visit::Visit(Callers& callers, grpc::ServerContext& context)
    : callers_(callers), context_(context) {
  const std::string key = client::CallerOf(*context.auth_context()).key;
  const std::lock_guard lock(callers_.mutex_);
  callers_.visits_.emplace(&context, key);
  // It may have been revoked since it was admitted.
  if (callers_.refused_.contains(key)) context.TryCancel();
}

Callers::Visit::~Visit() {
  const std::lock_guard lock(callers_.mutex_);
  callers_.visits_.erase(&context_);
}

}  // namespace keelson::api
