// The measurements of a member of the store that show trouble before it becomes an outage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/keelson/maintenance.h"
#include "cluster/status/metrics.h"

namespace keelson::status {

inline constexpr uint64_t kSomeLag = 1000;  // In entries of the log.

// An absent figure is unknown.
struct MemberFigures {
  struct Certificate {
    std::string port = {};  // "client" or "peer"
    double seconds_left = 0;
    std::optional<double> lifetime_seconds = {};
  };
  uint64_t applied_index = 0;
  int64_t used_bytes = 0;
  std::optional<double> quota_bytes = {};
  std::optional<double> sync_seconds = {};  // The bound of the bucket with the 99th percentile.
  bool syncs_are_recent = false;  // etcd and older members have only the totals since their start.
  std::optional<absl::Duration> clock_ahead = {};  // Of the observer's clock.
  std::vector<Certificate> certificates = {};

  double quota_share() const {
    return quota_bytes ? static_cast<double>(used_bytes) / *quota_bytes : 0;
  }
};

MemberFigures FiguresOf(const client::MemberStatus& member, const Metrics& metrics,
                        std::optional<absl::Duration> clock_ahead);

// Compares the `date` of an HTTP response with the times of the request and of the response.
std::optional<absl::Duration> ClockAhead(const std::string& date, absl::Time asked,
                                         absl::Time answered);

}  // namespace keelson::status
