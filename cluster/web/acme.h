// A client of ACME (RFC 8555), with renewal information (RFC 9773). The proxies answer every token
// of http-01 with the account's thumbprint, so the client publishes only the values of dns-01.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/json_value.h"
#include "cluster/web/http.h"
#include "cluster/web/x509.h"

namespace keelson::web {

// Every function blocks. One thread at a time.
class Acme {
 public:
  // An account that the user has with the CA (RFC 8555, 7.3.4).
  struct Binding {
    std::string key_id = {};
    std::string key = {};  // The bytes of the MAC key.
  };
  struct Server {
    std::string directory = {};
    std::optional<std::string> ca = {};
    std::optional<std::string> email = {};
    std::optional<Binding> binding = {};
  };
  // Both functions get the value of the TXT record. `publish` returns when the CA can see it.
  struct DnsChallenge {
    std::function<absl::Status(const std::string&)> publish = {};
    std::function<void(const std::string&)> withdraw = {};
  };
  struct Window {
    absl::Time start;
    absl::Time end;
  };
  Acme(Server server, Key account, Fetcher fetch = Fetch)
      : server_(std::move(server)), key_(std::move(account)), fetch_(std::move(fetch)) {}

  // Finds or creates the account, which agrees to the server's terms. It comes before an order.
  absl::Status LogIn();
  // Returns the order's URL. `replaces` is the Bundle::renewal_id of the present certificate.
  absl::StatusOr<std::string> Order(const std::string& name,
                                    const std::optional<std::string>& replaces);
  // Takes the order on from whichever state it is in, and returns the chain. After
  // FailedPrecondition the order is of no further use. It uses http-01 if `dns` is null or fails.
  absl::StatusOr<std::string> Complete(const std::string& order, const std::string& request,
                                       const DnsChallenge* dns);

  // The time in which the CA wants the certificate renewed. Unimplemented if it does not tell.
  absl::StatusOr<Window> RenewalWindow(const std::string& renewal_id);

  // The server has asked not to be called before this time.
  absl::Time retry_at() const { return retry_at_; }
  // Why LogIn could not change the contact of an existing account, which works without that.
  const absl::Status& contact_error() const { return contact_error_; }

 private:
  absl::StatusOr<Response> Send(const std::string& url, std::optional<std::string> body);
  // An empty payload only reads.
  absl::StatusOr<Response> Post(const std::string& url, const std::string& payload);
  absl::StatusOr<JsonValue> Read(const std::string& url);
  absl::Status ReadDirectory();
  std::string SignedBinding(const Binding& binding) const;
  absl::Status Authorize(const JsonValue& order, const DnsChallenge* dns);
  absl::Status StartChallenge(const JsonValue& authorization, const DnsChallenge* dns);
  absl::Status CauseOfFailure(const JsonValue& order);
  absl::StatusOr<std::string> Poll(const std::string& order, const std::string& request,
                                   const DnsChallenge* dns);

  const Server server_;
  const Key key_;
  const Fetcher fetch_;
  std::set<std::string>
      dns_values_;  // Those that this client or an earlier one may have published.
  JsonValue directory_;
  std::optional<std::string> account_;
  std::optional<std::string> nonce_;
  absl::Status contact_error_;
  absl::Time retry_at_ = absl::UnixEpoch();
};

}  // namespace keelson::web
