// What members and clients agree on about backup targets (cluster/targets/README.md).
#pragma once

#include <string_view>

namespace keelson::backup_targets {

// No host may write these keys once authentication is on.
inline constexpr char kTargets[] = "/keelson/settings/_/targets/";
inline constexpr char kTests[] = "/keelson/settings/_/target-tests/";

// The key of the secret NAME is sealed with HMAC-SHA256(recovery key, kKeyLabel + NAME).
inline constexpr char kKeyLabel[] = "key of secret ";

// With this password, UserAdd stores the request's `hashedPassword`. Older members refuse a zero
// byte, so they cannot create a user with an empty password by mistake.
inline constexpr std::string_view kPasswordIsHashed("\0hashed", 7);

}  // namespace keelson::backup_targets
