#include "server/v2/responses.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/json.h"
#include "base/view.h"
#include "server/access/auth_errors.h"
#include "server/node/node.h"
#include "server/v2store/errors.h"

namespace keelson::server::v2 {
namespace {

struct ErrorText {
  ErrorCode code;
  int status;
  const char* message;
};

constexpr ErrorText kErrorTexts[] = {
    {ErrorCode::kKeyNotFound, 404, "Key not found"},
    {ErrorCode::kCompareFailed, 412, "Compare failed"},
    {ErrorCode::kNotAFile, 403, "Not a file"},
    {ErrorCode::kNotADirectory, 400, "Not a directory"},
    {ErrorCode::kKeyExists, 412, "Key already exists"},
    {ErrorCode::kReadOnly, 400, "Root is read only"},
    {ErrorCode::kDirectoryNotEmpty, 403, "Directory not empty"},
    {ErrorCode::kUnauthorized, 401, "The request requires user authentication"},
    {ErrorCode::kPrevValueRequired, 400, "PrevValue is Required in POST form"},
    {ErrorCode::kBadTtl, 400, "The given TTL in POST form is not a number"},
    {ErrorCode::kBadIndex, 400, "The given index in POST form is not a number"},
    {ErrorCode::kInvalidField, 400, "Invalid field"},
    {ErrorCode::kInvalidForm, 400, "Invalid POST form"},
    {ErrorCode::kValueOnRefresh, 400, "Value provided on refresh"},
    {ErrorCode::kTtlRequired, 400, "A TTL must be provided on refresh"},
    {ErrorCode::kHistoryCleared, 400, "The event in requested index is outdated and cleared"},
    {ErrorCode::kInternal, 500, "Raft Internal Error"},
};

void AppendNode(const char* name, const v1::V2Node& node, bool has_value, int64_t now_ms,
                std::string* json) {
  absl::StrAppend(json, ",\"", name, "\":");
  if (has_value || node.dir()) {
    AppendNodeHead(node, now_ms, json);
  } else {
    absl::StrAppend(json, "{\"key\":", JsonString(node.key()));
  }
  AppendNodeTail(node, json);
}

}  // namespace

std::string Rfc3339(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixMillis(time_ms),
                          absl::UTCTimeZone());
}

void AppendNodeHead(const v1::V2Node& node, int64_t now_ms, std::string* json) {
  json->push_back('{');
  if (node.key() != "/") absl::StrAppend(json, "\"key\":", JsonString(node.key()), ",");
  json->append(node.dir() ? "\"dir\":true" : "\"value\":");
  if (!node.dir()) AppendJsonString(node.value(), json);
  if (node.expiration_ms() == 0) return;
  absl::StrAppend(json, ",\"expiration\":\"", Rfc3339(node.expiration_ms()), "\"");
  // A node outlives its expiration if a new leader has extended its lease.
  const int64_t ttl = (node.expiration_ms() - now_ms + 999) / 1000;
  if (ttl > 0) absl::StrAppend(json, ",\"ttl\":", ttl);
}

void AppendNodeTail(const v1::V2Node& node, std::string* json) {
  if (node.modified_index() != 0)
    absl::StrAppend(json, ",\"modifiedIndex\":", node.modified_index());
  if (node.created_index() != 0) absl::StrAppend(json, ",\"createdIndex\":", node.created_index());
  json->push_back('}');
}

std::string EventJson(const v1::V2Event& event, int64_t now_ms, bool omits_nodes) {
  constexpr std::array kActions = {"set",    "create",           "update", "compareAndSwap",
                                   "delete", "compareAndDelete", "expire"};
  const auto action = std::min<size_t>(static_cast<size_t>(event.action()), kActions.size() - 1);
  const bool removes = event.action() >= v1::V2Event::DELETE;
  std::string json = absl::StrCat("{\"action\":\"", kActions[action], "\"");
  if (removes || !omits_nodes) {
    AppendNode("node", event.node(), !removes, now_ms, &json);
    if (event.has_prev_node()) AppendNode("prevNode", event.prev_node(), true, now_ms, &json);
  }
  return json.append("}\n");
}

HttpResponse JsonResponse(const Node& node, int status, std::string body) {
  return {.status = status,
          .content_type = "application/json",
          .body = std::move(body),
          .headers = {{"X-Etcd-Cluster-Id", absl::StrCat(absl::Hex(node.identity().cluster_id))}}};
}

HttpResponse KeysResponse(const Node& node, int status, int64_t index, std::string body) {
  HttpResponse response = JsonResponse(node, status, std::move(body));
  response.headers.emplace_back("X-Etcd-Index", absl::StrCat(index));
  response.headers.emplace_back("X-Raft-Index", absl::StrCat(node.core().commit().value()));
  response.headers.emplace_back("X-Raft-Term", absl::StrCat(node.core().term().value()));
  return response;
}

HttpResponse ErrorResponse(const Node& node, const v1::V2Error& error, int64_t index) {
  const ErrorText& text = *std::find_if(
      std::begin(kErrorTexts), std::end(kErrorTexts) - 1,
      [&](const ErrorText& one) { return static_cast<int32_t>(one.code) == error.code(); });
  JsonObject json;
  json.Int("errorCode", error.code())
      .Text("message", text.message)
      .SomeText("cause", error.cause());
  HttpResponse response = JsonResponse(node, text.status, json.Int("index", index).Done() + "\n");
  response.headers.emplace_back("X-Etcd-Index", absl::StrCat(index));
  return response;
}

v1::V2Error ErrorOfStatus(const absl::Status& status) {
  if (status == errors::PermissionDenied() || status == errors::UserNameEmpty() ||
      status == errors::AuthFailed() || status == errors::AuthRevisionOld()) {
    return Unauthorized();
  }
  const bool is_denial = absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status);
  return MakeError(is_denial ? ErrorCode::kUnauthorized : ErrorCode::kInternal,
                   ToStd(status.message()));
}

bool AllowMethods(std::string_view method, std::string_view allowed, HttpReply& reply) {
  if (absl::StrContains(absl::StrCat(",", ToAbsl(allowed), ","),
                        absl::StrCat(",", ToAbsl(method), ",")))
    return true;
  reply.Respond({.status = 405,
                 .body = "Method Not Allowed\n",
                 .headers = {{"Allow", std::string(allowed)}}});
  return false;
}

}  // namespace keelson::server::v2
