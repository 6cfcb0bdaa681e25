#include "kvctl/apps/target_flags.h"

#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cli/text_input.h"
#include "kvctl/setup/session.h"

namespace keelson::kvctl {
namespace {

absl::Status ReadCredentialFile(const Invocation& invocation, const std::string& flag, bool applies,
                                std::string* content) {
  if (!invocation.flags().Given(flag)) return absl::OkStatus();
  if (!applies) return absl::InvalidArgumentError("--" + flag + " has no effect on this location");
  KEELSON_TRY_VALUE(text, ReadTextInput(invocation.flags().String(flag), invocation.in()));
  *content = std::string(absl::StripAsciiWhitespace(text));
  return content->empty() ? absl::InvalidArgumentError("the file of --" + flag + " is empty")
                          : absl::OkStatus();
}

absl::Status ReadS3Variables(std::map<std::string, std::string> variables,
                             restic::Credentials* credentials) {
  const auto value = [&variables](const char* name) {
    return std::string(absl::StripAsciiWhitespace(variables[name]));
  };
  credentials->s3_key_id = value("AWS_ACCESS_KEY_ID");
  credentials->s3_secret = value("AWS_SECRET_ACCESS_KEY");
  credentials->s3_region = value(value("AWS_REGION").empty() ? "AWS_DEFAULT_REGION" : "AWS_REGION");
  if (credentials->s3_key_id.empty() || credentials->s3_secret.empty()) {
    return absl::InvalidArgumentError(
        "an S3 target needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment; "
        "profiles and the roles of instances are not used");
  }
  if (value("AWS_SESSION_TOKEN").empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "AWS_SESSION_TOKEN is set, so these credentials expire; use a permanent access key");
}

absl::Status ReadRestVariables(std::map<std::string, std::string> variables,
                               restic::Credentials* credentials) {
  credentials->rest_user = variables["RESTIC_REST_USERNAME"];
  credentials->rest_password = variables["RESTIC_REST_PASSWORD"];
  if (credentials->rest_user.empty() == credentials->rest_password.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "set both RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD, or neither");
}

absl::Status CheckSshFiles(const restic::Credentials& credentials) {
  if (credentials.ssh_key.empty() || credentials.ssh_known_hosts.empty()) {
    return absl::InvalidArgumentError(
        "an SFTP target needs --ssh-key and --known-hosts; `ssh-keyscan HOST` prints the latter");
  }
  if (absl::StrContains(credentials.ssh_key, "PRIVATE KEY-----")) return absl::OkStatus();
  return absl::InvalidArgumentError("the file of --ssh-key is not a private key of OpenSSH");
}

}  // namespace

std::vector<FlagSpec> NewTargetFlags() {
  constexpr auto kString = FlagSpec::Kind::kString;
  return {{"recovery-file", kString, "FILE",
           "The file to create or update; required unless `kvctl init` wrote one"},
          {"ssh-key", kString, "FILE", "SFTP: a private key without a passphrase"},
          {"known-hosts", kString, "FILE", "SFTP: the server's keys, as ssh-keyscan prints them"},
          {"s3-cacert", kString, "FILE", "S3: the server's CA, if the hosts do not trust it"},
          {"s3-virtual-host", FlagSpec::Kind::kBool, "", "S3: address the bucket as BUCKET.HOST"},
          {"rest-cacert", kString, "FILE", "REST: the server's CA, if the hosts do not trust it"}};
}

absl::Status CheckRecoveryPath(const std::string& path) {
  std::error_code error;
  const auto status = std::filesystem::status(path, error);
  if (!path.empty() && !IsStandardInput(path) && (!exists(status) || is_regular_file(status))) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("the recovery file must be an ordinary file");
}

absl::StatusOr<recovery::NewTarget> ReadNewTarget(const Invocation& invocation) {
  KEELSON_TRY_VALUE(location, restic::ParseLocation(invocation.arguments()[1]));
  const bool named = invocation.flags().Given("recovery-file");
  const std::string identity = IdentityOf(invocation.flags());
  if (std::error_code error;
      !named && (identity.empty() || !std::filesystem::exists(RecoveryFileIn(identity), error))) {
    return absl::InvalidArgumentError(
        "pass --recovery-file FILE: it receives the passwords, without which no backup opens");
  }
  recovery::NewTarget target{.name = invocation.arguments()[0],
                             .location = location.ToString(),
                             .recovery_file = named ? invocation.flags().String("recovery-file")
                                                    : RecoveryFileIn(identity)};
  restic::Credentials& given = target.credentials;
  const bool sftp = location.kind == restic::Location::Kind::kSftp;
  const bool s3 = location.kind == restic::Location::Kind::kS3;
  const bool rest = location.kind == restic::Location::Kind::kRest;
  absl::Status status = CheckRecoveryPath(target.recovery_file);
  status.Update(ReadCredentialFile(invocation, "ssh-key", sftp, &given.ssh_key));
  status.Update(ReadCredentialFile(invocation, "known-hosts", sftp, &given.ssh_known_hosts));
  status.Update(
      ReadCredentialFile(invocation, "s3-cacert", s3 && location.tls, &given.ca_certificates));
  status.Update(
      ReadCredentialFile(invocation, "rest-cacert", rest && location.tls, &given.ca_certificates));
  given.s3_virtual_host = invocation.flags().Bool("s3-virtual-host");
  if (given.s3_virtual_host && !s3)
    status.Update(absl::InvalidArgumentError("--s3-virtual-host has no effect on this location"));
  if (rest) status.Update(ReadRestVariables(invocation.environment().all_variables, &given));
  if (sftp) status.Update(CheckSshFiles(given));
  if (s3) status.Update(ReadS3Variables(invocation.environment().all_variables, &given));
  if (!status.ok()) return status;
  return target;
}

std::vector<FlagSpec> BackupSettingFlags() {
  return {{"schedule", FlagSpec::Kind::kString, "WHEN",
           "hourly, daily, weekly, manual, an interval such as 6h, or cron fields in UTC", "daily"},
          {"keep", FlagSpec::Kind::kList, "PERIOD=N,...",
           "Which backups stay; without it, last=3,daily=7,weekly=4,monthly=6"},
          {"none", FlagSpec::Kind::kBool, "", "Remove the setting"}};
}

absl::StatusOr<std::optional<model::BackupSetting>> ReadBackupSetting(const ParsedFlags& flags) {
  const bool none = flags.Bool("none");
  if (none != flags.arguments().empty() ||
      (none && (flags.Given("schedule") || flags.Given("keep")))) {
    return absl::InvalidArgumentError("give the name of a target, or only --none");
  }
  if (none) return std::optional<model::BackupSetting>();
  model::BackupSetting setting{flags.arguments()[0],
                               model::BackupSchedule::Parse(flags.String("schedule"))};
  if (!setting.schedule) {
    return absl::InvalidArgumentError(
        absl::StrCat("--schedule takes ", model::BackupSchedule::kForms));
  }
  if (!flags.Given("keep")) return std::optional(setting);
  model::Retention& keep = setting.keep.emplace();
  bool valid = true;
  for (const std::string& item : flags.List("keep")) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(item, absl::MaxSplits('=', 1));
    valid = valid && model::SetRetention(parts.first, parts.second, &keep);
  }
  if (valid && keep != model::Retention()) return std::optional(setting);
  return absl::InvalidArgumentError(
      "--keep takes positive counts for last, hourly, daily, weekly, monthly and yearly, such as "
      "daily=7,weekly=4");
}

}  // namespace keelson::kvctl
