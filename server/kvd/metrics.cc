#include "server/kvd/metrics.h"

#include <array>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/call_check.h"
#include "base/logger.h"
#include "base/metrics_text.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "server/api/http_endpoints.h"
#include "server/api/methods.h"
#include "server/budget/account.h"
#include "server/call/call_times.h"
#include "server/kvd/certificates.h"
#include "server/kvd/observed.h"
#include "server/kvd/process_stats.h"
#include "server/kvd/users.h"
#include "server/node/node.h"
#include "server/peer/asio_peer_network.h"
#include "server/v3/db_size.h"
#include "server/zookeeper/port.h"

namespace keelson::server {
namespace {

// By the number of the status, as etcd names them.
constexpr std::array<std::string_view, 17> kCodes = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

struct TimedMethod {
  std::string_view path;
  std::string_view figure;
};
constexpr std::array<TimedMethod, 5> kTimedMethods = {{
    {"/etcdserverpb.KV/Range", "etcd_server_range_duration_seconds"},
    {"/etcdserverpb.Maintenance/Hash", "etcd_mvcc_hash_duration_seconds"},
    {"/etcdserverpb.Maintenance/HashKV", "etcd_mvcc_hash_rev_duration_seconds"},
    {"/etcdserverpb.Maintenance/Defragment", "etcd_disk_backend_defrag_duration_seconds"},
    {"/etcdserverpb.Maintenance/Snapshot", "etcd_disk_backend_snapshot_duration_seconds"},
}};

template <int64_t kFirst>
void AddHistogram(MetricsPage* page, std::string_view name, const DurationBuckets<kFirst>& times,
                  std::string_view labels = "") {
  MetricsPage::Distribution values{.count = times.count(),
                                   .sum = std::chrono::duration<double>(times.sum()).count()};
  for (size_t i = 0; i < times.kBounds; ++i) {
    values.buckets.push_back({.upper_bound = times.BoundSeconds(i), .count = times.buckets()[i]});
  }
  page->Histogram(name, values, labels);
}

void ServerMetrics(const Node& node, MetricsPage* page) {
  const NodeStatus status = node.status();
  const NodeCounters counters = node.counters();
  page->Gauge("etcd_server_has_leader", status.leader.IsNone() ? 0 : 1);
  page->Gauge("etcd_server_is_leader", status.is_leader ? 1 : 0);
  page->Gauge("etcd_server_is_learner", status.is_learner ? 1 : 0);
  page->Counter("etcd_server_leader_changes_seen_total", status.leader_changes);
  page->Gauge("etcd_server_proposals_committed_total", status.commit.value());
  page->Gauge("etcd_server_proposals_applied_total", status.applied.value());
  AddHistogram(page, "etcd_server_apply_duration_seconds", node.times().apply);
  page->Gauge("etcd_server_proposals_pending", status.proposals_pending);
  page->Counter("etcd_server_proposals_failed_total", status.proposals_failed);
  page->Counter("etcd_server_slow_apply_total", counters.slow_applies);
  page->Counter("etcd_server_slow_read_indexes_total", counters.slow_reads);
  page->Counter("etcd_server_read_indexes_failed_total", counters.failed_reads);
  page->Counter("etcd_debugging_server_lease_expired_total", counters.leases_expired);
  page->Gauge("etcd_server_quota_backend_bytes", node.options().quota_bytes);
  page->Gauge("etcd_server_version", 1, MetricLabel("server_version", node.options().api_version));
  if (node.facts().version() > 0) {
    const std::string_view version = ClusterApiVersion(node.facts().version());
    page->Gauge("etcd_cluster_version", 1,
                MetricLabel("cluster_version", version.substr(0, version.rfind('.'))));
  }
  page->Gauge("keelson_member_stalled", node.StallCause() ? 1 : 0);
  page->Gauge("keelson_cluster_entry_version", node.facts().version());
  page->Gauge("etcd_server_id", 1, MetricLabel("server_id", Hex(status.member.value())));
  for (const auto& [member, kind] : node.facts().AlarmsForClients()) {
    const std::string& name =
        etcdserverpb::AlarmType_Name(static_cast<etcdserverpb::AlarmType>(kind));
    page->Gauge(
        "etcd_debugging_server_alarms", 1,
        absl::StrCat(MetricLabel("alarm_type", name), ",", MetricLabel("server_id", Hex(member))));
  }
}

void FollowMetrics(Node& node, MetricsPage* page) {
  const FollowFacts& follow = node.facts().follow();
  page->Gauge("keelson_follow_mode", static_cast<int>(follow.mode));
  const bool has_source =
      follow.mode == FollowMode::kCopying || (!follow.is_primary() && !follow.is_closed());
  const int64_t lag_ms =
      has_source ? std::max<int64_t>(node.ClusterTimeMs() - follow.reached_ms, 0) : 0;
  page->Gauge("keelson_follow_lag_seconds", static_cast<double>(lag_ms) / 1000);
}

void RepairMetrics(const RepairStatus& repair, MetricsPage* page) {
  page->Gauge("keelson_store_damaged", repair.store_damaged ? 1 : 0);
  page->Gauge("keelson_store_repairs_exhausted", repair.stays_out ? 1 : 0);
  page->Gauge("keelson_store_recent_repairs", repair.recent_store_repairs);
  page->Gauge("keelson_log_damaged", repair.log_damaged ? 1 : 0);
  page->Counter("keelson_log_damages_found_total", repair.log_damages);
}

// etcd's feature gates: 1 for what this server always does, whatever --feature-gates says.
void FeatureMetrics(MetricsPage* page) {
  struct Feature {
    std::string_view name;
    std::string_view stage;
    int enabled;
  };
  constexpr Feature kFeatures[] = {
      {"AllAlpha", "ALPHA", 0},
      {"AllBeta", "BETA", 0},
      {"CompactHashCheck", "ALPHA", 1},
      {"InitialCorruptCheck", "ALPHA", 0},
      {"LeaseCheckpoint", "ALPHA", 1},
      {"LeaseCheckpointPersist", "ALPHA", 1},
      {"SetMemberLocalAddr", "ALPHA", 0},
      {"StopGRPCServiceOnDefrag", "ALPHA", 0},
      {"TxnModeWriteWithSharedBuffer", "BETA", 0},
  };
  for (const Feature& feature : kFeatures) {
    page->Gauge(
        "etcd_server_feature_enabled", feature.enabled,
        absl::StrCat(MetricLabel("name", feature.name), ",", MetricLabel("stage", feature.stage)));
  }
}

void HealthMetrics(const HealthCounts& counts, MetricsPage* page) {
  page->Counter("etcd_server_health_success", counts.successes);
  page->Counter("etcd_server_health_failures", counts.failures);
  const auto labels = [](const HealthCounts::Check& check) {
    return absl::StrCat(MetricLabel("name", check.name), ",",
                        MetricLabel("type", check.ready ? "readyz" : "livez"));
  };
  for (const auto& check : counts.checks) {
    page->Gauge("etcd_server_healthcheck", check.ok ? 1 : 0, labels(check));
  }
  for (const auto& check : counts.checks) {
    const std::string_view name = "etcd_server_healthchecks_total";
    page->Counter(name, check.successes, absl::StrCat(labels(check), ",status=\"success\""));
    page->Counter(name, check.failures, absl::StrCat(labels(check), ",status=\"error\""));
  }
}

void ConnectionMetrics(const FrontEndStats& stats, MetricsPage* page) {
  page->Gauge("keelson_client_connections_open", stats.connections_open);
  page->Counter("keelson_client_connections_accepted_total", stats.connections_accepted);
  page->Counter("keelson_client_connections_refused_total", stats.connections_refused);
  page->Counter("keelson_client_connections_ended_for_abuse_total", stats.connections_struck);
  page->Counter("keelson_client_reads_held_back_total", stats.reads_held_back);
}

uint64_t HandledWell(const Methods& methods, std::string_view path) {
  const Method* method = methods.Find(path);
  return method == nullptr ? 0 : method->counts->handled[0];
}

void ClientMetrics(const MetricsSources& sources, MetricsPage* page) {
  page->Gauge("keelson_client_memory_bytes", sources.ledger.memory.all());
  page->Counter("keelson_client_connections_evicted_total", sources.ledger.evictions.load());
  const std::string_view name = "etcd_server_client_requests_total";
  for (const Observed::Client& client : sources.observed.clients()) {
    const std::string version = MetricLabel("client_api_version", client.version);
    page->Counter(name, client.streams, absl::StrCat(version, ",type=\"stream\""));
    page->Counter(name, client.unary, absl::StrCat(version, ",type=\"unary\""));
  }
  page->Counter("etcd_mvcc_put_total", sources.observed.puts());
  page->Counter("etcd_mvcc_delete_total", sources.observed.deletes());
  page->Counter("etcd_mvcc_range_total", HandledWell(sources.methods, "/etcdserverpb.KV/Range"));
  page->Counter("etcd_mvcc_txn_total", HandledWell(sources.methods, "/etcdserverpb.KV/Txn"));
  page->Counter("etcd_server_learner_promote_successes",
                HandledWell(sources.methods, "/etcdserverpb.Cluster/MemberPromote"));
  const Method* promote = sources.methods.Find("/etcdserverpb.Cluster/MemberPromote");
  for (size_t code = 1; code < kCodes.size(); ++code) {
    if (promote->counts->handled[code] == 0) continue;
    page->Counter("etcd_server_learner_promote_failures", promote->counts->handled[code],
                  MetricLabel("Reason", kCodes[code]));
  }
  page->Counter("etcd_debugging_lease_granted_total",
                HandledWell(sources.methods, "/etcdserverpb.Lease/LeaseGrant"));
  page->Counter("etcd_debugging_lease_revoked_total",
                HandledWell(sources.methods, "/etcdserverpb.Lease/LeaseRevoke"));
  const Method* renewals = sources.methods.Find("/etcdserverpb.Lease/LeaseKeepAlive");
  page->Counter("etcd_debugging_lease_renewed_total", renewals->counts->messages_sent);
  page->Counter("etcd_mvcc_total_put_size_in_bytes", sources.observed.put_bytes());
  page->Counter("etcd_debugging_mvcc_total_put_size_in_bytes", sources.observed.put_bytes());
}

void DiskMetrics(const Node& node, MetricsPage* page) {
  AddHistogram(page, "etcd_disk_wal_fsync_duration_seconds", node.times().log_sync);
  AddHistogram(page, "etcd_disk_backend_commit_duration_seconds", node.times().store_commit);
  page->Counter("etcd_disk_wal_write_bytes_total", node.counters().log_bytes);
  page->Gauge("etcd_disk_defrag_inflight", 0);
}

void StoreMetrics(Node& node, MetricsPage* page) {
  storage::MvccStore& store = node.store();
  page->Gauge("etcd_mvcc_db_total_size_in_bytes", ShownDbSize(node));
  page->Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", ShownDbSize(node));
  page->Gauge("etcd_mvcc_db_open_read_transactions", store.open_views());
  page->Gauge("etcd_debugging_mvcc_keys_total", store.key_count());
  page->Gauge("etcd_debugging_mvcc_current_revision", store.revision());
  page->Gauge("etcd_debugging_mvcc_compact_revision", store.compact_revision());
  const WatchCounters watches = node.watches().counters();
  page->Gauge("etcd_debugging_mvcc_watcher_total", watches.watchers);
  page->Gauge("etcd_debugging_mvcc_watch_stream_total", watches.streams);
  page->Gauge("etcd_debugging_mvcc_slow_watcher_total", watches.slow_watchers);
  page->Counter("etcd_debugging_mvcc_events_total", watches.events_total);
  page->Gauge("etcd_debugging_mvcc_pending_events_total", watches.pending_events);
}

void NetworkMetrics(const MetricsSources& sources, MetricsPage* page) {
  page->Counter("etcd_network_client_grpc_sent_bytes_total", sources.front_end.message_bytes_sent);
  page->Counter("etcd_network_client_grpc_received_bytes_total",
                sources.front_end.message_bytes_received);
  page->Counter("etcd_network_snapshot_send_success", sources.node.counters().snapshots_sent);
  page->Counter("etcd_network_snapshot_receive_success",
                sources.node.counters().snapshots_installed);
  page->Gauge("keelson_snapshot_size_bytes", sources.node.status().snapshot_bytes);
  page->Gauge("keelson_snapshot_received_bytes", sources.node.status().snapshot_received_bytes);
  const auto peers = sources.peers.Stats();
  uint64_t heartbeats_lost = 0;
  for (const auto& [id, stats] : peers) heartbeats_lost += stats.urgent_dropped;
  page->Counter("etcd_server_heartbeat_send_failures_total", heartbeats_lost);
  const std::string self = Hex(sources.node.status().member.value());
  for (const auto& [id, stats] : peers) {
    page->Gauge(
        "etcd_network_active_peers", stats.connected ? 1 : 0,
        absl::StrCat(MetricLabel("Local", self), ",", MetricLabel("Remote", Hex(id.value()))));
  }
  for (const auto& [id, stats] : peers) {
    page->Counter(
        "etcd_network_disconnected_peers_total", stats.disconnects,
        absl::StrCat(MetricLabel("Local", self), ",", MetricLabel("Remote", Hex(id.value()))));
  }
  for (const auto& [id, stats] : peers) {
    page->Gauge(
        "etcd_network_known_peers", 1,
        absl::StrCat(MetricLabel("Local", self), ",", MetricLabel("Remote", Hex(id.value()))));
  }
  for (const auto& [id, stats] : peers) {
    page->Counter("etcd_network_peer_sent_bytes_total", stats.bytes_sent,
                  MetricLabel("To", Hex(id.value())));
  }
  for (const auto& [id, stats] : peers) {
    page->Counter("etcd_network_peer_received_bytes_total", stats.bytes_received,
                  MetricLabel("From", Hex(id.value())));
  }
  for (const auto& [id, stats] : peers) {
    page->Counter("etcd_network_peer_sent_failures_total", stats.frames_dropped,
                  MetricLabel("To", Hex(id.value())));
  }
  for (const auto& [id, stats] : peers) {
    AddHistogram(page, "etcd_network_peer_round_trip_time_seconds", stats.round_trips,
                 MetricLabel("To", Hex(id.value())));
  }
}

std::string_view TypeOf(Method::Kind kind) {
  switch (kind) {
    case Method::Kind::kUnary:
      return "unary";
    case Method::Kind::kServerStream:
      return "server_stream";
    case Method::Kind::kClientStream:
      return "client_stream";
    case Method::Kind::kBidi:
      return "bidi_stream";
  }
  return "";
}

// "/etcdserverpb.KV/Put" as labels.
std::string MethodLabels(const Method& method) {
  const size_t slash = method.path.rfind('/');
  return absl::StrCat(MetricLabel("grpc_method", method.path.substr(slash + 1)), ",",
                      MetricLabel("grpc_service", method.path.substr(1, slash - 1)), ",",
                      MetricLabel("grpc_type", TypeOf(method.kind)));
}

void CallMetrics(const Methods& methods, const CallTimes& times, MetricsPage* page) {
  for (const TimedMethod& timed : kTimedMethods) {
    const Method* method = methods.Find(timed.path);
    const DurationHistogram* took = method == nullptr ? nullptr : times.Find(*method);
    AddHistogram(page, timed.figure, took == nullptr ? DurationHistogram() : *took);
  }
  const std::vector<const Method*> all = methods.All();
  for (const Method* method : all) {
    if (!times.wants_all()) break;
    const DurationHistogram* took = times.Find(*method);
    if (took != nullptr) {
      AddHistogram(page, "grpc_server_handling_seconds", *took, MethodLabels(*method));
    }
  }
  for (const Method* method : all) {
    page->Counter("grpc_server_started_total", method->counts->started, MethodLabels(*method));
  }
  for (const Method* method : all) {
    for (size_t code = 0; code < kCodes.size(); ++code) {
      page->Counter(
          "grpc_server_handled_total", method->counts->handled[code],
          absl::StrCat(MetricLabel("grpc_code", kCodes[code]), ",", MethodLabels(*method)));
    }
  }
  for (const Method* method : all) {
    page->Counter("grpc_server_msg_received_total", method->counts->messages_received,
                  MethodLabels(*method));
  }
  for (const Method* method : all) {
    page->Counter("grpc_server_msg_sent_total", method->counts->messages_sent,
                  MethodLabels(*method));
  }
}

// Of those that somebody has to renew.
void CertificateMetrics(const Certificates& certificates, MetricsPage* page) {
  const std::pair<const char*, std::optional<CertificateTime>> ports[] = {
      {"port=\"client\"", certificates.ClientTime()}, {"port=\"peer\"", certificates.PeerTime()}};
  for (const auto& [port, time] : ports) {
    if (time) page->Gauge("keelson_certificate_ends_in_seconds", time->left, port);
  }
  for (const auto& [port, time] : ports) {
    if (time) page->Gauge("keelson_certificate_lifetime_seconds", time->whole, port);
  }
}

void AuditMetrics(const AuditLog* audit, MetricsPage* page) {
  if (audit != nullptr) page->Counter("keelson_audit_lines_dropped_total", audit->dropped());
}

void ZooKeeperMetrics(const zookeeper::Port* port, MetricsPage* page) {
  page->Gauge("keelson_zookeeper_enabled", port != nullptr ? 1 : 0);
  if (port == nullptr) return;
  page->Gauge("keelson_zookeeper_prefix_in_use", port->is_prefix_in_use() ? 1 : 0);
  const zookeeper::Stats& stats = port->stats();
  page->Gauge("keelson_zookeeper_connections", port->connections());
  page->Gauge("keelson_zookeeper_watches", port->watches());
  page->Gauge("keelson_zookeeper_outstanding_requests", stats.outstanding);
  page->Counter("keelson_zookeeper_responses_total", stats.responses);
  page->Counter("keelson_zookeeper_response_seconds_total",
                std::chrono::duration<double>(stats.total_latency).count());
}

void ProcessMetrics(MetricsPage* page) {
  const ProcessStats stats = ReadProcessStats();
  page->Counter("keelson_failed_call_checks_total", CallCheckReporter::failures());
  page->Counter("process_cpu_seconds_total", stats.cpu_seconds);
  page->Gauge("process_resident_memory_bytes", stats.resident_bytes);
  page->Gauge("process_virtual_memory_bytes", stats.virtual_bytes);
  page->Gauge("process_virtual_memory_max_bytes", stats.max_virtual_bytes);
  page->Counter("process_network_receive_bytes_total", stats.network_received_bytes);
  page->Counter("process_network_transmit_bytes_total", stats.network_sent_bytes);
  page->Gauge("process_open_fds", stats.open_fds);
  page->Gauge("process_max_fds", stats.max_fds);
  page->Gauge("os_fd_used", stats.open_fds);
  page->Gauge("os_fd_limit", stats.max_fds);
  page->Gauge("process_start_time_seconds", stats.start_seconds);
}

}  // namespace

void WantFiguresOfMetrics(const Methods& methods, CallTimes* times) {
  for (const TimedMethod& timed : kTimedMethods) {
    if (const Method* method = methods.Find(timed.path)) times->Want(*method);
  }
}

std::string MetricsText(const MetricsSources& sources) {
  MetricsPage page;
  ServerMetrics(sources.node, &page);
  RepairMetrics(sources.node.repair_status(), &page);
  FollowMetrics(sources.node, &page);
  FeatureMetrics(&page);
  HealthMetrics(sources.health, &page);
  ConnectionMetrics(sources.front_end, &page);
  ClientMetrics(sources, &page);
  DiskMetrics(sources.node, &page);
  StoreMetrics(sources.node, &page);
  NetworkMetrics(sources, &page);
  CallMetrics(sources.methods, sources.call_times, &page);
  CertificateMetrics(sources.certificates, &page);
  AuditMetrics(sources.audit, &page);
  ZooKeeperMetrics(sources.zookeeper, &page);
  page.Gauge("keelson_v2_enabled", sources.serves_v2 ? 1 : 0);
  ProcessMetrics(&page);
  return page.Take();
}

}  // namespace keelson::server
