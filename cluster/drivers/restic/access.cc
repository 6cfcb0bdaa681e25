#include "cluster/drivers/restic/access.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace keelson::restic {
namespace {

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// Removes the text up to the first separator outside of brackets, and the separator.
std::string_view TakeUntil(std::string_view& text, char separator) {
  size_t end = text.find(separator);
  if (text.find('[') < end) end = text.find(separator, text.find(']'));
  const std::string_view first = text.substr(0, end);
  text.remove_prefix(std::min(text.size(), first.size() + 1));
  return first;
}

// The word becomes an argument of ssh, so it must not look like a flag.
bool IsPlainWord(std::string_view word, std::string_view punctuation) {
  return !word.empty() && word[0] != '-' && std::all_of(word.begin(), word.end(), [&](char c) {
    return absl::ascii_isalnum(c) || punctuation.find(c) != std::string_view::npos;
  });
}

absl::Status ReadServer(std::string_view text, Location* location) {
  if (const size_t at = text.rfind('@'); at != std::string_view::npos) {
    location->user = text.substr(0, at);
    text.remove_prefix(at + 1);
    if (location->kind != Location::Kind::kSftp || !IsPlainWord(location->user, "._-@")) {
      return absl::InvalidArgumentError("a location must not contain a password or a key");
    }
  } else if (location->kind == Location::Kind::kSftp) {
    return absl::InvalidArgumentError("an SFTP location needs a user: sftp:USER@HOST:PATH");
  }
  std::string_view host = TakeUntil(text, ':');
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!IsPlainWord(host, "._-:"))
    return absl::InvalidArgumentError("the location has no valid host");
  location->host = host;
  if (text.empty()) return absl::OkStatus();
  int port = 0;
  if (!absl::SimpleAtoi(std::string(text), &port) || port < 1 || port > 65535) {
    return absl::InvalidArgumentError("the port of a location is a number from 1 to 65535");
  }
  location->port = port;
  return absl::OkStatus();
}

absl::Status ReadPath(std::string_view path, Location* location) {
  while (path.ends_with('/')) path.remove_suffix(1);
  if (path.empty() && location->kind == Location::Kind::kRest) return absl::OkStatus();
  const bool is_s3 = location->kind == Location::Kind::kS3;
  if (path.empty() || (is_s3 && path[0] == '/')) {
    return absl::InvalidArgumentError(is_s3 ? "an S3 location needs a bucket: s3:HOST/BUCKET"
                                            : "the location needs a directory other than /");
  }
  const bool in_url = location->kind != Location::Kind::kDirectory;
  if (std::any_of(path.begin(), path.end(), absl::ascii_iscntrl) ||
      (in_url && (path[0] == '~' || path.find_first_of("?#%") != std::string_view::npos))) {
    return absl::InvalidArgumentError(
        "the path of a location must not begin with ~, or contain ?, #, % or a control character");
  }
  location->path = path;
  return absl::OkStatus();
}

}  // namespace

Location Location::Below(std::string_view directory) const {
  Location below = *this;
  std::string name(directory);
  if (kind == Kind::kRest) std::replace(name.begin(), name.end(), '/', '-');
  absl::StrAppend(&below.path, path.empty() ? "" : "/", name);
  return below;
}

std::string Location::ToString() const {
  if (kind == Kind::kDirectory) return path;
  const bool ipv6 = host.find(':') != std::string::npos;
  std::string server = ipv6 ? absl::StrCat("[", host, "]") : host;
  if (port) absl::StrAppend(&server, ":", *port);
  if (kind == Kind::kS3) return absl::StrCat(tls ? "s3:https://" : "s3:http://", server, "/", path);
  if (kind == Kind::kRest)
    return absl::StrCat(tls ? "rest:https://" : "rest:http://", server, "/", path);
  if (port || ipv6) return absl::StrCat("sftp://", user, "@", server, "/", path);
  return absl::StrCat("sftp:", user, "@", server, ":", path);
}

absl::StatusOr<Location> ParseLocation(std::string_view text) {
  Location location;
  absl::Status status;
  if (TakePrefix(text, "sftp:")) {
    location.kind = Location::Kind::kSftp;
    const char separator = TakePrefix(text, "//") ? '/' : ':';
    status = ReadServer(TakeUntil(text, separator), &location);
  } else if (text.starts_with("s3://")) {
    // Other programs read the first word of this form as a bucket, and restic as a host.
    return absl::InvalidArgumentError("name the server of the bucket: s3:https://HOST/BUCKET");
  } else if (TakePrefix(text, "s3:")) {
    location.kind = Location::Kind::kS3;
    location.tls = TakePrefix(text, "https://") || !TakePrefix(text, "http://");
    status = ReadServer(TakeUntil(text, '/'), &location);
  } else if (TakePrefix(text, "rest:")) {
    location.kind = Location::Kind::kRest;
    location.tls = TakePrefix(text, "https://") || !TakePrefix(text, "http://");
    if (text.find('@') != std::string_view::npos) {
      return absl::InvalidArgumentError(
          "a location must not contain a password; set RESTIC_REST_USERNAME and "
          "RESTIC_REST_PASSWORD");
    }
    status = ReadServer(TakeUntil(text, '/'), &location);
  } else if (!text.starts_with('/')) {
    return absl::InvalidArgumentError(
        "a location is an absolute directory, sftp:USER@HOST:PATH, s3:https://HOST/BUCKET or "
        "rest:https://HOST");
  }
  status.Update(ReadPath(text, &location));
  if (!status.ok()) return status;
  return location;
}

absl::Status Validate(const Access& access) {
  const Credentials& given = access.credentials;
  const auto needs = [&access](const char* what) {
    return absl::InvalidArgumentError(absl::StrCat(access.location.ToString(), " needs ", what));
  };
  if (access.password.empty()) return needs("a password");
  if (access.location.kind == Location::Kind::kS3) {
    // A variable of the environment ends at its first zero byte.
    const auto is_usable = [](const std::string& text) {
      return !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isgraph);
    };
    if (!is_usable(given.s3_key_id) || !is_usable(given.s3_secret)) {
      return needs("an access key id and a secret access key, without blanks");
    }
  }
  if (access.location.kind == Location::Kind::kSftp &&
      (given.ssh_key.empty() || given.ssh_known_hosts.empty())) {
    return needs("a private SSH key and the public key of the server");
  }
  return absl::OkStatus();
}

}  // namespace keelson::restic
