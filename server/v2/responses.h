// The JSON and the headers of the v2 API.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/keelson/v2.pb.h"
#include "server/call/http.h"

namespace keelson::server {
class Node;
}

namespace keelson::server::v2 {

// A node's object is AppendNodeHead, optionally the member "nodes" with its comma, and
// AppendNodeTail. `now_ms` is the wall time from which the TTL counts.
void AppendNodeHead(const v1::V2Node& node, int64_t now_ms, std::string* json);
void AppendNodeTail(const v1::V2Node& node, std::string* json);

// One line. A watcher's events and the response to a write have this form.
std::string EventJson(const v1::V2Event& event, int64_t now_ms, bool omits_nodes = false);

std::string Rfc3339(int64_t time_ms);

// With the cluster's id.
HttpResponse JsonResponse(const Node& node, int status, std::string body);
// Also with the headers that state the indexes.
HttpResponse KeysResponse(const Node& node, int status, int64_t index, std::string body);
HttpResponse ErrorResponse(const Node& node, const v1::V2Error& error, int64_t index);
// The error 110 for a denial, and 300 for everything else.
v1::V2Error ErrorOfStatus(const absl::Status& status);

// Returns false, and responds with 405, if `method` is not in the comma-separated list `allowed`.
bool AllowMethods(std::string_view method, std::string_view allowed, HttpReply& reply);

}  // namespace keelson::server::v2
