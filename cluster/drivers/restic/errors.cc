#include "cluster/drivers/restic/errors.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"

namespace keelson::restic {
namespace {

using Code = absl::StatusCode;

struct Cause {
  const char* phrases;  // In lower case, separated by '|'.
  Code code;
  const char* advice;
};

// The first match decides. restic asks "Is there a repository" whatever the cause is.
constexpr Cause kCauses[] = {
    {"wrong password", Code::kUnauthenticated,
     "wrong password; the repository was created with another one, or its key was changed"},
    {"no space left|quota exceeded|minimum free d|insufficient storage|storage cap exceeded",
     Code::kResourceExhausted, "no space is left; free some, or keep fewer backups"},
    {"already locked", Code::kAborted, "another restic has locked it; try again later"},
    {"host key verification failed", Code::kPermissionDenied,
     "the server's key is not among the target's known hosts; check the server"},
    {"x509:", Code::kPermissionDenied,
     "the server's certificate is not trusted; check the target's name and CA"},
    {"bucketexists: access denied", Code::kPermissionDenied,
     "the server refuses the target's credentials; check them, and allow s3:ListBucket on the "
     "whole bucket, which restic 0.14 needs"},
    {"permission denied (|access denied|access key id|signature we calculated|403 forbidden|401 "
     "unauthorized",
     Code::kPermissionDenied, "the server refuses the target's credentials; check them"},
    // Older versions leave a download idle while they write all repetitions of a chunk.
    {"streampack: readfull:", Code::kDataLoss,
     "a download broke off; check the network, run `restic check`, and use restic 0.16.3 or later "
     "for very large files"},
    {"connection refused|no route to host|network is unreachable|no such host|could not resolve|"
     "timed out|i/o timeout|connection reset|connection lost|connection closed|dial tcp|"
     "not responding|ssh command exited",
     Code::kUnavailable, "the server is unreachable; check its address and the network"},
    {"permission denied|read-only file system", Code::kPermissionDenied,
     "access is denied; check the owner and the mode of the files"},
    {"no matching id|not found in snapshot", Code::kNotFound, "it has no such snapshot or file"},
    {"config: no such file|config file: lstat: file does not exist|repository does not exist|"
     "config file: stat: the specified key|bucket does not exist|<config/> does not exist",
     Code::kNotFound, "no repository is there"},
    {"ciphertext verification failed|invalid data returned|not found in repository|"
     "not found in index|data seems to be missing|ignoring error for|load(<data/",
     Code::kDataLoss, "data could not be read or restored; run `restic check` on it"},
    {"ssh_fx_failure|internal error|internal server error|service unavailable", Code::kUnavailable,
     "the server fails requests; check whether its disk is full"},
};

std::vector<std::string> LinesOf(std::string_view messages) {
  std::vector<std::string> lines = absl::StrSplit(ToAbsl(messages), '\n', absl::SkipWhitespace());
  for (std::string& line : lines) {
    std::replace_if(line.begin(), line.end(), absl::ascii_iscntrl, ' ');
    absl::StripAsciiWhitespace(&line);
  }
  return lines;
}

bool Shows(const std::string& line, const Cause& cause) {
  const std::string lower = absl::AsciiStrToLower(line);
  const std::vector<std::string> phrases = absl::StrSplit(cause.phrases, '|');
  return std::any_of(phrases.begin(), phrases.end(),
                     [&lower](const auto& phrase) { return absl::StrContains(lower, phrase); });
}

bool RefusesDeletion(const std::string& line) {
  constexpr Cause kRefusal = {"denied|forbidden|not permitted", Code::kFailedPrecondition, ""};
  return absl::StrContains(line, "Remove(<") && !absl::StrContains(line, "Remove(<lock") &&
         Shows(line, kRefusal);
}

std::string Quote(std::string line) {
  // A URL may have the password of a REST server.
  for (size_t at = line.find("://"); at != std::string::npos; at = line.find("://", at + 1)) {
    const size_t login = line.find_first_of("@/ ", at + 3);
    if (login != std::string::npos && line[login] == '@') line.erase(at + 3, login - at - 2);
  }
  size_t end = 300;
  while (end < line.size() && !absl::ascii_isascii(line[end])) ++end;
  if (end < line.size()) line.replace(end, std::string::npos, "...");
  return absl::StrCat(" (restic: ", line, ")");
}

}  // namespace

absl::Status Diagnose(const Location& location, int exit_code, std::string_view messages) {
  const std::string name = location.ToString() + ": ";
  const std::vector<std::string> lines = LinesOf(messages);
  if (exit_code > 128) {
    return absl::UnknownError(absl::StrCat(name, "restic was killed by signal ", exit_code - 128));
  }
  if (const auto refusal = std::find_if(lines.begin(), lines.end(), RefusesDeletion);
      refusal != lines.end()) {
    return absl::FailedPreconditionError(name +
                                         "the target refuses to delete files; if it is "
                                         "append-only, run `kvctl backup-target add` again" +
                                         Quote(*refusal));
  }
  // From 0.19 on, `forget` has this code too.
  if (exit_code == 3 && !lines.empty() &&
      !absl::StrContains(ToAbsl(messages), "unable to remove")) {
    return absl::DataLossError(name + "some files could not be read" + Quote(lines.front()));
  }
  for (const Cause& cause : kCauses) {
    for (const std::string& line : lines) {
      if (Shows(line, cause)) return absl::Status(cause.code, name + cause.advice + Quote(line));
    }
  }
  const auto fatal = std::find_if(lines.begin(), lines.end(), [](const auto& line) {
    return absl::StrContains(line, "Fatal");
  });
  return absl::UnknownError(
      absl::StrCat(name, "restic failed with exit code ", exit_code,
                   lines.empty() ? "" : Quote(fatal != lines.end() ? *fatal : lines.front())));
}

absl::Status FindFullDirectory(const std::string& directory, std::string_view messages) {
  for (const std::string& line : LinesOf(messages)) {
    if (!absl::StrContains(line, directory) || !absl::StrContains(line, "no space left")) continue;
    return absl::ResourceExhaustedError("the host's disk has no space left for " + directory +
                                        "; free some there" + Quote(line));
  }
  return absl::OkStatus();
}

absl::Status FindSkippedSnapshot(const Location& location, std::string_view messages) {
  for (const std::string& line : LinesOf(messages)) {
    if (!absl::StrContains(line, "load snapshot")) continue;
    return absl::DataLossError(location.ToString() +
                               ": a snapshot cannot be read; run `restic check` on it" +
                               Quote(line));
  }
  return absl::OkStatus();
}

absl::Status FindLostPack(const Location& location, std::string_view messages) {
  for (const std::string& line : LinesOf(messages)) {
    constexpr Cause kRepaired = {"not found pack|unexpected size", Code::kDataLoss, ""};
    constexpr Cause kChecked = {": does not exist|unexpected file size", Code::kDataLoss, ""};
    if (!Shows(line, kRepaired) && !(line.starts_with("pack ") && Shows(line, kChecked))) continue;
    return absl::DataLossError(
        location.ToString() + " has lost a file, so earlier backups may not restore" + Quote(line));
  }
  return absl::OkStatus();
}

absl::Duration LongestRetryDelay(std::string_view messages) {
  absl::Duration longest;
  for (const std::string& line : LinesOf(messages)) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(line, "retrying after ");
    if (absl::Duration delay;
        absl::ParseDuration(parts.second.substr(0, parts.second.find(':')), &delay))
      longest = std::max(longest, delay);
  }
  return longest;
}

bool IsRetryingLostPack(std::string_view messages) {
  constexpr Cause kAbsent = {"no such file|does not exist|404 not found", Code::kDataLoss, ""};
  const std::vector<std::string> lines = LinesOf(messages);
  return std::any_of(lines.begin(), lines.end(), [&kAbsent](const std::string& line) {
    return absl::StrContains(line, "Load(<data/") && Shows(line, kAbsent) &&
           LongestRetryDelay(line) >= absl::Seconds(1);
  });
}

bool IsRetryingInVain(std::string_view messages) {
  const std::vector<std::string> lines = LinesOf(messages);
  return std::any_of(lines.begin(), lines.end(), [](const std::string& line) {
    if (!absl::StrContains(line, "retrying after")) return false;
    const Code code = Diagnose(Location(), 1, line).code();
    return code == Code::kResourceExhausted || code == Code::kPermissionDenied ||
           code == Code::kNotFound || code == Code::kFailedPrecondition;
  });
}

}  // namespace keelson::restic
