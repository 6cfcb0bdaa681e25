// Reports the requests of ZooKeeper's clients to the audit log.
#pragma once

#include <optional>
#include <string_view>

#include "server/api/audited_call.h"
#include "server/budget/account.h"
#include "server/znodes/acl.h"
#include "server/zookeeper/request.h"

namespace keelson::server::zookeeper {

// `outcome` is empty for a write whose connection closed before its result was known.
void AuditRequest(const AuditHook& hook, const Request& request, std::optional<Error> outcome,
                  std::string_view peer, const Ids& ids);

// Counts a request and its response for `kvctl top`. `account` may be null.
void CountTraffic(const AccountPtr& account, const Request& request, size_t response_bytes,
                  const Ids& ids);

}  // namespace keelson::server::zookeeper
