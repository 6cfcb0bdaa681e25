#include "cluster/restic/errors.h"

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
    {"permission denied (|access denied|access key id|signature we calculated|403 forbidden",
     Code::kPermissionDenied, "the server refuses the target's credentials; check them"},
    {"connection refused|no route to host|network is unreachable|no such host|could not resolve|"
     "timed out|i/o timeout|connection reset|connection lost|connection closed|dial tcp|"
     "not responding|ssh command exited",
     Code::kUnavailable, "the server is unreachable; check its address and the network"},
    {"permission denied|read-only file system", Code::kPermissionDenied,
     "access is denied; check the owner and the mode of the files"},
    {"no matching id|not found in snapshot", Code::kNotFound, "it has no such snapshot or file"},
    {"config: no such file|config file: lstat: file does not exist|repository does not exist|"
     "config file: stat: the specified key|bucket does not exist",
     Code::kNotFound, "no repository is there"},
    {"ciphertext verification failed|invalid data returned|not found in repository|"
     "not found in index|data seems to be missing|ignoring error for|load(<data/",
     Code::kDataLoss, "data could not be read or restored; run `restic check` on it"},
    {"ssh_fx_failure|internal error", Code::kUnavailable,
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

std::string Quote(std::string line) {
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
  if (exit_code == 3 && !lines.empty()) {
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
    if (!absl::StrContains(line, "not found pack") && !absl::StrContains(line, "unexpected size"))
      continue;
    return absl::DataLossError(
        location.ToString() + " has lost a file, so earlier backups may not restore" + Quote(line));
  }
  return absl::OkStatus();
}

bool IsRetryingInVain(std::string_view messages) {
  const std::vector<std::string> lines = LinesOf(messages);
  return std::any_of(lines.begin(), lines.end(), [](const std::string& line) {
    if (!absl::StrContains(line, "retrying after")) return false;
    const Code code = Diagnose(Location(), 1, line).code();
    return code == Code::kResourceExhausted || code == Code::kPermissionDenied ||
           code == Code::kNotFound;
  });
}

}  // namespace keelson::restic
