// Everything below /v2/ on the client port.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "server/api/audited_call.h"
#include "server/api/rights.h"
#include "server/v2/keys_handler.h"
#include "server/v2/logins.h"

namespace keelson::server::v2 {

// Loop thread only.
class Endpoints final : public HttpEndpoints {
 public:
  // Both may be null.
  struct Hooks {
    // Whether the owner of a certificate may make a request that needs this right.
    std::function<absl::Status(const CallerCertificate*, Right)> admit = nullptr;
    AuditHook audit = nullptr;
  };

  // `node` and `passwords` outlive it.
  Endpoints(Node& node, Passwords& passwords, Hooks hooks);

  void Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) override;

 private:
  void HandleKeys(const HttpRequest& request, std::shared_ptr<HttpReply> reply);
  void HandleMembersPath(const HttpRequest& request, std::shared_ptr<HttpReply> reply);
  HttpResponse Page(const HttpRequest& request);
  absl::Status Admit(const HttpRequest& request, Right right) const;
  // `key` is for the audit log.
  ExchangePtr Begin(const HttpRequest& request, std::shared_ptr<HttpReply> reply, std::string key,
                    bool changes);

  Node& node_;
  const Hooks hooks_;
  const int64_t started_ms_;
  Logins logins_;
  KeysHandler keys_;
};

}  // namespace keelson::server::v2
