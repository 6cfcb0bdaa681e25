// A client of ACME (RFC 8555) for the challenge http-01. The proxies answer every token with the
// account's thumbprint, so the client publishes no challenge.
#pragma once

#include <optional>
#include <string>

#include "base/json_value.h"
#include "cluster/web/http.h"
#include "cluster/web/x509.h"

namespace keelson::web {

// Every function blocks. One thread at a time.
class Acme {
 public:
  struct Server {
    std::string directory = {};
    std::optional<std::string> ca = {};
    std::optional<std::string> email = {};
  };
  Acme(Server server, Key account) : server_(std::move(server)), key_(std::move(account)) {}

  // Finds or creates the account, which agrees to the server's terms. It comes first.
  absl::Status LogIn();
  // Returns the order's URL.
  absl::StatusOr<std::string> Order(const std::string& name);
  // Takes the order on from whichever state it is in, and returns the chain. After
  // FailedPrecondition the order is of no further use.
  absl::StatusOr<std::string> Complete(const std::string& order, const std::string& request);

  // The server has asked not to be called before this time.
  absl::Time retry_at() const { return retry_at_; }

 private:
  absl::StatusOr<Response> Send(const std::string& url, std::optional<std::string> body);
  // An empty payload only reads.
  absl::StatusOr<Response> Post(const std::string& url, const std::string& payload);
  absl::StatusOr<JsonValue> Read(const std::string& url);
  absl::Status Authorize(const JsonValue& order);

  const Server server_;
  const Key key_;
  JsonValue directory_;
  std::optional<std::string> account_;
  std::optional<std::string> nonce_;
  absl::Time retry_at_ = absl::UnixEpoch();
};

}  // namespace keelson::web
