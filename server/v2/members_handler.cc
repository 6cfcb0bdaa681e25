#include "server/v2/members_handler.h"

#include <charconv>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "base/json_value.h"
#include "base/view.h"
#include "server/access/judge.h"
#include "server/apply/errors.h"
#include "server/node/node.h"
#include "server/v2/responses.h"

namespace keelson::server::v2 {
namespace {

std::string IdText(raft::NodeId id) { return absl::StrCat(absl::Hex(id.value())); }

MemberFacts FactsOfMember(const Node& node, raft::NodeId id) {
  const MemberFacts* const facts = node.facts().FindMember(id.value());
  return facts == nullptr ? MemberFacts() : *facts;
}

std::string MemberJson(const Node& node, raft::NodeId id,
                       const std::vector<std::string>& peer_urls) {
  const MemberFacts facts = FactsOfMember(node, id);
  JsonObject json;
  json.Text("id", IdText(id))
      .Text("name", facts.name)
      .Raw("peerURLs", ToJson(JsonValue::Texts(peer_urls)));
  return json.Raw("clientURLs", ToJson(JsonValue::Texts(facts.client_urls))).Done();
}

HttpResponse ReadMembers(const Node& node, const std::string& which) {
  const auto& members = node.configuration().members;
  if (which == "leader") {
    const auto leader = members.find(node.core().leader());
    if (leader == members.end()) return MessageResponse(node, 503, "During election");
    return JsonResponse(node, 200,
                        MemberJson(node, leader->first, leader->second.peer_urls) + "\n");
  }
  if (!which.empty()) return MessageResponse(node, 404, "Not found");
  JsonArray list;
  for (const auto& [id, info] : members) list.Raw(MemberJson(node, id, info.peer_urls));
  return JsonResponse(node, 200, JsonObject().Raw("members", list.Done()).Done() + "\n");
}

// Returns the response if the request is not valid.
std::optional<HttpResponse> ParseChange(const Node& node, const MembersRequest& request,
                                        MemberChange* change) {
  if (request.method != "POST") {
    uint64_t id = 0;
    const char* const end = request.member.data() + request.member.size();
    const auto parsed = std::from_chars(request.member.data(), end, id, 16);
    if (parsed.ec != std::errc() || parsed.ptr != end)
      return MessageResponse(node, 404, "No such member: " + request.member);
    change->member = raft::NodeId(id);
    change->kind =
        request.method == "PUT" ? MemberChange::Kind::kUpdate : MemberChange::Kind::kRemove;
  }
  if (request.method == "DELETE") return std::nullopt;
  if (!absl::StartsWith(request.content_type, "application/json")) {
    return MessageResponse(
        node, 415,
        absl::StrCat("Bad Content-Type ", request.content_type, ", accept application/json"));
  }
  const auto body = ParseJson(request.body);
  if (!body.ok()) return MessageResponse(node, 400, ToStd(body.status().message()));
  change->peer_urls = body->TextsOf("peerURLs");
  if (ArePeerUrls(change->peer_urls)) return std::nullopt;
  return MessageResponse(node, 400, "peerURLs must be a list of URLs such as http://10.0.0.1:2380");
}

HttpResponse ChangeResponse(const Node& node, const MemberChange& change,
                            const absl::Status& status, raft::NodeId id) {
  if (status.ok() && change.kind == MemberChange::Kind::kAddVoter) {
    return JsonResponse(node, 201, MemberJson(node, id, change.peer_urls) + "\n");
  }
  if (status.ok()) return JsonResponse(node, 204, "");
  if (status == errors::PeerUrlsExist())
    return MessageResponse(node, 409, "membership: peerURL exists");
  if (status != errors::MemberNotFound())
    return MessageResponse(node, 500, ToStd(status.message()));
  const bool was_removed = node.configuration().removed.contains(change.member);
  return MessageResponse(
      node, was_removed ? 410 : 404,
      (was_removed ? "Member permanently removed: " : "No such member: ") + IdText(change.member));
}

}  // namespace

HttpResponse MessageResponse(const Node& node, int status, std::string_view message) {
  return JsonResponse(node, status, JsonObject().Text("message", message).Done());
}

void HandleMembers(Node& node, const MembersRequest& request, const ExchangePtr& exchange) {
  if (request.method == "GET") {
    exchange->audit(absl::OkStatus());
    return exchange->reply->Respond(ReadMembers(node, request.member));
  }
  if (!Judge(node.access(), exchange->caller).IsRoot().ok()) {
    exchange->audit(absl::PermissionDeniedError("the role root is needed"));
    return exchange->reply->Respond(MessageResponse(node, 401, "Insufficient credentials"));
  }
  MemberChange change;
  if (const auto refusal = ParseChange(node, request, &change)) {
    exchange->audit(absl::InvalidArgumentError("the request is not valid"));
    return exchange->reply->Respond(*refusal);
  }
  node.ChangeMember(change, [&node, change, exchange](const absl::Status& status, raft::NodeId id) {
    exchange->audit(status);
    exchange->reply->Respond(ChangeResponse(node, change, status, id));
  });
}

HttpResponse MachinesResponse(const Node& node) {
  std::multiset<std::string> urls;
  for (const auto& [id, info] : node.configuration().members) {
    for (const std::string& url : FactsOfMember(node, id).client_urls) urls.insert(url);
  }
  return {.body = absl::StrJoin(urls, ", "), .headers = {}};
}

HttpResponse SelfStatsResponse(const Node& node, int64_t started_ms) {
  const raft::NodeId leader = node.core().leader();
  JsonObject json;
  json.Text("name", node.options().name).Text("id", IdText(node.identity().member));
  json.Text("state", node.core().IsLeader() ? "StateLeader"
                     : leader.IsNone()      ? "StateCandidate"
                                            : "StateFollower");
  json.Text("startTime", Rfc3339(started_ms));
  json.Raw("leaderInfo", JsonObject().Text("leader", leader.IsNone() ? "" : IdText(leader)).Done());
  return JsonResponse(node, 200, json.Done());
}

HttpResponse LeaderStatsResponse(const Node& node) {
  if (!node.core().IsLeader()) return MessageResponse(node, 403, "not current leader");
  JsonObject followers;
  for (const auto& [id, info] : node.configuration().members) {
    if (id != node.identity().member) followers.Raw(IdText(id), "{}");
  }
  return JsonResponse(node, 200,
                      JsonObject()
                          .Text("leader", IdText(node.identity().member))
                          .Raw("followers", followers.Done())
                          .Done());
}

}  // namespace keelson::server::v2
