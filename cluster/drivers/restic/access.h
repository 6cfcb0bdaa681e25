// Where a repository is, and what opens it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace keelson::restic {

struct Location {
  enum class Kind { kDirectory, kSftp, kS3, kRest };
  Kind kind = Kind::kDirectory;
  std::string user = {};  // SFTP
  std::string host = {};  // An IPv6 address has no brackets.
  std::optional<int> port = {};
  bool tls = true;  // S3 and REST
  // Without a final slash. For S3 it begins with the bucket. For SFTP it may be relative to the
  // user's home. For REST it may be empty.
  std::string path = {};

  // rest-server allows only two levels of directories, so for REST, a/b becomes a-b.
  Location Below(std::string_view directory) const;
  // As restic's --repo takes it.
  std::string ToString() const;
  friend bool operator==(const Location&, const Location&) = default;
};

// Reads restic's forms: /PATH, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH,
// s3:[https://]HOST[:PORT]/BUCKET[/PREFIX], and rest:https://HOST[:PORT][/PATH]. No error quotes
// `text`, which may hold a password.
absl::StatusOr<Location> ParseLocation(std::string_view text);

struct Credentials {
  std::string s3_key_id = {};
  std::string s3_secret = {};
  std::string s3_region = {};
  std::string ca_certificates = {};  // PEM. Empty means those of the system.
  std::string ssh_key = {};          // The content of a private key without a passphrase.
  std::string ssh_known_hosts = {};
  std::string rest_user = {};
  std::string rest_password = {};
  bool s3_virtual_host = false;  // The server needs the bucket as a part of its name.
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct Access {
  Location location = {};
  std::string password = {};
  Credentials credentials = {};
  bool append_only = false;  // The target deletes nothing but locks.
};

// Refuses missing credentials. Without them, restic would ask a cloud's metadata service, and ssh
// would use the keys of whoever runs it.
absl::Status Validate(const Access& access);

}  // namespace keelson::restic
