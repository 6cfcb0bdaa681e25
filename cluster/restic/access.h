// Where a repository is, and what opens it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace keelson::restic {

struct Location {
  enum class Kind { kDirectory, kSftp, kS3 };
  Kind kind = Kind::kDirectory;
  std::string user = {};  // SFTP
  std::string host = {};  // SFTP and S3. An IPv6 address has no brackets.
  std::optional<int> port = {};
  bool tls = true;  // S3
  // Without a final slash. For S3 it begins with the bucket. For SFTP it may be relative to the
  // user's home.
  std::string path = {};

  Location Below(std::string_view directory) const;
  // As restic's --repo takes it.
  std::string ToString() const;
  friend bool operator==(const Location&, const Location&) = default;
};

// Reads restic's forms: /PATH, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH, and
// s3:[https://]HOST[:PORT]/BUCKET[/PREFIX]. No error quotes `text`, which may hold a password.
absl::StatusOr<Location> ParseLocation(std::string_view text);

struct Credentials {
  std::string s3_key_id = {};
  std::string s3_secret = {};
  std::string s3_region = {};
  std::string ca_certificates = {};  // PEM. Empty means those of the system.
  std::string ssh_key = {};          // The content of a private key without a passphrase.
  std::string ssh_known_hosts = {};
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct Access {
  Location location = {};
  std::string password = {};
  Credentials credentials = {};
};

// Refuses missing credentials. Without them, restic would ask a cloud's metadata service, and ssh
// would use the keys of whoever runs it.
absl::Status Validate(const Access& access);

}  // namespace keelson::restic
