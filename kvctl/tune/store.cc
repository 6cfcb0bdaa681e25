#include "kvctl/tune/store.h"

#include <algorithm>
#include <cmath>
#include <ostream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "base/try.h"
#include "kvctl/members/survey.h"
#include "kvctl/output/table.h"

namespace keelson::kvctl {
namespace {

constexpr char kSyncs[] = "etcd_disk_wal_fsync_duration_seconds";
constexpr char kRoundTrips[] = "etcd_network_peer_round_trip_time_seconds";

// Leases pass through every member's log, and touch no key. Returns the writes per second.
absl::StatusOr<int64_t> MeasureWrites(const client::Client& client) {
  const absl::Time begin = absl::Now();
  int64_t writes = 0;
  for (; writes < 1000 && absl::Now() < begin + absl::Seconds(5); writes += 2) {
    KEELSON_TRY_VALUE(lease, client.leases().Grant(60));
    KEELSON_TRY(client.leases().Revoke(lease.id).status());
  }
  return absl::Seconds(writes) / (absl::Now() - begin);
}

struct Latency {
  double mean_ms = 0;
  double p99_ms = 0;  // The upper bound of a bucket.

  static Latency Of(const status::Metrics& metrics, const std::string& histogram) {
    return {1000 * metrics.Sum(histogram + "_sum").value_or(0) /
                std::max(metrics.Sum(histogram + "_count").value_or(0), 1.0),
            1000 * std::min(metrics.Quantile(histogram, 0.99).value_or(0), 10.0)};
  }
  std::string Text() const {
    if (p99_ms >= 10'000) return absl::StrFormat("%.2f ms, p99 beyond the histogram", mean_ms);
    return p99_ms == 0 ? "-" : absl::StrFormat("%.2f ms, p99 under %.4g ms", mean_ms, p99_ms);
  }
  std::string Json() const {
    return absl::StrFormat(R"({"mean_ms":%.3f,"p99_ms":%.3f})", mean_ms, p99_ms);
  }
};

std::string AdviceFor(const StoreTimeouts& timeouts, double sync_ms) {
  return absl::StrCat(
      "Settings for every kvd", timeouts.election_ms == 1000 ? " (these are the defaults)" : "",
      ":\n  --heartbeat-interval ", timeouts.heartbeat_ms,
      "  # the slowest member's round trip with a margin, and at least 100 ms\n  "
      "--election-timeout ",
      timeouts.election_ms,
      "  # ten heartbeats or ten slow syncs, since a leader with a stalled disk steps down\n",
      sync_ms > 20
          ? "A disk is slow, and no setting hides that. Give the store an SSD of its own.\n"
          : "");
}

}  // namespace

StoreTimeouts TimeoutsFor(double sync_ms, double round_trip_ms) {
  const auto tenth = [](double ms) {
    return std::clamp<int64_t>(std::lround(std::ceil(ms / 10) * 10), 100, 4900);
  };
  return {tenth(round_trip_ms), 10 * tenth(std::max(sync_ms, round_trip_ms))};
}

ExitCode TuneStore(Invocation& invocation) {
  invocation.err() << "Measuring for up to 5 s\n";
  const auto rate = MeasureWrites(invocation.client());
  if (!rate.ok()) return invocation.Report(rate.status());
  Table table({"MEMBER", "DISK SYNC", "ROUND TRIP TO PEERS"});
  JsonArray members;
  double sync_ms = 0, round_trip_ms = 0;
  for (const MemberFacts& member : Survey(invocation, {})) {
    if (!member.metrics) {
      invocation.err() << "kvctl: cannot read the metrics of " << member.name()
                       << ", and the settings depend on the slowest member; run `kvctl doctor`\n";
      return kFailed;
    }
    const Latency sync = Latency::Of(*member.metrics, kSyncs),
                  trip = Latency::Of(*member.metrics, kRoundTrips);
    sync_ms = std::max(sync_ms, sync.p99_ms);
    // On a link that loses packets, the p99 shows retransmissions and not the distance.
    round_trip_ms = std::max(round_trip_ms, std::min(trip.p99_ms, 1.5 * trip.mean_ms));
    table.Row({member.name(), sync.Text(), trip.Text()});
    members.Raw(JsonObject()
                    .Text("name", member.name())
                    .Raw("sync", sync.Json())
                    .Raw("round_trip", trip.Json())
                    .Done());
  }
  const StoreTimeouts timeouts = TimeoutsFor(sync_ms, round_trip_ms);
  std::ostringstream text;
  table.Print(/*colour=*/false, text);
  text << "\nOne client that waits for each response makes " << *rate << " writes a second.\n"
       << AdviceFor(timeouts, sync_ms);
  invocation.writer().Show({.plain = text.str(),
                            .json = JsonObject()
                                        .Raw("members", members.Done())
                                        .Int("writes_per_second", *rate)
                                        .Int("heartbeat_interval", timeouts.heartbeat_ms)
                                        .Int("election_timeout", timeouts.election_ms)
                                        .Done()});
  return kOk;
}

}  // namespace keelson::kvctl
