// The sections of HAProxy's configuration that receive the clients' requests. It has no effect.
#pragma once

#include <string>

#include "cluster/drivers/haproxy/config.h"

namespace keelson::haproxy {

// The backend `to_NAME`, which passes the requests that `rules` admit to the relay.
std::string RelayBackendText(const std::string& name, const std::string& rules);

// The frontends of ports 80 and 443, and the relay behind them. `@DIR@` stands for the directory.
// REQUIRES: model::FaultOf finds nothing in `setting`.
std::string FrontendsText(const model::ProxySetting& setting, const Site& site);

}  // namespace keelson::haproxy
