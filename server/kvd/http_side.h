// Everything that kvd answers over plain HTTP, wired: the pages, the JSON gateway, what stands
// before both on the client port, and the listeners for monitoring.
#pragma once

#include <cstddef>
#include <memory>

#include "absl/status/status.h"
#include "base/logger.h"
#include "server/api/http_endpoints.h"
#include "server/api/http_port.h"
#include "server/kvd/flags.h"
#include "server/kvd/monitor.h"
#include "server/seams/beside.h"
#include "server/v3/gateway.h"
#include "server/v3/registry_endpoints.h"

namespace keelson::server {

// Loop thread only.
class HttpSide {
 public:
  // Everything outlives it.
  struct World {
    Loop& loop;
    Runner& runner;
    const Logger& logger;
    Node& node;
    const MethodTable& methods;
    size_t max_message_bytes;                   // of a request
    CallTimes* call_times;                      // null: nobody counts them
    std::shared_ptr<TlsContext> tls = nullptr;  // for https URLs
    GuardedPages::Admit admit = nullptr;        // to the pages; the gateway asks by itself
    HttpEndpoints* v2 = nullptr;                // null: the v2 API is off
  };

  HttpSide(const KvdFlags& flags, const World& world, NodeEndpoints::Pages pages);

  HttpEndpoints& client_port() { return client_port_; }
  const HealthCounts& health_counts() const { return pages_.health_counts(); }

  // Listens where --listen-metrics-urls says. The error names the flag. REQUIRES: once.
  absl::Status StartMonitor();

 private:
  const KvdFlags& flags_;
  const World world_;
  Lifetime lifetime_;
  NodeEndpoints pages_;
  GuardedPages guarded_;
  Gateway gateway_;
  RegistryEndpoints registry_;
  HttpPort client_port_;
  std::unique_ptr<Monitor> monitor_;
};

}  // namespace keelson::server
