// Reads the users of SASL from the JAAS file of a ZooKeeper server:
//
//   Server {
//     org.apache.zookeeper.server.auth.DigestLoginModule required
//     user_kafka="secret";
//   };
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::server::zookeeper {

// Returns the passwords by user. Other sections are ignored. InvalidArgument names the line, and
// never shows a password.
absl::StatusOr<std::map<std::string, std::string>> ParseJaasFile(std::string bytes);

}  // namespace keelson::server::zookeeper
