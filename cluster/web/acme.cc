#include "cluster/web/acme.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "base/hmac.h"
#include "base/json.h"
#include "base/sha256.h"
#include "base/try.h"

namespace keelson::web {
namespace {

constexpr size_t kMaxDetail = 400;

absl::Status ErrorOf(const Response& response) {
  if (response.status < 300) return absl::OkStatus();
  const std::string detail = ParseJson(response.body).value_or(JsonValue()).TextOf("detail");
  const bool passes = response.status == 429 || response.status >= 500;
  return {passes ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
          absl::StrCat("the ACME server responds with ", response.status, " ",
                       detail.substr(0, kMaxDetail))};
}

// Retry-After has seconds or a date (RFC 9110, 10.2.3).
absl::Time RetryTime(const std::string& text) {
  if (uint32_t seconds = 0; absl::SimpleAtoi(text, &seconds))
    return absl::Now() + absl::Seconds(seconds);
  absl::Time time;
  return absl::ParseTime("%a, %d %b %Y %H:%M:%S GMT", text, &time, nullptr) ? time
                                                                            : absl::UnixEpoch();
}

std::string JwsOf(const std::string& header, const std::string& payload,
                  const std::function<std::string(const std::string&)>& sign) {
  const std::string head = absl::WebSafeBase64Escape(header);
  const std::string body = absl::WebSafeBase64Escape(payload);
  return JsonObject()
      .Text("protected", head)
      .Text("payload", body)
      .Text("signature", absl::WebSafeBase64Escape(sign(absl::StrCat(head, ".", body))))
      .Done();
}

const JsonValue* FindChallenge(const JsonValue& authorization, const char* type) {
  for (const JsonValue& challenge : authorization.ItemsOf("challenges")) {
    if (challenge.TextOf("type") == type) return &challenge;
  }
  return nullptr;
}

// RFC 8555, 8.4.
std::string DnsValueOf(const JsonValue& challenge, const Key& account) {
  Sha256 digest;
  digest.Add(absl::StrCat(challenge.TextOf("token"), ".", account.Thumbprint()));
  return absl::WebSafeBase64Escape(digest.Finish());
}

}  // namespace

absl::StatusOr<Response> Acme::Send(const std::string& url, std::optional<std::string> body) {
  const bool has_body = body.has_value();
  auto response = fetch_({url, std::move(body), "application/jose+json", server_.ca});
  if (!response.ok()) {
    return absl::UnavailableError(
        absl::StrCat("cannot reach ", server_.directory, ": ", response.status().message()));
  }
  if (response->headers.contains("replay-nonce")) nonce_ = response->headers["replay-nonce"];
  // Some servers ask for a day while they process an order, which they complete in seconds.
  const bool is_poll = has_body && response->status < 300;
  retry_at_ = std::min(RetryTime(response->headers["retry-after"]),
                       absl::Now() + (is_poll ? absl::Seconds(10) : absl::Hours(7 * 24)));
  return response;
}

absl::StatusOr<Response> Acme::Post(const std::string& url, const std::string& payload) {
  constexpr int kMaxNonces = 20;
  for (int attempt = 0; attempt < kMaxNonces; ++attempt) {
    if (!nonce_) KEELSON_TRY(Send(directory_.TextOf("newNonce"), std::nullopt).status());
    JsonObject header;
    header.Text("alg", "ES256")
        .Text("url", url)
        .Text("nonce", std::exchange(nonce_, std::nullopt).value_or(""));
    account_ ? header.Text("kid", *account_) : header.Raw("jwk", key_.Jwk());
    const auto sign = [this](const std::string& text) { return key_.Sign(text); };
    KEELSON_TRY_VALUE(response, Send(url, JwsOf(header.Done(), payload, sign)));
    if (response.status == 400 && absl::StrContains(response.body, "acme:error:badNonce")) continue;
    KEELSON_TRY(ErrorOf(response));
    return response;
  }
  return absl::UnavailableError("the ACME server refuses its own nonces");
}

absl::StatusOr<JsonValue> Acme::Read(const std::string& url) {
  KEELSON_TRY_VALUE(response, Post(url, ""));
  return ParseJson(response.body);
}

absl::Status Acme::ReadDirectory() {
  KEELSON_TRY_VALUE(listing, Send(server_.directory, std::nullopt));
  KEELSON_TRY(ErrorOf(listing));
  directory_ = ParseJson(listing.body).value_or(JsonValue());
  if (directory_.Find("newAccount") != nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(server_.directory +
                                       " is not the directory of an ACME server");
}

std::string Acme::SignedBinding(const Binding& binding) const {
  const std::string header = JsonObject()
                                 .Text("alg", "HS256")
                                 .Text("kid", binding.key_id)
                                 .Text("url", directory_.TextOf("newAccount"))
                                 .Done();
  return JwsOf(header, key_.Jwk(),
               [&binding](const std::string& text) { return HmacSha256(binding.key, text); });
}

absl::Status Acme::LogIn() {
  KEELSON_TRY(ReadDirectory());
  JsonObject account;
  if (server_.email) account.Raw("contact", ToJson(JsonValue::Texts({"mailto:" + *server_.email})));
  const std::string update = account.Done();
  account.Bool("termsOfServiceAgreed", true);
  if (server_.binding) account.Raw("externalAccountBinding", SignedBinding(*server_.binding));
  auto response = Post(directory_.TextOf("newAccount"), account.Done());
  const JsonValue* const meta = directory_.Find("meta");
  if (absl::IsFailedPrecondition(response.status()) && meta != nullptr &&
      meta->BoolOf("externalAccountRequired")) {
    return absl::FailedPreconditionError(absl::StrCat(
        response.status().message(), "; give the key of your account to `kvctl cert bind`"));
  }
  KEELSON_TRY(response.status());
  account_ = response->headers["location"];
  // The server ignores the contact if the account exists (RFC 8555, 7.3.1).
  if (response->status != 200 || !server_.email ||
      absl::StrContains(response->body, *server_.email))
    return absl::OkStatus();
  // The account works with its former contact, so a refusal must not stop the renewals.
  contact_error_ = Post(*account_, update).status();
  return absl::OkStatus();
}

absl::StatusOr<std::string> Acme::Order(const std::string& name,
                                        const std::optional<std::string>& replaces) {
  const std::string url = directory_.TextOf("newOrder");
  JsonObject order;
  order.Raw("identifiers", "[" + JsonObject().Text("type", "dns").Text("value", name).Done() + "]");
  const std::string plain = order.Done();
  if (replaces && directory_.Find("renewalInfo") != nullptr) order.Text("replaces", *replaces);
  auto response = Post(url, order.Done());
  // An order that was given up may still count as the replacement.
  if (absl::IsFailedPrecondition(response.status()) && order.Done() != plain)
    response = Post(url, plain);
  KEELSON_TRY(response.status());
  return response->headers["location"];
}

absl::Status Acme::StartChallenge(const JsonValue& authorization, const DnsChallenge* dns) {
  const JsonValue* challenge = FindChallenge(authorization, "http-01");
  if (const JsonValue* const by_dns = FindChallenge(authorization, "dns-01");
      dns != nullptr && by_dns != nullptr) {
    const absl::Status published = dns->publish(DnsValueOf(*by_dns, key_));
    if (published.ok()) challenge = by_dns;
    // The order stays of use, whatever the provider's error is.
    if (challenge == nullptr) return absl::UnavailableError(published.message());
  }
  if (challenge == nullptr)
    return absl::FailedPreconditionError(
        "the ACME server offers no challenge that the cluster can answer");
  if (challenge->TextOf("status") != "pending") return absl::OkStatus();
  // A server refuses this if an earlier request has just led to a result. The order shows that.
  const absl::Status asked = Post(challenge->TextOf("url"), "{}").status();
  return absl::IsFailedPrecondition(asked) ? absl::OkStatus() : asked;
}

absl::Status Acme::Authorize(const JsonValue& order, const DnsChallenge* dns) {
  for (const std::string& url : order.TextsOf("authorizations")) {
    KEELSON_TRY_VALUE(authorization, Read(url));
    if (const JsonValue* const by_dns = FindChallenge(authorization, "dns-01"))
      dns_values_.insert(DnsValueOf(*by_dns, key_));
    if (authorization.TextOf("status") == "pending")
      KEELSON_TRY(StartChallenge(authorization, dns));
  }
  return absl::OkStatus();
}

// A challenge has the better text, but only the order has the cause of a failed finalization.
absl::Status Acme::CauseOfFailure(const JsonValue& order) {
  for (const std::string& url : order.TextsOf("authorizations")) {
    const JsonValue authorization = Read(url).value_or(JsonValue());
    for (const JsonValue& challenge : authorization.ItemsOf("challenges")) {
      const JsonValue* const error = challenge.Find("error");
      if (error == nullptr || challenge.TextOf("status") != "invalid") continue;
      return absl::FailedPreconditionError("the CA could not validate the name: " +
                                           error->TextOf("detail").substr(0, kMaxDetail));
    }
  }
  const JsonValue* const error = order.Find("error");
  return absl::FailedPreconditionError(
      absl::StrCat("the ACME server has closed the order",
                   error != nullptr ? ": " + error->TextOf("detail").substr(0, kMaxDetail) : ""));
}

absl::StatusOr<std::string> Acme::Poll(const std::string& order, const std::string& request,
                                       const DnsChallenge* dns) {
  KEELSON_TRY_VALUE(first, Read(order));
  if (first.TextOf("status") == "pending" || dns != nullptr) KEELSON_TRY(Authorize(first, dns));
  const absl::Time deadline = absl::Now() + absl::Minutes(2);
  for (absl::Duration pause = absl::Milliseconds(250); std::max(absl::Now(), retry_at_) < deadline;
       pause = std::min(2 * pause, absl::Seconds(4))) {
    absl::SleepFor(std::max(pause, retry_at_ - absl::Now()));
    KEELSON_TRY_VALUE(state, Read(order));
    const std::string status = state.TextOf("status");
    if (status == "valid") {
      KEELSON_TRY_VALUE(chain, Post(state.TextOf("certificate"), ""));
      return chain.body;
    }
    if (status == "invalid") return CauseOfFailure(state);
    if (status != "ready") continue;
    KEELSON_TRY(Post(state.TextOf("finalize"),
                     JsonObject().Text("csr", absl::WebSafeBase64Escape(request)).Done())
                    .status());
  }
  return absl::UnavailableError("the ACME server has not completed the order yet");
}

absl::StatusOr<std::string> Acme::Complete(const std::string& order, const std::string& request,
                                           const DnsChallenge* dns) {
  auto chain = Poll(order, request, dns);
  // The CA may still look for the record of an open order.
  if (!chain.ok() && !absl::IsFailedPrecondition(chain.status())) return chain;
  for (const std::string& value : std::exchange(dns_values_, {})) {
    if (dns != nullptr) dns->withdraw(value);
  }
  return chain;
}

absl::StatusOr<Acme::Window> Acme::RenewalWindow(const std::string& renewal_id) {
  KEELSON_TRY(ReadDirectory());
  const std::string base = directory_.TextOf("renewalInfo");
  if (base.empty()) return absl::UnimplementedError("the ACME server has no renewal information");
  KEELSON_TRY_VALUE(
      response, Send(absl::StrCat(absl::StripSuffix(base, "/"), "/", renewal_id), std::nullopt));
  KEELSON_TRY(ErrorOf(response));
  const JsonValue info = ParseJson(response.body).value_or(JsonValue());
  const JsonValue* const suggested = info.Find("suggestedWindow");
  Window window;
  if (suggested != nullptr &&
      absl::ParseTime(absl::RFC3339_full, suggested->TextOf("start"), &window.start, nullptr) &&
      absl::ParseTime(absl::RFC3339_full, suggested->TextOf("end"), &window.end, nullptr) &&
      window.start < window.end)
    return window;
  return absl::UnavailableError("the ACME server suggests no valid time of renewal");
}

}  // namespace keelson::web
