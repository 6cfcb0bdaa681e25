// Recognises the callers of the v2 API, by basic authentication or by their certificates.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "server/access/caller.h"
#include "server/call/http.h"

namespace keelson::server {
class Node;
class Passwords;
}  // namespace keelson::server

namespace keelson::server::v2 {

// Loop thread only.
class Logins {
 public:
  // Both outlive it.
  Logins(Node& node, Passwords& passwords) : node_(node), passwords_(passwords) {}

  // Calls `done` at once, or after bcrypt has checked a password that is new to this member.
  void Recognise(const HttpRequest& request,
                 const std::function<void(absl::StatusOr<Caller>)>& done);

 private:
  Node& node_;
  Passwords& passwords_;
  // Every request carries the password, and bcrypt takes 50 ms. Each entry is an HMAC of a password
  // that was right, keyed by its stored hash, so a changed password matches no entry.
  std::set<std::string> verified_;
};

}  // namespace keelson::server::v2
