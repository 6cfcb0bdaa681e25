// Who asks for something, as the member that was asked has recognised them.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::server {

struct Caller {
  std::string user = {};      // of Auth's users; "": none
  uint64_t revision = 0;      // of users and roles when it was recognised
  std::string identity = {};  // a name that the cluster's own authority has certified; "": none
  std::string role = {};      // of that identity
  bool member = false;        // a member, of its own accord
  // The name in the certificate while authentication is off. It grants no permission.
  std::string certificate = {};

  bool IsSomebody() const { return member || !user.empty() || !identity.empty(); }
  bool operator==(const Caller&) const = default;
};

}  // namespace keelson::server
