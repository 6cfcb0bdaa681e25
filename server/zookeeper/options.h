// The settings and the counters of the ZooKeeper port.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/api/audited_call.h"
#include "server/seams/seams.h"
#include "server/znodes/entry.h"

namespace keelson::server {
struct CallerCertificate;
}

namespace keelson::server::zookeeper {

// The release of ZooKeeper whose client protocol is served.
inline constexpr char kProtocolVersion[] = "3.9.5";

struct OpenFiles {
  uint64_t count = 0;
  uint64_t limit = 0;
};

struct Options {
  std::chrono::milliseconds min_session_timeout = std::chrono::seconds(4);
  std::chrono::milliseconds max_session_timeout = std::chrono::seconds(40);
  // Between two searches for containers and TTL nodes that are due.
  Duration reap_interval = std::chrono::minutes(1);
  size_t max_request_bytes = (1 << 20) - 1;
  size_t max_client_connections = 0;  // of one address; 0: no limit

  // Beyond these limits a connection is not read.
  size_t max_queued_requests = 1000;
  size_t max_queued_bytes = 4 << 20;
  // Beyond this limit no further request is served until the client has read its responses.
  size_t outbox_high_water = 1 << 20;
  size_t requests_per_run = 128;
  // The reads between the writes of an entry cannot wait for room in the outbox.
  size_t max_reads_in_entry = 64;
  size_t max_entry_operations = kMaxEntryOperations;
  size_t max_entry_bytes = kMaxEntryBytes;
  size_t watches_per_step = 256;  // that a client restores
  // Queued requests count against the budget in these steps, which saves most updates.
  // A smaller response never waits.
  size_t memory_step = 4096;

  std::string super_digest = {};  // "user:BASE64"; empty: there is no superuser
  std::map<std::string, std::string> sasl_passwords = {};  // by user
  bool require_sasl = false;

  // The ports that the command `conf` reports; empty if there is none.
  std::string plain_port = {};
  std::string tls_port = {};

  // The hooks may be null. `admit` decides whether a certificate may connect.
  std::function<absl::Status(const CallerCertificate*)> admit = nullptr;
  // Reports why a connection was closed.
  std::function<void(std::string_view peer, std::string_view reason)> on_trouble = nullptr;
  AuditHook audit = nullptr;
  std::function<OpenFiles()> open_files = nullptr;  // of the process; any thread
};

// Of this member or of one connection, since its start.
struct Stats {
  uint64_t received = 0;  // messages
  uint64_t sent = 0;
  uint64_t outstanding = 0;  // requests that wait for their response now
  uint64_t responses = 0;
  Duration total_latency{};
  Duration min_latency{};
  Duration max_latency{};

  void AddResponse(Duration latency) {
    min_latency = responses == 0 ? latency : std::min(min_latency, latency);
    max_latency = std::max(max_latency, latency);
    total_latency += latency;
    ++responses;
    ++sent;
  }
};

}  // namespace keelson::server::zookeeper
