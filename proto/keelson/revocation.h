// A key that the store does not know gets the same status code as a revoked one, Unauthenticated.
// This text is therefore part of the protocol, as the texts of etcd's errors are.
#pragma once

#include <string>

namespace keelson {

// Only the error for a revoked key of `name` contains this.
inline std::string RevocationText(const std::string& name) {
  return "the certificate of " + name + " was revoked";
}

// The next step for the owner of a revoked key with that role.
inline const char* RevocationAdvice(const std::string& role) {
  return role == "host" || role == "manager" ? "join again with a new token"
                                             : "run `kvctl login` with a new token";
}

}  // namespace keelson
