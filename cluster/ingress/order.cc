#include "cluster/ingress/order.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/drivers/dns/lookup.h"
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

absl::Status Probe(const Attempt& attempt) {
  return ProbeName({attempt.name, targets::NewPassword(), attempt.issuer.public_part},
                   attempt.hosts);
}

web::Acme::Server ServerOf(const model::IngressSetting& setting) {
  const auto unless_empty = [](const std::string& text) {
    return text.empty() ? std::nullopt : std::optional(text);
  };
  return {setting.acme_url, unless_empty(setting.acme_ca), unless_empty(setting.acme_email)};
}

// Absent unless the present certificate is from the attempt's server.
std::optional<std::string> RenewalIdOf(const client::Kv& kv, const Attempt& attempt) {
  const Certificate& record = attempt.record;
  std::string pem;
  if (!record.for_hosts || record.acme_url != attempt.setting.acme_url ||
      !targets::OpenValue(kv, *record.for_hosts, &pem).ok())
    return std::nullopt;
  return web::ReadBundle(pem).value_or(web::Bundle()).renewal_id;
}

// The name of the challenge's TXT record, if the cluster can change it. An alias may delegate the
// record to another zone. One that leads elsewhere may stem from a wildcard, which the record
// hides.
std::optional<std::string> ChallengeRecordOf(const Attempt& attempt) {
  if (attempt.zones.empty()) return std::nullopt;
  const std::string own = absl::StrCat("_acme-challenge.", absl::StripPrefix(attempt.name, "*."));
  for (const std::string& name : {dns::FollowAliases(own), own}) {
    const bool is_plain =
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos;
    if (is_plain && attempt.zones.Has(name)) return name;
  }
  return std::nullopt;
}

// Returns the name of the TXT record for dns-01, or nothing for http-01.
absl::StatusOr<std::optional<std::string>> ChooseChallenge(const Attempt& attempt) {
  const Certificate& record = attempt.record;
  std::optional<std::string> text_record = ChallengeRecordOf(attempt);
  if (attempt.name.starts_with("*.")) {
    if (text_record) return text_record;
    return absl::FailedPreconditionError(
        "a wildcard needs a DNS challenge; add its zone with `kvctl dns add`, or a certificate "
        "with `kvctl cert add`");
  }
  // The CA may not see the zone, such as an internal one, so every second order tries HTTP.
  const bool is_second = (record.orders + (record.order ? 0 : 1)) % 2 == 0;
  if (text_record && !is_second) return text_record;
  // The probe can be wrong, so it has no say in a renewal.
  if (attempt.setting.probe && !attempt.is_served && (text_record || !record.order)) {
    const absl::Status probed = Probe(attempt);
    if (!probed.ok() && text_record) return text_record;
    KEELSON_TRY(probed);
  }
  return std::optional<std::string>();
}

// `failure` gets the provider's error.
web::Acme::DnsChallenge DnsChallengeAt(const std::string& name, const client::Kv& kv,
                                       const Zones& zones, absl::Status* failure) {
  const auto publish = [name, &kv, &zones, failure](const std::string& text) {
    const auto zone = zones.Open(kv, name);
    *failure = zone.ok() ? (*zone)->AddText(name, text) : zone.status();
    if (failure->ok()) dns::AwaitText(name, text, absl::Minutes(2));
    return *failure;
  };
  // A value that stays behind does no harm.
  const auto withdraw = [name, &kv, &zones](const std::string& text) {
    if (const auto zone = zones.Open(kv, name); zone.ok())
      (*zone)->RemoveText(name, text).IgnoreError();
  };
  return {publish, withdraw};
}

absl::Status BeginOrder(const client::Kv& kv, web::Acme& acme, Attempt& attempt) {
  Certificate& record = attempt.record;
  KEELSON_TRY(targets::SealValue(kv, web::Key::Generate().Pem(), &record.for_managers.emplace()));
  // The cause that has prevented the first order is gone.
  if (record.orders == 0 && !record.for_hosts) record.error.reset();
  record.retry_at = attempt.now() + PauseAfterOrder(++record.orders);
  KEELSON_TRY(attempt.save(record));
  KEELSON_TRY_VALUE(order, acme.Order(attempt.name, RenewalIdOf(kv, attempt)));
  record.order = order;
  record.order_since = attempt.now();
  record.retry_at = 0;  // A new leader continues at once.
  return attempt.save(record);
}

