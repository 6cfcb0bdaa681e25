#include "cluster/web/acme.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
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

}  // namespace

absl::StatusOr<Response> Acme::Send(const std::string& url, std::optional<std::string> body) {
  auto response = Fetch({url, std::move(body), "application/jose+json", server_.ca});
  if (!response.ok()) {
    return absl::UnavailableError(
        absl::StrCat("cannot reach ", server_.directory, ": ", response.status().message()));
  }
  if (response->headers.contains("replay-nonce")) nonce_ = response->headers["replay-nonce"];
  retry_at_ =
      std::min(RetryTime(response->headers["retry-after"]), absl::Now() + absl::Hours(7 * 24));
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
    const std::string head = absl::WebSafeBase64Escape(header.Done());
    const std::string body = absl::WebSafeBase64Escape(payload);
    const std::string signature =
        absl::WebSafeBase64Escape(key_.Sign(absl::StrCat(head, ".", body)));
    KEELSON_TRY_VALUE(response, Send(url, JsonObject()
                                              .Text("protected", head)
                                              .Text("payload", body)
                                              .Text("signature", signature)
                                              .Done()));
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

absl::Status Acme::LogIn() {
  KEELSON_TRY_VALUE(listing, Send(server_.directory, std::nullopt));
  KEELSON_TRY(ErrorOf(listing));
  directory_ = ParseJson(listing.body).value_or(JsonValue());
  if (directory_.Find("newAccount") == nullptr) {
    return absl::FailedPreconditionError(server_.directory +
                                         " is not the directory of an ACME server");
  }
  JsonValue account = JsonValue::Object();
  if (server_.email) account.Set("contact", JsonValue::Texts({"mailto:" + *server_.email}));
  const std::string update = ToJson(account);
  account.Set("termsOfServiceAgreed", JsonValue::Bool(true));
  KEELSON_TRY_VALUE(response, Post(directory_.TextOf("newAccount"), ToJson(account)));
  account_ = response.headers["location"];
  // The server ignores the contact if the account exists (RFC 8555, 7.3.1).
  if (response.status != 200 || !server_.email || absl::StrContains(response.body, *server_.email))
    return absl::OkStatus();
  return Post(*account_, update).status();
}

absl::StatusOr<std::string> Acme::Order(const std::string& name) {
  const std::string identifier = JsonObject().Text("type", "dns").Text("value", name).Done();
  KEELSON_TRY_VALUE(response,
                    Post(directory_.TextOf("newOrder"), R"({"identifiers":[)" + identifier + "]}"));
  return response.headers["location"];
}

absl::Status Acme::Authorize(const JsonValue& order) {
  for (const std::string& url : order.TextsOf("authorizations")) {
    KEELSON_TRY_VALUE(authorization, Read(url));
    if (authorization.TextOf("status") == "valid") continue;
    const auto& all = authorization.ItemsOf("challenges");
    const auto challenge = std::ranges::find_if(
        all, [](const JsonValue& one) { return one.TextOf("type") == "http-01"; });
    if (challenge == all.end())
      return absl::FailedPreconditionError("the ACME server offers no challenge over HTTP");
    if (const JsonValue* const error = challenge->Find("error");
        error != nullptr && challenge->TextOf("status") == "invalid") {
      return absl::FailedPreconditionError("the CA could not validate the name: " +
                                           error->TextOf("detail").substr(0, kMaxDetail));
    }
    if (challenge->TextOf("status") != "pending") continue;
    // A server refuses this if an earlier request has just led to a result. The order shows that.
    const absl::Status asked = Post(challenge->TextOf("url"), "{}").status();
    if (!absl::IsFailedPrecondition(asked)) KEELSON_TRY(asked);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Acme::Complete(const std::string& order, const std::string& request) {
  const absl::Time deadline = absl::Now() + absl::Minutes(2);
  bool authorized = false;
  for (absl::Duration pause = absl::Milliseconds(250); std::max(absl::Now(), retry_at_) < deadline;
       pause = std::min(2 * pause, absl::Seconds(4))) {
    absl::SleepFor(std::max(pause, retry_at_ - absl::Now()));
    KEELSON_TRY_VALUE(state, Read(order));
    const std::string status = state.TextOf("status");
    if (status == "valid") {
      KEELSON_TRY_VALUE(chain, Post(state.TextOf("certificate"), ""));
      return chain.body;
    }
    if (status == "invalid" || (status == "pending" && !std::exchange(authorized, true)))
      KEELSON_TRY(Authorize(state));
    if (status == "invalid")
      return absl::FailedPreconditionError("the ACME server has closed the order");
    if (status != "ready") continue;
    KEELSON_TRY(Post(state.TextOf("finalize"),
                     JsonObject().Text("csr", absl::WebSafeBase64Escape(request)).Done())
                    .status());
  }
  return absl::UnavailableError("the ACME server has not completed the order yet");
}

}  // namespace keelson::web
