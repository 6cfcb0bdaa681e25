#include "server/v2/logins.h"

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/hmac.h"
#include "base/view.h"
#include "server/access/auth_errors.h"
#include "server/access/passwords.h"
#include "server/node/node.h"

namespace keelson::server::v2 {

void Logins::Recognise(const HttpRequest& request,
                       const std::function<void(absl::StatusOr<Caller>)>& done) {
  constexpr absl::string_view kBasic = "Basic ";
  constexpr size_t kMaxVerified = 10'000;
  const absl::string_view header = ToAbsl(request.Find("authorization"));
  if (!node_.access().enabled() || !absl::StartsWithIgnoreCase(header, kBasic)) {
    CallContext context;
    context.certificate = request.certificate;
    return done(node_.callers().Recognise(context));
  }
  std::string credentials;
  const bool is_base64 = absl::Base64Unescape(header.substr(kBasic.size()), &credentials);
  const size_t colon = credentials.find(':');
  if (!is_base64 || colon == std::string::npos) return done(errors::AuthFailed());
  const Caller caller{.user = credentials.substr(0, colon), .revision = node_.access().revision()};
  const AccessTable::User* const user = node_.access().FindUser(caller.user);
  const std::string hash = user == nullptr || user->no_password ? "" : user->password;
  const std::string proof = HmacSha256(hash, credentials);
  if (verified_.contains(proof)) return done(caller);
  passwords_.Check(caller.user, std::string(request.peer), credentials.substr(colon + 1), hash,
                   [this, caller, proof, done](const absl::Status& status) {
                     if (!status.ok()) return done(status);
                     if (verified_.size() == kMaxVerified) verified_.clear();
                     verified_.insert(proof);
                     done(caller);
                   });
}

}  // namespace keelson::server::v2
