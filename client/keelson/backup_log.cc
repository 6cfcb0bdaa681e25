#include "client/keelson/backup_log.h"

#include "client/keelson/internal/core.h"
#include "client/keelson/outcome.h"

namespace keelson::client {
namespace {

Future<std::string> CallBackupService(const std::shared_ptr<internal::Core>& core,
                                      const std::string& endpoint, const std::string& method,
                                      std::string request, const CallOptions& call) {
  const auto state = std::make_shared<internal::FutureState<std::string>>(core->executor());
  const auto address = internal::ParseEndpoint(endpoint, core->options().tls.wanted());
  if (!address.ok()) {
    state->Complete(WithOutcome(address.status(), Outcome::kFailed));
    return Future<std::string>(state);
  }
  internal::StartUnary(core,
                       {.method = "/keelson.v1.Backup/" + method,
                        .body = std::move(request),
                        .effect = internal::Effect::kReads,
                        .timeout = call.timeout,
                        .pinned_endpoint = *address,
                        .cancellation = state->cancellation()},
                       [state](absl::StatusOr<internal::UnaryAnswer> answer) {
                         if (!answer.ok()) return state->Complete(answer.status());
                         state->Complete(std::move(answer->body));
                       });
  return Future<std::string>(state);
}

}  // namespace

Future<std::string> BackupLog::ReadAsync(const std::string& endpoint, std::string request,
                                         const CallOptions& call) const {
  return CallBackupService(core_, endpoint, "ReadLog", std::move(request), call);
}

Future<std::string> BackupLog::HashStateAsync(const std::string& endpoint,
                                              const CallOptions& call) const {
  return CallBackupService(core_, endpoint, "HashState", "", call);
}

}  // namespace keelson::client
