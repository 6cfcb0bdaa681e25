#include "server/v2/endpoints.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/apply/errors.h"
#include "server/v2/members_handler.h"
#include "server/v2/responses.h"
#include "server/v2store/errors.h"

namespace keelson::server::v2 {
namespace {

constexpr std::string_view kMembersPath = "/v2/members";

bool IsAtOrBelow(std::string_view path, std::string_view root) {
  return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

HttpResponse PageError(const Node& node, const absl::Status& status) {
  const v1::V2Error error = ErrorOfStatus(status);
  return MessageResponse(node,
                         error.code() == static_cast<int32_t>(ErrorCode::kUnauthorized) ? 401 : 503,
                         error.cause());
}

}  // namespace

Endpoints::Endpoints(Node& node, Passwords& passwords, Hooks hooks)
    : node_(node),
      hooks_(std::move(hooks)),
      started_ms_(node.loop().WallMillis()),
      logins_(node, passwords),
      keys_(node) {}

void Endpoints::Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) {
  if (const std::string clean = CleanPath(request.path); clean != request.path) {
    const std::string location =
        absl::StrCat(clean, request.query.empty() ? "" : "?", ToAbsl(request.query));
    return reply->Respond({.status = 301, .body = "", .headers = {{"Location", location}}});
  }
  if (IsAtOrBelow(request.path, kKeysPath)) return HandleKeys(request, std::move(reply));
  if (IsAtOrBelow(request.path, kMembersPath)) return HandleMembersPath(request, std::move(reply));
  if (AllowMethods(request.method, "GET,HEAD", *reply)) reply->Respond(Page(request));
}

absl::Status Endpoints::Admit(const HttpRequest& request, Right right) const {
  if (node_.configuration().IsLearner(node_.identity().member))
    return errors::NotSupportedForLearner();
  if (node_.OutOfService()) return errors::Corrupt();
  return hooks_.admit ? hooks_.admit(request.certificate.get(), right) : absl::OkStatus();
}

ExchangePtr Endpoints::Begin(const HttpRequest& request, std::shared_ptr<HttpReply> reply,
                             std::string key, bool changes) {
  auto exchange = std::make_shared<Exchange>(Exchange{std::move(reply), request.account});
  const char* const proof = request.Find("authorization").empty() ? "certificate" : "password";
  exchange->audit = [this, &caller = exchange->caller,
                     method = absl::StrCat("v2/", ToAbsl(request.method)),
                     peer = std::string(request.peer), key = std::move(key), proof,
                     changes](const absl::Status& status) {
    if (!hooks_.audit) return;
    const std::string& who = !caller.user.empty()       ? caller.user
                             : !caller.identity.empty() ? caller.identity
                                                        : caller.certificate;
    hooks_.audit({method, peer, who, proof, {key}, status, changes});
  };
  return exchange;
}

void Endpoints::HandleKeys(const HttpRequest& request, std::shared_ptr<HttpReply> reply) {
  if (!AllowMethods(request.method, "HEAD,GET,PUT,POST,DELETE", *reply)) return;
  auto parsed = ParseKeysRequest(request);
  if (const auto* error = std::get_if<v1::V2Error>(&parsed))
    return reply->Respond(ErrorResponse(node_, *error, 0));
  KeysRequest& keys = std::get<KeysRequest>(parsed);
  const ExchangePtr exchange =
      Begin(request, std::move(reply), keys.write.path(), keys.is_write || keys.wait);
  if (keys.wait)
    exchange->reply->SetEvents(
        {.on_end = [presence = exchange->presence] { presence->End(); }, .on_writable = nullptr});
  const absl::Status admitted = Admit(request, Right::kUser);
  if (!admitted.ok()) return keys_.Refuse(*exchange, ErrorOfStatus(admitted));
  if (node_.facts().follow().is_closed())
    return keys_.Refuse(*exchange, ErrorOfStatus(errors::NotPrimary()));
  // A v2 response cannot state its age. The error makes a client try the next member.
  if (keys.wait ? node_.CutOff() : node_.StallCause().has_value())
    return keys_.Refuse(*exchange, ErrorOfStatus(errors::NoLeader()));
  logins_.Recognise(request,
                    [this, exchange, keys = std::move(keys)](const absl::StatusOr<Caller>& caller) {
                      if (!caller.ok())
                        return keys_.Refuse(*exchange, ErrorOfStatus(caller.status()));
                      exchange->caller = *caller;
                      keys_.Handle(keys, exchange);
                    });
}

void Endpoints::HandleMembersPath(const HttpRequest& request, std::shared_ptr<HttpReply> reply) {
  if (!AllowMethods(request.method, "GET,POST,DELETE,PUT", *reply)) return;
  const bool changes = request.method != "GET";
  const ExchangePtr exchange = Begin(request, std::move(reply), std::string(request.path), changes);
  const MembersRequest members{
      std::string(request.method),
      std::string(request.path.substr(std::min(request.path.size(), kMembersPath.size() + 1))),
      std::string(request.Find("content-type")), std::string(request.body)};
  const auto handle = [this, exchange, members](const absl::StatusOr<Caller>& caller) {
    if (caller.ok()) {
      exchange->caller = *caller;
      return HandleMembers(node_, members, exchange);
    }
    exchange->audit(caller.status());
    exchange->reply->Respond(PageError(node_, caller.status()));
  };
  const absl::Status admitted = Admit(request, changes ? Right::kRoot : Right::kUser);
  if (!admitted.ok()) return handle(admitted);
  // As in etcd, the list needs no user, because clients ask for it before anything else.
  changes ? logins_.Recognise(request, handle) : handle(Caller());
}

HttpResponse Endpoints::Page(const HttpRequest& request) {
  const absl::Status admitted = Admit(request, Right::kUser);
  if (!admitted.ok()) return PageError(node_, admitted);
  if (request.path == "/v2/machines") return MachinesResponse(node_);
  if (request.path == "/v2/stats/self") return SelfStatsResponse(node_, started_ms_);
  if (request.path == "/v2/stats/leader") return LeaderStatsResponse(node_);
  if (request.path == "/v2/stats/store") return JsonResponse(node_, 200, keys_.StatsJson());
  return {.status = 404, .body = "404 page not found\n", .headers = {}};
}

}  // namespace keelson::server::v2
