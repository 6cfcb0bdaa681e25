#include "server/tls/jwt.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/json_value.h"
#include "base/view.h"
#include "base/wipe.h"
#include "server/tls/pem.h"

namespace keelson::server {
namespace {

constexpr size_t kLongestToken = 64 << 10;

absl::Status Wrong(const char* option, const std::string& file, const absl::Status& why) {
  return absl::Status(why.code(),
                      absl::StrCat("--auth-token: ", option, "=", file, ": ", why.message()));
}

std::string Encoded(std::string_view bytes) {
  return absl::WebSafeBase64Escape(ToAbsl(bytes));  // without padding
}

std::optional<std::string> Decoded(std::string_view text) {
  const bool plain = std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
  });
  std::string bytes;
  if (!plain || !absl::WebSafeBase64Unescape(ToAbsl(text), &bytes)) return std::nullopt;
  return bytes;
}

std::optional<JsonValue> ObjectOf(std::string_view encoded) {
  const auto text = Decoded(encoded);
  if (!text) return std::nullopt;
  auto value = ParseJson(*text);
  if (!value.ok() || !value->is_object()) return std::nullopt;
  return *std::move(value);
}

// The number of a claim; `absent` if there is none. False for what is no number.
bool TakeNumber(const JsonValue& claims, const char* name, double absent, double* number) {
  *number = absent;
  const JsonValue* const value = claims.Find(name);
  if (value == nullptr) return true;
  return value->kind == JsonValue::Kind::kNumber && absl::SimpleAtod(value->text, number);
}

}  // namespace

absl::StatusOr<std::unique_ptr<JwtTokens>> JwtTokens::Make(const JwtSettings& settings,
                                                           const ReadFile& read) {
  const JwsAlgorithm* const algorithm = FindJwsAlgorithm(settings.method);
  if (algorithm == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat("--auth-token: sign-method=", settings.method,
                                                   " is not known; want one of ", JwsNames()));
  }
  std::unique_ptr<JwtTokens> tokens(new JwtTokens(*algorithm, settings.ttl_seconds));
  const bool by_secret = algorithm->kind == JwsAlgorithm::Kind::kHmac;
  const absl::Status status =
      by_secret ? tokens->LoadSecret(settings, read) : tokens->LoadKeys(settings, read);
  if (!status.ok()) return status;
  return tokens;
}

absl::Status JwtTokens::LoadSecret(const JwtSettings& settings, const ReadFile& read) {
  if (settings.private_file.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--auth-token: ", settings.method, " needs priv-key=FILE, a file with the common secret"));
  }
  auto secret = read(settings.private_file);
  if (!secret.ok()) return Wrong("priv-key", settings.private_file, secret.status());
  if (secret->empty()) {
    return Wrong("priv-key", settings.private_file,
                 absl::InvalidArgumentError("it is empty; `openssl rand -hex 32` makes a secret"));
  }
  private_key_ = HmacKeyOf(*secret);
  Wipe(&*secret);
  return absl::OkStatus();
}

absl::Status JwtTokens::LoadKeys(const JwtSettings& settings, const ReadFile& read) {
  const auto load = [&](const char* option, const std::string& file, auto parse, KeyPtr* key) {
    if (file.empty()) return absl::OkStatus();
    auto pem = read(file);
    if (!pem.ok()) return Wrong(option, file, pem.status());
    auto parsed = parse(*pem);
    Wipe(&*pem);
    if (!parsed.ok()) return Wrong(option, file, parsed.status());
    if (const auto fits = CheckJwsKey(algorithm_, **parsed); !fits.ok()) {
      return Wrong(option, file, fits);
    }
    *key = *std::move(parsed);
    return absl::OkStatus();
  };
  if (auto status = load("priv-key", settings.private_file, KeyOf, &private_key_); !status.ok()) {
    return status;
  }
  if (auto status = load("pub-key", settings.public_file, PublicKeyOf, &public_key_);
      !status.ok()) {
    return status;
  }
  if (private_key_ == nullptr && public_key_ == nullptr) {
    return absl::InvalidArgumentError(
        "--auth-token: jwt needs priv-key=FILE, or pub-key=FILE to only verify tokens");
  }
  const bool both = private_key_ != nullptr && public_key_ != nullptr;
  if (!both || EVP_PKEY_eq(private_key_.get(), public_key_.get()) == 1) return absl::OkStatus();
  return Wrong("pub-key", settings.public_file,
               absl::InvalidArgumentError("it is not the public part of priv-key"));
}

