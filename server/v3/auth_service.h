// etcdserverpb.Auth: users, roles, and proving who one is. And keelson.v1.Access.
#pragma once

#include <cstdint>
#include <memory>

#include "server/call/call.h"
#include "server/seams/beside.h"

namespace etcdserverpb {
class AuthenticateRequest;
}
namespace keelson::v1 {
class MayRequest;
}

namespace keelson::server {

class Methods;
class Node;
class Passwords;

// Loop thread only.
class AuthService {
 public:
  // Both outlive the service, and it its calls.
  AuthService(Node& node, Passwords& passwords) : node_(node), passwords_(passwords) {}
  void AddTo(Methods& methods);

 private:
  using CallPtr = std::shared_ptr<Call>;

  void AddChanges(Methods& methods);
  void AddPasswords(Methods& methods);
  void AddQuestions(Methods& methods);

  void Authenticate(const CallPtr& call, const etcdserverpb::AuthenticateRequest& request,
                    int tries);
  void LogIn(const CallPtr& call, const etcdserverpb::AuthenticateRequest& request,
             uint64_t revision, int tries);
  void May(const CallPtr& call, const v1::MayRequest& request);

  Node& node_;
  Passwords& passwords_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
