// keelson.v1.Authority: who may join gets a certificate here, and renews it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "server/api/rights.h"
#include "server/call/call.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"
#include "server/tls/cluster_authority.h"
#include "server/v3/authority_state.h"

namespace keelson::server {

class Methods;
class Node;

// Loop thread only.
class AuthorityService {
 public:
  struct Options {
    // Who has no certificate may only ask for one, on ports that go by them.
    bool certificates_needed = false;
    // Certificates that were good are refused from now on: connections of IsRefused are to be
    // closed.
    std::function<void()> on_refused = nullptr;
    // Tokens made before may be no longer good.
    std::function<void()> on_keys = nullptr;
  };

  // `node` and `authority` outlive the service, it its calls. It looks at the store every second.
  AuthorityService(Node& node, ClusterAuthority& authority, Options options);
  ~AuthorityService();
  AuthorityService(const AuthorityService&) = delete;
  AuthorityService& operator=(const AuthorityService&) = delete;

  // Adds its methods, and its rules to one that is there: alarms are raised and cleared by admins.
  void AddTo(Methods& methods);

  // Whether a caller with this certificate may begin with what needs `right`; null: nobody has
  // asked for one.
  absl::Status Admit(const CallerCertificate* certificate, Right right) const;
  // Whether the certificate is revoked, or of an authority that is distrusted.
  bool IsRefused(const CallerCertificate& certificate) const;
  // Calls `done` once this member goes by what the store says now.
  void CatchUp(std::function<void()> done);

 private:
  using CallPtr = std::shared_ptr<Call>;

  void LookLater();
  void Take(const std::shared_ptr<const AuthorityState>& next);
  // Like CatchUp, but linearizably; answers with the error if that is not possible.
  void WhenCurrent(const CallPtr& call, std::function<void()> done);

  // Writes what `make` returns, which reads the present state; again if somebody else has changed
  // that meanwhile. Nothing to write: `make` has answered the call.
  using MakeChange = std::function<std::optional<etcdserverpb::TxnRequest>()>;
  void Change(const CallPtr& call, const MakeChange& make, std::function<void()> done);

  struct KeyOfCaller {
    std::shared_ptr<EVP_PKEY> key;
    std::string digest;  // in hexadecimal
  };
  void WithKeyOf(const CallPtr& call, const std::string& request,
                 std::function<void(const KeyOfCaller&)> done);

  void AddAdminMethods(Methods& methods);
  void Trust(Call& call) const;
  void Join(const CallPtr& call, const v1::JoinRequest& request);
  std::optional<etcdserverpb::TxnRequest> Admission(Call& call, const v1::JoinRequest& request,
                                                    v1::JoinedIdentity identity,
                                                    bool* replaces) const;
  void Renew(const CallPtr& call, const v1::RenewRequest& request);
  void Issue(const CallPtr& call, const v1::JoinedIdentity& identity, const KeyOfCaller& key,
             bool replaced = false);
  void CreateToken(const CallPtr& call, const v1::CreateTokenRequest& request);
  void List(const CallPtr& call);
  void Revoke(const CallPtr& call, const std::string& name);
  void Rotate(const CallPtr& call, bool distrust_former);
  // When the last certificate ends that was issued until now.
  int64_t LastEnd() const;

  Node& node_;
  ClusterAuthority& authority_;
  const Options options_;
  std::shared_ptr<const AuthorityState> state_;
  Loop::TimerId next_look_ = 0;
  Lifetime lifetime_;
};

}  // namespace keelson::server
