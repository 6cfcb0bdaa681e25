// Serves /v2/members, /v2/machines, and the statistics of the member and the leader.
#pragma once

#include <cstdint>
#include <string>

#include "server/call/http.h"
#include "server/v2/exchange.h"

namespace keelson::server {
class Node;
}

namespace keelson::server::v2 {

struct MembersRequest {
  std::string method;
  std::string member;  // what follows "/v2/members/"
  std::string content_type;
  std::string body;
};

// A change needs the role root. `node` outlives the exchange.
void HandleMembers(Node& node, const MembersRequest& request, const ExchangePtr& exchange);

HttpResponse MachinesResponse(const Node& node);
HttpResponse SelfStatsResponse(const Node& node, int64_t started_ms);
HttpResponse LeaderStatsResponse(const Node& node);

// The form of errors outside /v2/keys.
HttpResponse MessageResponse(const Node& node, int status, std::string_view message);

}  // namespace keelson::server::v2
