// The server's side of SASL DIGEST-MD5 (RFC 2831), for authentication only.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::server::zookeeper {

// The first message of the server.
std::string SaslChallenge(std::string_view nonce);

struct SaslProof {
  std::string user;
  std::string last_message;  // proves to the client that the server knows the password, too
};

// Checks the client's response to the challenge with `nonce`. Returns nothing if it is wrong.
std::optional<SaslProof> CheckSaslResponse(std::string_view response, std::string_view nonce,
                                           const std::map<std::string, std::string>& passwords);

}  // namespace keelson::server::zookeeper
