// Tokens that name their user themselves: JSON Web Tokens (RFC 7519), as etcd makes and takes them
// with --auth-token=jwt,...
//
//   base64url({"alg":"RS256","typ":"JWT"}) . base64url({"exp":..,"revision":..,"username":".."})
//     . base64url(signature of what stands before)
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "base/ssl_handles.h"
#include "server/tls/jws.h"

namespace keelson::server {

struct JwtSettings {
  std::string method = {};        // RS256 and so on (jws.cc)
  std::string public_file = {};   // PEM; "": none
  std::string private_file = {};  // PEM, or the secret of HS256, HS384 and HS512; "": none
  int64_t ttl_seconds = 300;
};

// Loop thread only, but for Sign.
class JwtTokens {
 public:
  struct Claims {
    std::string user;
    uint64_t revision = 0;  // of users and roles when the token was made
  };
  using ReadFile = std::function<absl::StatusOr<std::string>(const std::string& path)>;

  // Reads the keys. Errors begin with --auth-token and name the option and its file. Without a
  // private key the tokens of others are taken, and none are made.
  static absl::StatusOr<std::unique_ptr<JwtTokens>> Make(const JwtSettings& settings,
                                                         const ReadFile& read);

  // Makes a token. Any thread. On a busy machine it took 0.1 ms with ES256 and EdDSA, 1.6 ms with
  // an RSA key of 2048 bits, 10 ms with one of 4096: that is no work for the loop. Unknown, with
  // etcd's text, without a private key.
  absl::StatusOr<std::string> Sign(std::string_view user, uint64_t revision,
                                   int64_t now_seconds) const;

  // Who has the token; none if it is not good, or no longer. May run on the loop: a token seen
  // before costs a look into a map, a new one 0.05 ms (RSA) to 0.3 ms, but up to 2.5 ms with ES384
  // and ES512.
  std::optional<Claims> Verify(std::string_view token, int64_t now_seconds);

  // Tokens that are known to be good take at most twice this much memory.
  static constexpr size_t kCacheBytes = 4 << 20;
  size_t cached_bytes() const { return recent_bytes_ + older_bytes_; }

 private:
  struct Known {
    Claims claims;
    double ends;  // seconds since 1970
  };
  using Cache = absl::flat_hash_map<std::string, Known>;

  JwtTokens(const JwsAlgorithm& algorithm, int64_t ttl_seconds)
      : algorithm_(algorithm), ttl_seconds_(ttl_seconds) {}
  absl::Status LoadSecret(const JwtSettings& settings, const ReadFile& read);
  absl::Status LoadKeys(const JwtSettings& settings, const ReadFile& read);

  // What a token says whose signature is good.
  std::optional<Known> Read(std::string_view token, int64_t now_seconds) const;
  // Null for a token that is not in the cache.
  const Known* Find(std::string_view token);
  void Remember(std::string_view token, const Known& known);

  const JwsAlgorithm& algorithm_;
  const int64_t ttl_seconds_;
  KeyPtr private_key_;  // null: only verifies
  KeyPtr public_key_;   // null: the private one verifies, too

  // `recent_` takes the place of `older_` when it is full.
  Cache recent_;
  Cache older_;
  size_t recent_bytes_ = 0;
  size_t older_bytes_ = 0;
};

}  // namespace keelson::server
