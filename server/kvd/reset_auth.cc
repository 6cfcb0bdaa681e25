#include "server/kvd/reset_auth.h"

#include <string>

#include "base/view.h"
#include "proto/keelson/entry.pb.h"
#include "server/kvd/log_caller.h"
#include "server/node/member_files.h"

namespace keelson::server {
namespace {

std::string AuthResetMark(const Node& node) { return MemberPath(node.options(), "auth-was-reset"); }

}  // namespace

void ResetAuthOnce(Node& node, storage::FileSystem& fs, const Logger& logger) {
  const std::string mark = AuthResetMark(node);
  if (fs.Exists(mark).value_or(false)) {
    return logger.Warn(kKvdCaller,
                       "--reset-auth is ignored, because the previous start had it too; remove it "
                       "from the settings. To use it again, start this member once without it");
  }
  v1::AuthChange change;
  change.mutable_disable();
  node.Write(
      WriteKind::kAuthChange, change.SerializeAsString(), [&fs, &logger, mark](const auto& result) {
        if (!result.status.ok()) {
          return logger.Error(kKvdCaller, "--reset-auth did not work",
                              {{"error", ToStd(result.status.message())}});
        }
        if (const absl::Status saved = storage::WriteFileDurably(fs, mark, ""); !saved.ok()) {
          logger.Error(kKvdCaller, "--reset-auth will act again if the next start has it",
                       {{"error", ToStd(saved.message())}});
        }
        logger.Warn(kKvdCaller,
                    "--reset-auth has disabled authentication, so every client has full access; "
                    "remove the flag before the next start");
      });
}

void ForgetAuthReset(const Node& node, storage::FileSystem& fs) {
  fs.Remove(AuthResetMark(node)).IgnoreError();
}

}  // namespace keelson::server
