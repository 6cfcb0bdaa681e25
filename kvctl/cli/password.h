// Passwords that people give: by a flag, typed without echo, or as lines of the input.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct Credentials {
  std::string user = {};  // empty: nobody
  std::string password = {};
};

// The flags that say who to be.
struct CredentialFlags {
  std::string user = "user";
  std::string password = "password";
};

// Who to be; asks for the password if it is not given.
absl::StatusOr<Credentials> CredentialsOf(const ParsedFlags& flags, const CredentialFlags& names,
                                          const Environment& environment);

// A new password of `user`. It is typed twice; of an input that is no terminal the first line
// counts, and a second one has to be the same.
absl::StatusOr<std::string> AskNewPassword(const std::string& user, const Environment& environment);

// Asks on a terminal, or else reads the next line. Returns nothing at the end of the input.
std::optional<std::string> AskPassword(const std::string& question, const Environment& environment);

// The next line of the input, without a question.
absl::StatusOr<std::string> ReadPassword(const Environment& environment);

}  // namespace keelson::kvctl
