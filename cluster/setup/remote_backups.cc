#include "cluster/setup/remote_backups.h"

#include <filesystem>
#include <fstream>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/model/digest.h"
#include "cluster/setup/inventory.h"
#include "cluster/targets/recovery_file.h"
#include "proto/keelson/backup_files.h"

namespace keelson::setup {
namespace {

absl::StatusOr<int> FollowRecovery(const Machine& machine, const std::string& id, std::ostream& out,
                                   std::ostream& err) {
  for (size_t offset = 0;; absl::SleepFor(absl::Seconds(1))) {
    KEELSON_TRY_VALUE(report, machine.Call({"poll_recovery", id, absl::StrCat(offset)}));
    const std::vector<std::string> parts = absl::StrSplit(report, ',');
    std::string errors;
    std::string output;
    if (parts.size() != 3 || !absl::Base64Unescape(parts[1], &errors) ||
        !absl::Base64Unescape(parts[2], &output)) {
      return absl::FailedPreconditionError(machine.label() + ": cannot read the recovery's output");
    }
    err << errors << std::flush;
    offset += errors.size();
    if (int code = 0; absl::SimpleAtoi(parts[0], &code)) {
      out << output;
      return code;
    }
  }
}

absl::Status UploadInParts(const Machine& machine, const std::filesystem::path& path,
                           const std::string& directory) {
  const std::string target = directory / path.filename();
  std::ifstream file(path, std::ios::binary);
  for (std::string part(size_t{32} << 20, '\0'); file.good();) {
    file.read(part.data(), std::ssize(part));
    part.resize(static_cast<size_t>(file.gcount()));
    KEELSON_TRY(machine.Call({"append_input", target, model::HexDigest(part)}, part).status());
  }
  if (file.eof()) return absl::OkStatus();
  return absl::FailedPreconditionError("cannot read " + path.string());
}

}  // namespace

absl::StatusOr<Machine> ConnectToMember(const Context& context, const client::Client& client) {
  KEELSON_TRY_VALUE(fleet, ReadInventory(client));
  if (fleet.empty())
    return absl::FailedPreconditionError("`kvctl init` has not set up the cluster");
  KEELSON_TRY_VALUE(list, client.cluster().List());
  std::string error = "no member is healthy";
  for (const client::Member& member : list.members) {
    const auto found = std::ranges::find(fleet, member.name, &Machine::label);
    if (found == fleet.end() || !CheckMember(client, member).ok()) continue;
    Fleet one;
    one.splice(one.end(), fleet, found);
    Connect(one, context.ssh, context.progress);
    if (one.front().ssh) return std::move(one.front());
    error = absl::StrCat(member.name, ": ", one.front().error.message());
  }
  return absl::FailedPreconditionError(error);
}

absl::StatusOr<int> RecoverOn(const Machine& machine, const RemoteRecovery& recovery,
                              std::ostream& out, std::ostream& err) {
  const std::string id = targets::NewPassword().substr(0, 16);
  std::vector<std::string> words = {"start_recovery", id, "recovery.kvctl", machine.client_url(),
                                    recovery.recovery_file};
  words.insert(words.end(), recovery.flags.begin(), recovery.flags.end());
  KEELSON_TRY(machine.Run(words));
  auto code = FollowRecovery(machine, id, out, err);
  machine.Run({"end_recovery", id}).IgnoreError();  // The unit also ends by itself.
  if (code.ok()) return code;
  return client::WithOutcome(absl::UnavailableError(code.status().message()),
                             client::Outcome::kUnknown);
}

absl::StatusOr<std::string> VerifyBackupOn(const Machine& machine, const std::string& path,
                                           const std::string& scratch) {
  std::vector<std::string> files;
  uintmax_t bytes = 0;
  for (const std::string& file : {path, path + backup_files::kChangesSuffix}) {
    std::error_code error;
    const uintmax_t size = std::filesystem::file_size(file, error);
    if (file != path && error == std::errc::no_such_file_or_directory) continue;
    if (error) return absl::FailedPreconditionError(absl::StrCat(file, ": ", error.message()));
    files.push_back(file);
    bytes += size;
  }
  KEELSON_TRY_VALUE(directory, machine.Call({"begin_verify", scratch, absl::StrCat(bytes)}));
  auto report = [&]() -> absl::StatusOr<std::string> {
    for (const std::string& file : files) KEELSON_TRY(UploadInParts(machine, file, directory));
    return machine.Call({"verify_uploaded", directory, std::filesystem::path(path).filename()});
  }();
  machine.Run({"end_verify", directory}).IgnoreError();  // A later begin_verify removes it, too.
  return report;
}

}  // namespace keelson::setup
