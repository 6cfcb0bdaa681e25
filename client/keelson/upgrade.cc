#include "client/keelson/upgrade.h"

#include "client/keelson/internal/ask.h"
#include "proto/keelson/upgrade.pb.h"

namespace keelson::client {
namespace {

absl::StatusOr<UpgradeStatus> CallUpgrade(const std::shared_ptr<internal::Core>& core,
                                          const char* method, internal::Effect effect,
                                          const google::protobuf::MessageLite& request,
                                          const CallOptions& call) {
  const auto convert = [](v1::UpgradeStatusResponse& response) {
    return UpgradeStatus{response.cluster_version(),
                         response.newest_version(),
                         {response.older_members().begin(), response.older_members().end()}};
  };
  absl::StatusOr<UpgradeStatus> result = internal::Await(core, [&] {
    return internal::Ask<v1::UpgradeStatusResponse>(core, method, effect, request, call, convert);
  });
  if (!absl::IsUnimplemented(result.status())) return result;
  return WithOutcome(absl::UnimplementedError("a member is too old to finalize an upgrade; "
                                              "upgrade kvd on every member first"),
                     Outcome::kFailed);
}

}  // namespace

absl::StatusOr<UpgradeStatus> Upgrade::Status(const CallOptions& call) const {
  return CallUpgrade(core_, "/keelson.v1.Upgrade/Status", internal::Effect::kReads,
                     v1::UpgradeStatusRequest(), call);
}

absl::StatusOr<UpgradeStatus> Upgrade::Finalize(const CallOptions& call) const {
  return CallUpgrade(core_, "/keelson.v1.Upgrade/Finalize", internal::Effect::kWrites,
                     v1::FinalizeUpgradeRequest(), call);
}

}  // namespace keelson::client
