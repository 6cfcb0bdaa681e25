#include "cluster/model/ingress_records.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<ProxySetting>& field) {
  field("trusted_proxies", &ProxySetting::trusted_proxies);
  field("client_header", &ProxySetting::client_header);
  field("proxy_protocol", &ProxySetting::proxy_protocol);
  field("access_log", &ProxySetting::access_log);
}

std::optional<std::string> FaultOf(const ProxySetting& setting) {
  for (const std::string& range : setting.trusted_proxies) {
    if (!IsAddressRange(range))
      return absl::StrCat("'", range, "' is not an address, or a range such as 10.0.0.0/24");
  }
  const std::string& header = setting.client_header;
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || c == '-'; };
  if (header.empty() || header.size() > 64 || !absl::ascii_isalpha(header[0]) ||
      !std::ranges::all_of(header, is_plain))
    return absl::StrCat("'", header, "' is not the name of a header, such as X-Forwarded-For");
  for (const char* const other : {"forwarded", "host", "x-forwarded-proto"}) {
    if (absl::EqualsIgnoreCase(header, other))
      return absl::StrCat("the header ", header, " does not list addresses; use X-Forwarded-For");
  }
  return std::nullopt;
}

void Describe(Fields<IngressSetting>& field) {
  field("labels", &IngressSetting::labels, kAlways);
  field("acme_url", &IngressSetting::acme_url, kAlways);
  field("acme_email", &IngressSetting::acme_email);
  field("acme_ca", &IngressSetting::acme_ca);
  field("probe", &IngressSetting::probe, kAlways);
  field("former_cas", &IngressSetting::former_cas);
  field.Inline(&IngressSetting::proxy);
}

void Describe(Fields<Route>& field) {
  field("app", &Route::app, kRequired);
  field("service", &Route::service, kRequired);
  field("spec", &Route::spec, kRequired);
  field("users_digest", &Route::users_digest);
  field("for_hosts", &Route::for_hosts);
}

std::span<const std::string_view> NamesOf(Certificate::Source) {
  static constexpr std::string_view kNames[] = {"acme", "cluster", "user"};
  return kNames;
}

void Describe(Fields<Certificate>& field) {
  field("source", &Certificate::source, kRequired);
  field("for_hosts", &Certificate::for_hosts);
  field("issuer", &Certificate::issuer);
  field("acme_url", &Certificate::acme_url);
  field("begins", &Certificate::begins);
  field("expires", &Certificate::expires);
  field("renew", &Certificate::renew);
  field("advised", &Certificate::advised);
  field("error", &Certificate::error);
  field("orders", &Certificate::orders);
  field("retry_at", &Certificate::retry_at);
  field("order_server", &Certificate::order_server);
  field("order", &Certificate::order);
  field("for_managers", &Certificate::for_managers);
  field("order_since", &Certificate::order_since);
}

// The CA may delay the renewal only a little, because the last quarter causes an alert.
Millis Certificate::renews() const {
  const Millis lifetime = expires - begins;
  return advised ? std::min(*advised, expires - lifetime * 2 / 7) : expires - lifetime / 3;
}

void Describe(Fields<Issuer>& field) {
  field("public", &Issuer::public_part, kRequired);
  field("for_managers", &Issuer::for_managers, kRequired);
}

std::span<const std::string_view> NamesOf(Canary::State) {
  static constexpr std::string_view kNames[] = {"running", "passed", "failed"};
  return kNames;
}

void Describe(Fields<Canary>& field) {
  field("app", &Canary::app, kRequired);
  field("release", &Canary::release);
  field("attempt", &Canary::attempt);
  field("started", &Canary::started);
  field("state", &Canary::state, kRequired);
  field("message", &Canary::message);
}

void Describe(Fields<CanaryCounts>& field) {
  field("started", &CanaryCounts::started);
  field("new_requests", &CanaryCounts::new_requests);
  field("new_errors", &CanaryCounts::new_errors);
  field("old_requests", &CanaryCounts::old_requests);
  field("old_errors", &CanaryCounts::old_errors);
  field("new_unanswered", &CanaryCounts::new_unanswered);
  field("old_unanswered", &CanaryCounts::old_unanswered);
}

void Describe(Fields<IngressReport>& field) {
  field("revision", &IngressReport::revision);
  field("error", &IngressReport::error);
  field("canaries", &IngressReport::canaries);
  field("refused", &IngressReport::refused);
  field("error_since", &IngressReport::error_since);
  field("outdated", &IngressReport::outdated);
  field("outdated_since", &IngressReport::outdated_since);
  field("probed", &IngressReport::probed);
}

}  // namespace keelson::model
