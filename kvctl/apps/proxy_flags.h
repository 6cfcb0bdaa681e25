// The flags of `ingress set` that concern the proxies: trusted proxies, and the access log.
#pragma once

#include <string>
#include <vector>

#include "cluster/model/ingress_records.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

std::vector<FlagSpec> WithProxyFlags(std::vector<FlagSpec> flags);

// Refuses flags that are wrong, that would have no effect, or that the cluster is too old for.
absl::Status CheckProxyFlags(const Session& session);
void ApplyProxyFlags(const ParsedFlags& flags, model::ProxySetting* setting);
// Waits for the hosts if a flag concerns them, and warns of those that are not live.
absl::Status AwaitProxyFlags(const Session& session);

std::string ProxySettingText(const model::ProxySetting& setting);

}  // namespace keelson::kvctl
