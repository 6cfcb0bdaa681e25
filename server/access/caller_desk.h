// Who calls: by a token, by its certificate, or nobody.
//
//   Authenticate --> a Login in the log --> OnLogin at every member --> Recognise(call) = its user
//                \-> or a signed token, which every member can read by itself
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "server/access/access_table.h"
#include "server/access/caller.h"
#include "server/seams/seams.h"

namespace keelson::server {

struct CallContext;

// Tokens that say themselves who has them (JWT). Loop thread only.
class SignedTokens {
 public:
  struct Claims {
    std::string user = {};
    uint64_t revision = 0;  // of users and roles when it was made
  };
  virtual ~SignedTokens() = default;
  // Any thread: it may take some milliseconds.
  virtual absl::StatusOr<std::string> Sign(const Claims& claims) = 0;
  // None for one that is not good, or no longer.
  virtual std::optional<Claims> Verify(std::string_view token) = 0;
};

// Loop thread only.
class CallerDesk {
 public:
  struct Options {
    // A token that nobody has used for so long ends.
    Duration token_ttl = std::chrono::seconds(300);
    // Who shows a certificate is the user that it names, unless a token says otherwise.
    bool by_common_name = false;
    // Certificates are of the cluster's own authority, which alone may say who is an admin.
    // Others may say so, too, and are not believed.
    bool by_identity = true;
    // In place of tokens through the log; may be null.
    std::shared_ptr<SignedTokens> signed_tokens = nullptr;
  };
  // What the desk asks of its member.
  struct Member {
    std::function<Instant()> now;
    std::function<const AccessTable&()> table;
    std::function<uint64_t()> applied;  // the index
  };

  explicit CallerDesk(Member member) : member_(std::move(member)) {}

  void Use(Options options) { options_ = std::move(options); }
  SignedTokens* signed_tokens() const { return options_.signed_tokens.get(); }

  // Nobody where authentication is off, or where the caller has shown nothing. Errors are the
  // wire's: the token is not good, or users have changed since it was signed.
  absl::StatusOr<Caller> Recognise(const CallContext& context);

  // Whether the caller has a token that may become good once this member has applied more.
  bool IsAhead(const CallContext& context) const;

  // From the apply step.
  struct Login {
    std::string user = {};
    std::string token = {};
    uint64_t revision = 0;  // of users and roles
  };
  void OnLogin(Login login);

  size_t tokens() const { return tokens_.size(); }

 private:
  struct Known {
    Login login;
    Instant used;
  };
  static constexpr size_t kMostTokens = 100000;

  absl::StatusOr<Caller> OfToken(std::string_view token);
  void Expire();

  const Member member_;
  Options options_;
  std::list<Known> by_use_;  // the one used last at the end
  absl::flat_hash_map<std::string, std::list<Known>::iterator> tokens_;
};

}  // namespace keelson::server
