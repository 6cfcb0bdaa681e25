#include "cluster/api/call_status.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "client/keelson/outcome.h"

namespace keelson::api {

grpc::Status ToGrpc(const absl::Status& status) {
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()), std::string(status.message()));
}

absl::Status ToStatus(const grpc::Status& status, const HostAddress& host) {
  if (status.ok()) return absl::OkStatus();
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  if (code == absl::StatusCode::kUnavailable) {
    return absl::UnavailableError(
        absl::StrCat("the agent of ", host.name, " can't be reached: ", status.error_message()));
  }
  const absl::Status failed(code, status.error_message());
  // A call that the agent or its engine has refused has had no effect.
  const bool refused = absl::IsPermissionDenied(failed) || absl::IsUnauthenticated(failed) ||
                       absl::IsNotFound(failed) || absl::IsAlreadyExists(failed) ||
                       absl::IsInvalidArgument(failed) || absl::IsUnimplemented(failed);
  return refused ? client::WithOutcome(failed, client::Outcome::kFailed) : failed;
}

}  // namespace keelson::api
