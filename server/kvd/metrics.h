// The text of /metrics.
#pragma once

#include <string>

#include "server/rpc/options.h"

namespace keelson::server {

class Node;
class Methods;
class AsioPeerNetwork;
class AuditLog;
class CallTimes;
class Observed;
struct Certificates;
struct HealthCounts;
struct Ledger;
namespace zookeeper {
class Port;
}

// What is counted where. Loop thread only.
struct MetricsSources {
  Node& node;
  const Methods& methods;
  const FrontEndStats& front_end;
  const Ledger& ledger;
  const AsioPeerNetwork& peers;
  const HealthCounts& health;
  const Observed& observed;
  const CallTimes& call_times;
  const Certificates& certificates;
  const AuditLog* audit = nullptr;             // null: there is none
  const zookeeper::Port* zookeeper = nullptr;  // likewise
  bool serves_v2 = false;
};

// Asks for the times of calls that the page always shows.
void WantFiguresOfMetrics(const Methods& methods, CallTimes* times);

// Prometheus' text format, with the names that etcd's dashboards read. What differs in meaning is
// in server/kvd/README.md.
std::string MetricsText(const MetricsSources& sources);

}  // namespace keelson::server
