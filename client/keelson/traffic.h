// The heaviest clients and prefixes of one member.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/kv.h"

namespace keelson::client {

// A client or a prefix during one measurement.
struct TrafficRow {
  std::string name =
      {};  // An address or a prefix. HOST:* sums up the connections that have closed.
  uint64_t requests = 0;
  uint64_t bytes = 0;  // In both directions.
  // Only clients have the rest.
  std::string user = {};
  absl::Duration read_time = {};
  uint64_t memory_bytes = 0;  // Of requests and unread responses, at the end.
};

// Each list begins with the heaviest row.
struct TrafficReport {
  std::vector<TrafficRow> clients = {};
  std::vector<TrafficRow> prefixes = {};
};

// A cheap, thread-safe handle; see Kv.
class Traffic {
 public:
  explicit Traffic(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // Takes `duration`, which is from 1 ms to 5 s. Needs the role root. Fails with Unimplemented
  // against etcd and an older kvd.
  absl::StatusOr<TrafficReport> Measure(const std::string& endpoint, absl::Duration duration,
                                        const CallOptions& call = {}) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