absl::StatusOr<std::string> JwtTokens::Sign(std::string_view user, uint64_t revision,
                                            int64_t now_seconds) const {
  // As etcd: the code for a text that has none.
  if (private_key_ == nullptr) {
    return absl::UnknownError("auth: token signing attempted with verify-only key");
  }
  const std::string header = JsonObject().Text("alg", algorithm_.name).Text("typ", "JWT").Done();
  const std::string claims = JsonObject()
                                 .Int("exp", now_seconds + ttl_seconds_)
                                 .Uint("revision", revision)
                                 .Text("username", user)
                                 .Done();
  const std::string text = absl::StrCat(Encoded(header), ".", Encoded(claims));
  return absl::StrCat(text, ".", Encoded(JwsSign(algorithm_, private_key_.get(), text)));
}

std::optional<JwtTokens::Claims> JwtTokens::Verify(std::string_view token, int64_t now_seconds) {
  if (const Known* const known = Find(token)) {
    if (static_cast<double>(now_seconds) >= known->ends) return std::nullopt;
    return known->claims;
  }
  const auto known = Read(token, now_seconds);
  if (!known) return std::nullopt;
  Remember(token, *known);
  return known->claims;
}

// The signature comes last: it costs most, and clients come with tokens that have ended.
std::optional<JwtTokens::Known> JwtTokens::Read(std::string_view token, int64_t now_seconds) const {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  if (token.size() > kLongestToken || first == last) return std::nullopt;
  const auto header = ObjectOf(token.substr(0, first));
  // "crit" lists what a reader has to understand, and there is nothing of it here (RFC 7515,
  // 4.1.11).
  if (!header || header->TextOf("alg") != algorithm_.name || header->Find("crit") != nullptr) {
    return std::nullopt;
  }
  const auto claims = ObjectOf(token.substr(first + 1, last - first - 1));
  if (!claims) return std::nullopt;
  const JsonValue* const user = claims->Find("username");
  const auto now = static_cast<double>(now_seconds);
  double revision = 0;
  double begins = 0;
  Known known;
  const bool good =
      user != nullptr && user->is_text() && TakeNumber(*claims, "revision", -1, &revision) &&
      revision >= 0 && revision < 1e18 && TakeNumber(*claims, "nbf", 0, &begins) && now >= begins &&
      TakeNumber(*claims, "exp", std::numeric_limits<double>::infinity(), &known.ends) &&
      now < known.ends;
  if (!good) return std::nullopt;
  const auto signature = Decoded(token.substr(last + 1));
  EVP_PKEY* const key = (public_key_ != nullptr ? public_key_ : private_key_).get();
  if (!signature || !JwsIsSigned(algorithm_, key, token.substr(0, last), *signature)) {
    return std::nullopt;
  }
  known.claims = {.user = user->text, .revision = static_cast<uint64_t>(revision)};
  return known;
}

const JwtTokens::Known* JwtTokens::Find(std::string_view token) {
  if (const auto found = recent_.find(ToAbsl(token)); found != recent_.end()) {
    return &found->second;
  }
  const auto found = older_.find(ToAbsl(token));
  if (found == older_.end()) return nullptr;
  Remember(token, Known(found->second));
  return &recent_.find(ToAbsl(token))->second;
}

void JwtTokens::Remember(std::string_view token, const Known& known) {
  constexpr size_t kEntryBytes = 128;
  const size_t bytes = token.size() + known.claims.user.size() + kEntryBytes;
  if (recent_bytes_ + bytes > kCacheBytes) {
    older_ = std::exchange(recent_, {});
    older_bytes_ = std::exchange(recent_bytes_, 0);
  }
  recent_bytes_ += bytes;
  recent_.emplace(std::string(token), known);
}

}  // namespace keelson::server