absl::StatusOr<std::string> RunOrder(const client::Kv& kv, web::Acme& acme,
                                     const web::Acme::DnsChallenge* dns, Attempt& attempt) {
  Certificate& record = attempt.record;
  record.retry_at = attempt.now() + kServerPause;
  KEELSON_TRY(acme.LogIn());
  if (!acme.contact_error().ok() && attempt.on_refused_contact)
    attempt.on_refused_contact(acme.contact_error());
  if (!record.order) KEELSON_TRY(BeginOrder(kv, acme, attempt));
  KEELSON_TRY_VALUE(key, OpenKey(kv, record.for_managers.value_or(model::SealedValue())));
  const auto chain = acme.Complete(record.order.value_or(""), key.RequestFor(attempt.name), dns);
  if (absl::IsFailedPrecondition(chain.status()) ||
      (!chain.ok() && HasStuckOrder(record, attempt.now())))
    record.order.reset();
  record.retry_at = attempt.now() + (record.order ? kServerPause : PauseAfterOrder(record.orders));
  KEELSON_TRY(chain.status());
  return *chain + "\n" + key.Pem();
}

absl::StatusOr<std::string> Issue(const client::Kv& kv, Attempt& attempt) {
  Certificate& record = attempt.record;
  KEELSON_TRY_VALUE(key, OpenKey(kv, attempt.issuer.for_managers));
  if (record.source == Certificate::Source::kCluster) {
    return key.Issue(attempt.issuer.public_part, attempt.name, absl::FromUnixMillis(attempt.now()));
  }
  KEELSON_TRY_VALUE(text_record, ChooseChallenge(attempt));
  absl::Status hint;
  const auto by_dns = DnsChallengeAt(text_record.value_or(""), kv, attempt.zones, &hint);
  web::Acme::Server server = ServerOf(attempt.setting);
  if (attempt.binding) {
    KEELSON_TRY_VALUE(mac_key, OpenSecret(kv, attempt.binding));
    absl::WebSafeBase64Unescape(mac_key, &server.binding.emplace().key);
    server.binding->key_id = attempt.binding->public_part;
  }

  web::Acme acme(std::move(server), key);
  auto pem = RunOrder(kv, acme, text_record ? &by_dns : nullptr, attempt);
  record.retry_at = std::max(record.retry_at, absl::ToUnixMillis(acme.retry_at()));
  if (!absl::IsFailedPrecondition(pem.status())) return pem;
  if (!text_record && attempt.is_served && attempt.setting.probe) hint = Probe(attempt);
  if (hint.ok()) return pem;
  return absl::FailedPreconditionError(absl::StrCat(pem.status().message(), "; ", hint.message()));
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
  if (record.order && !record.order_since) record.order_since = attempt.now();
  absl::Status status = IssueAndStore(kv, attempt);
  return status.ok() ? status : RecordFailure(std::move(attempt), status);
}

model::Millis FollowAdvice(const client::Kv& kv, Attempt attempt) {
  constexpr model::Millis kMinute = 60'000;
  const model::Millis now = attempt.now();
  const std::optional<std::string> id = RenewalIdOf(kv, attempt);
  if (!id) return now + 60 * kMinute;
  // The request is not signed, so it needs no account.
  web::Acme acme(ServerOf(attempt.setting), web::Key::Generate());
  const auto window = acme.RenewalWindow(*id);
  if (window.ok()) {
    const model::Millis advised =
        TimeInWindow(absl::ToUnixMillis(window->start), absl::ToUnixMillis(window->end), *id);
    if (std::exchange(attempt.record.advised, advised) != advised &&
        !attempt.save(attempt.record).ok())
      return now + kMinute;
  }
  const model::Millis asked = absl::ToUnixMillis(acme.retry_at());
  if (asked > now) return std::clamp(asked, now + kMinute, now + 720 * kMinute);
  return now + (absl::IsUnavailable(window.status()) ? 60 : 360) * kMinute;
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
