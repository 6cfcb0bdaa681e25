#include "cluster/ingress/order.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/ingress/renewals.h"
#include "cluster/targets/recovery_file.h"
#include "cluster/web/acme.h"

namespace keelson::ingress {
namespace {

using model::Certificate;

constexpr model::Millis kProbePause = 30'000;
constexpr model::Millis kServerPause = 120'000;

absl::StatusOr<web::Key> OpenKey(const client::Kv& kv, const model::SealedValue& sealed) {
  std::string pem;
  KEELSON_TRY(targets::OpenValue(kv, sealed, &pem));
  return web::Key::Read(pem);
}

std::string PublicAddressesText(const Attempt& attempt) {
  std::string text;
  for (const auto& [address, private_address] : attempt.private_addresses) {
    absl::StrAppend(&text, text.empty() ? "; the hosts' public addresses are " : ", ", address);
  }
  return text;
}

// Many NATs do not let a host reach the public addresses of its own network.
auto FetchChallenge(const Attempt& attempt, const std::string& address, const std::string& token) {
  const auto fetch = [&](const std::string& from) {
    return web::Fetch(
        {.url = absl::StrCat("http://", attempt.name, "/.well-known/acme-challenge/", token),
         .address = from,
         .timeout = absl::Seconds(5)});
  };
  auto response = fetch(address);
  const auto host = attempt.private_addresses.find(address);
  if (!response.ok() && host != attempt.private_addresses.end()) response = fetch(host->second);
  return response;
}

// Asks as the CA will. The CA may choose any of the name's addresses.
absl::Status Probe(const Attempt& attempt) {
  const auto fault = [&attempt](const auto&... parts) {
    return absl::FailedPreconditionError(
        absl::StrCat(attempt.name, parts..., PublicAddressesText(attempt)));
  };
  const auto addresses = web::Resolve(attempt.name);
  if (!addresses.ok())
    return fault(" has no address in the DNS (", addresses.status().message(),
                 "); point it to the hosts");
  const std::string token = targets::NewPassword();
  bool reached = false;
  for (const std::string& address : *addresses) {
    if (!web::HasRouteTo(address))
      return fault(" points to ", address,
                   ", to which the hosts have no route; correct that DNS record");
    const auto response = FetchChallenge(attempt, address, token);
    if (!response.ok() && attempt.lost_addresses.contains(address)) continue;
    if (!response.ok())
      return fault(" points to ", address,
                   ", where port 80 does not respond; check the DNS record and the firewall");
    reached = response->body == absl::StrCat(token, ".", attempt.issuer.public_part);
    if (!reached)
      return fault(" points to ", address, ", where another server responds with ",
                   response->status, "; correct the DNS record");
  }
  return reached ? absl::OkStatus() : fault(" points only to lost hosts");
}

absl::Status BeginOrder(const client::Kv& kv, web::Acme& acme, Attempt& attempt) {
  Certificate& record = attempt.record;
  KEELSON_TRY(targets::SealValue(kv, web::Key::Generate().Pem(), &record.for_managers.emplace()));
  record.retry_at = attempt.now() + PauseAfterOrder(++record.orders);
  KEELSON_TRY(attempt.save(record));
  KEELSON_TRY_VALUE(order, acme.Order(attempt.name));
  record.order = order;
  record.retry_at = 0;  // A new leader continues at once.
  return attempt.save(record);
}

absl::StatusOr<std::string> RunOrder(const client::Kv& kv, web::Acme& acme, Attempt& attempt) {
  Certificate& record = attempt.record;
  record.retry_at = attempt.now() + kServerPause;
  KEELSON_TRY(acme.LogIn());
  if (!record.order) KEELSON_TRY(BeginOrder(kv, acme, attempt));
  KEELSON_TRY_VALUE(key, OpenKey(kv, record.for_managers.value_or(model::SealedValue())));
  const auto chain = acme.Complete(record.order.value_or(""), key.RequestFor(attempt.name));
  if (absl::IsFailedPrecondition(chain.status())) record.order.reset();
  record.retry_at = attempt.now() + (record.order ? kServerPause : PauseAfterOrder(record.orders));
  KEELSON_TRY(chain.status());
  return *chain + "\n" + key.Pem();
}

absl::StatusOr<std::string> Issue(const client::Kv& kv, Attempt& attempt) {
  Certificate& record = attempt.record;
  const model::IngressSetting& setting = attempt.setting;
  KEELSON_TRY_VALUE(key, OpenKey(kv, attempt.issuer.for_managers));
  if (record.source == Certificate::Source::kCluster) {
    return key.Issue(attempt.issuer.public_part, attempt.name, absl::FromUnixMillis(attempt.now()));
  }
  if (setting.probe && !record.order) KEELSON_TRY(Probe(attempt));
  const auto unless_empty = [](const std::string& text) {
    return text.empty() ? std::nullopt : std::optional(text);
  };
  web::Acme acme(
      {setting.acme_url, unless_empty(setting.acme_ca), unless_empty(setting.acme_email)}, key);
  auto pem = RunOrder(kv, acme, attempt);
  record.retry_at = std::max(record.retry_at, absl::ToUnixMillis(acme.retry_at()));
  return pem;
}

absl::Status IssueAndStore(const client::Kv& kv, Attempt& attempt) {
  KEELSON_TRY_VALUE(pem, Issue(kv, attempt));
  KEELSON_TRY_VALUE(bundle, web::ReadBundle(pem));
  Certificate next{.source = attempt.record.source,
                   .issuer = bundle.issuer,
                   .acme_url = attempt.setting.acme_url,
                   .begins = absl::ToUnixMillis(bundle.begins),
                   .expires = absl::ToUnixMillis(bundle.expires),
                   .order_server = attempt.setting.acme_url};
  // With a clock that is far ahead, every new certificate would be due at once.
  if (attempt.now() >= next.renews())
    next.retry_at = attempt.now() + (next.expires - next.begins) / 10;
  KEELSON_TRY(targets::SealValue(kv, bundle.pem, &next.for_hosts.emplace()));
  return attempt.save(next);
}

}  // namespace

absl::Status Obtain(const client::Kv& kv, Attempt attempt) {
  Certificate& record = attempt.record;
  record.source = model::IsPrivateName(attempt.name) ? Certificate::Source::kCluster
                                                     : Certificate::Source::kAcme;
  if (std::exchange(record.order_server, attempt.setting.acme_url) != attempt.setting.acme_url) {
    record.order.reset();
    record.orders = record.retry_at = 0;
  }
  absl::Status status = IssueAndStore(kv, attempt);
  return status.ok() ? status : RecordFailure(std::move(attempt), status);
}

absl::Status RecordFailure(Attempt attempt, const absl::Status& status) {
  Certificate& record = attempt.record;
  record.order_server = attempt.setting.acme_url;
  record.error = std::string(status.message());
  record.retry_at = std::max(record.retry_at, attempt.now() + kProbePause);
  attempt.save(record).IgnoreError();
  return status;
}

absl::StatusOr<model::Issuer> NewIssuer(const client::Kv& kv, const std::string& name,
                                        model::Millis now) {
  const web::Key key = web::Key::Generate();
  const std::vector<std::string> domains(std::begin(model::kPrivateDomains),
                                         std::end(model::kPrivateDomains));
  model::Issuer issuer{name == model::Issuer::kAcme
                           ? key.Thumbprint()
                           : key.MakeAuthority(domains, absl::FromUnixMillis(now))};
  KEELSON_TRY(targets::SealValue(kv, key.Pem(), &issuer.for_managers));
  return issuer;
}

}  // namespace keelson::ingress
