#include "server/kvd/flag_table.h"

#include <algorithm>
#include <numeric>
#include <vector>

namespace keelson::server {
namespace {

constexpr std::string_view kExperimental = "experimental-";

constexpr Flag kMember[] = {
    {"name", &KvdFlags::name, "name of this member, unique in the cluster"},
    {"data-dir", &KvdFlags::data_dir, "directory of this member's data (default NAME.etcd)"},
    {"wal-dir", &KvdFlags::wal_dir, "directory of the write-ahead log, if it has its own disk"},
    {"listen-client-urls", &KvdFlags::listen_client_urls,
     "URLs to serve clients on: http[s]://HOST:PORT or unix[s]://PATH"},
    {"listen-client-http-urls", &KvdFlags::listen_client_http_urls,
     "further URLs for clients that speak plain HTTP"},
    {"listen-metrics-urls", &KvdFlags::listen_metrics_urls,
     "URLs that serve only /metrics and the health checks"},
    {"metrics", &KvdFlags::metrics, "basic, or extensive to add latency histograms of calls"},
    {"listen-peer-urls", &KvdFlags::listen_peer_urls,
     "URLs to serve other members on: http[s]://HOST:PORT or unix[s]://PATH"},
    {"heartbeat-interval", &KvdFlags::heartbeat_interval, "milliseconds between heartbeats"},
    {"election-timeout", &KvdFlags::election_timeout,
     "milliseconds without a leader before an election"},
    {"snapshot-catchup-entries", &KvdFlags::snapshot_catchup_entries,
     "entries of the log kept for members that lag", true},
    {"busy-poll", &KvdFlags::busy_poll,
     "under load, poll an idle core for 0.2 ms before sleeping; never under a CPU quota"},
    {"client-threads", &KvdFlags::client_threads,
     "threads for clients' TLS, parsing and long reads (-1 = by the number of cores)"},
    {"io-uring", &KvdFlags::io_uring,
     "submit small log writes with io_uring, if the kernel and the disk support it"},
    {"config-file", &KvdFlags::config_file,
     "YAML file with flags as keys; other flags and variables are then not read"},
};

constexpr Flag kCluster[] = {
    {"advertise-client-urls", &KvdFlags::advertise_client_urls,
     "URLs at which clients reach this member"},
    {"initial-advertise-peer-urls", &KvdFlags::initial_advertise_peer_urls,
     "URLs at which other members reach this member"},
    {"initial-cluster", &KvdFlags::initial_cluster,
     "all members of a new cluster: NAME=PEER-URL,..."},
    {"initial-cluster-state", &KvdFlags::initial_cluster_state,
     "new, or existing for a member that joins"},
    {"initial-cluster-token", &KvdFlags::initial_cluster_token,
     "distinguishes clusters that use the same URLs"},
    {"strict-reconfig-check", &KvdFlags::strict_reconfig_check,
     "refuse changes of members that would cost the quorum"},
    {"max-learners", &KvdFlags::max_learners, "maximum number of learners", true},
    {"auto-promote", &KvdFlags::auto_promote,
     "as leader, make learners voters once they have caught up"},
    {"auto-join", &KvdFlags::auto_join,
     "add or replace listed members that start with an empty directory; set it on all members"},
    {"initializer-url", &KvdFlags::initializer_url,
     "with --auto-join, start a new cluster only while a kvd with this peer URL runs"},
    {"optional-members", &KvdFlags::optional_members,
     "further members that may come and go with --auto-join: NAME=PEER-URL,..."},
    {"optional-member-timeout", &KvdFlags::optional_member_timeout,
     "time after which the leader removes an absent optional member"},
    {"force-new-cluster", &KvdFlags::force_new_cluster,
     "disaster recovery: keep the data, be the only member"},
};

constexpr Flag kLimits[] = {
    {"quota-backend-bytes", &KvdFlags::quota_backend_bytes,
     "size above which writes are refused (0 = 50 GB, negative = no limit)"},
    {"cache-bytes", &KvdFlags::cache_bytes,
     "memory for the store's caches (0 = 160 MiB, at most an eighth of the memory limit)"},
    {"max-delete-bytes", &KvdFlags::max_delete_bytes,
     "maximum size of the ranges that one write deletes or reads (0 = 256 MiB in a store above 2 "
     "GiB with the default quota, negative = no limit)"},
    {"max-txn-ops", &KvdFlags::max_txn_ops, "maximum number of operations in a transaction"},
    {"max-request-bytes", &KvdFlags::max_request_bytes, "maximum size of a request"},
    {"max-concurrent-streams", &KvdFlags::max_concurrent_streams,
     "maximum number of concurrent calls on a connection"},
    {"grpc-keepalive-min-time", &KvdFlags::grpc_keepalive_min_time,
     "disconnect clients that ping more often than this"},
    {"grpc-keepalive-interval", &KvdFlags::grpc_keepalive_interval,
     "ping a silent client after this time (0 = never)"},
    {"grpc-keepalive-timeout", &KvdFlags::grpc_keepalive_timeout,
     "close the connection if the ping gets no response within this time"},
};

constexpr Flag kUpkeep[] = {
    {"auto-compaction-mode", &KvdFlags::auto_compaction_mode,
     "periodic: keep a time of history; revision: keep a number of revisions"},
    {"auto-compaction-retention", &KvdFlags::auto_compaction_retention,
     "history to keep, such as 72h or 1000; in periodic mode a number means hours (0 = keep all)"},
    {"snapshot-format", &KvdFlags::snapshot_format,
     "the file that etcd's clients save: etcd (etcd's own) or archive (Keelson's, faster)"},
    {"watch-progress-notify-interval", &KvdFlags::watch_progress_notify_interval,
     "interval of progress notifications for watchers that request them", true},
    {"corrupt-check-time", &KvdFlags::corrupt_check_time,
     "how often members compare their data (0 = all the time, at low cost)", true},
};

constexpr Flag kHttp[] = {
    {"enable-grpc-gateway", &KvdFlags::enable_grpc_gateway, "serve the API as JSON, too"},
    {"enable-v2", &KvdFlags::enable_v2, "serve etcd's v2 API below /v2/, on the same keys as v3"},
    {"cors", &KvdFlags::cors, "origins whose web pages may call: * or a list"},
    {"host-whitelist", &KvdFlags::host_whitelist,
     "host names that requests without TLS may use: * or a list"},
    {"api-version", &KvdFlags::api_version,
     "etcd version to report, for clients that require a certain one"},
};

constexpr Flag kZooKeeper[] = {
    {"listen-zookeeper-urls", &KvdFlags::listen_zookeeper_urls,
     "URLs to serve ZooKeeper's clients on: tcp://HOST:PORT or tls://HOST:PORT. Unless "
     "--auto-compaction-retention is given, a store without other keys then keeps one hour of "
     "history"},
    {"zookeeper-min-session-timeout", &KvdFlags::zookeeper_min_session_timeout,
     "shortest session timeout that a client gets"},
    {"zookeeper-max-session-timeout", &KvdFlags::zookeeper_max_session_timeout,
     "longest session timeout that a client gets"},
    {"zookeeper-reap-interval", &KvdFlags::zookeeper_reap_interval,
     "how often empty containers and expired TTL nodes are deleted (at least 20ms)"},
    {"zookeeper-max-request-bytes", &KvdFlags::zookeeper_max_request_bytes,
     "largest request, as ZooKeeper's jute.maxbuffer"},
    {"zookeeper-max-client-connections", &KvdFlags::zookeeper_max_client_connections,
     "connections of one address, as ZooKeeper's maxClientCnxns; 0: no limit"},
    {"zookeeper-super-digest", &KvdFlags::zookeeper_super_digest,
     "USER:HASH of a digest that passes every ACL"},
    {"zookeeper-jaas-file", &KvdFlags::zookeeper_jaas_file,
     "JAAS file whose section Server has the users of SASL DIGEST-MD5"},
    {"zookeeper-require-sasl", &KvdFlags::zookeeper_require_sasl,
     "close connections that have not authenticated by SASL"},
};

constexpr Flag kTls[] = {
    {"cert-file", &KvdFlags::cert_file,
     "certificate of the client port (PEM); all TLS files are reloaded when they change"},
    {"key-file", &KvdFlags::key_file, "private key of that certificate"},
    {"trusted-ca-file", &KvdFlags::trusted_ca_file,
     "CA certificates; clients then need a certificate that one of them has signed"},
    {"client-cert-auth", &KvdFlags::client_cert_auth, "require client certificates"},
    {"client-crl-file", &KvdFlags::client_crl_file, "revoked certificates of clients"},
    {"client-cert-allowed-cn", &KvdFlags::client_cert_allowed_cn,
     "common names that clients' certificates may have"},
    {"client-cert-allowed-hostname", &KvdFlags::client_cert_allowed_hostname,
     "host names that those certificates may have"},
    {"auto-tls", &KvdFlags::auto_tls, "serve clients with a self-signed certificate"},
    {"peer-cert-file", &KvdFlags::peer_cert_file, "certificate of the peer port"},
    {"peer-key-file", &KvdFlags::peer_key_file, "private key of that certificate"},
    {"peer-client-cert-file", &KvdFlags::peer_client_cert_file,
     "certificate for connections to other members (default: --peer-cert-file)"},
    {"peer-client-key-file", &KvdFlags::peer_client_key_file, "private key of that certificate"},
    {"peer-trusted-ca-file", &KvdFlags::peer_trusted_ca_file,
     "CA certificates that verify other members"},
    {"peer-client-cert-auth", &KvdFlags::peer_client_cert_auth,
     "require certificates from other members"},
    {"peer-crl-file", &KvdFlags::peer_crl_file, "revoked certificates of members"},
    {"peer-cert-allowed-cn", &KvdFlags::peer_cert_allowed_cn,
     "common names that members' certificates may have, in place of a host of their peer URLs"},
    {"peer-cert-allowed-hostname", &KvdFlags::peer_cert_allowed_hostname,
     "host names that those certificates may have"},
    {"peer-skip-client-san-verification", &KvdFlags::peer_skip_client_san_verification,
     "accept any certificate of a trusted CA as a member's", true},
    {"peer-auto-tls", &KvdFlags::peer_auto_tls,
     "encrypt the traffic between members with self-signed certificates"},
    {"cluster-secret-file", &KvdFlags::cluster_secret_file,
     "a secret that all members share: makes the cluster its own certificate authority, for "
     "https://"
     " URLs that have no certificate, and for `kvctl login`"},
    {"certificate-ttl", &KvdFlags::certificate_ttl,
     "lifetime of the certificates of the cluster's CA; they are renewed automatically"},
    {"cipher-suites", &KvdFlags::cipher_suites,
     "cipher suites for TLS 1.2, by Go's names (default: all secure ones)"},
    {"tls-min-version", &KvdFlags::tls_min_version, "TLS1.2 or TLS1.3"},
    {"tls-max-version", &KvdFlags::tls_max_version, "TLS1.2 or TLS1.3 (default: the newest)"},
    {"self-signed-cert-validity", &KvdFlags::self_signed_cert_validity,
     "lifetime of the certificates of --auto-tls and --peer-auto-tls, in years"},
};

constexpr Flag kUsers[] = {
    {"auth-token", &KvdFlags::auth_token,
     "type of the tokens of logins: simple, or "
     "jwt,sign-method=RS256,priv-key=FILE[,pub-key=FILE][,ttl=5m]"},
    {"auth-token-ttl", &KvdFlags::auth_token_ttl,
     "seconds after which an unused simple token expires"},
    {"bcrypt-cost", &KvdFlags::bcrypt_cost,
     "cost of hashing a password, 4 to 31: each step doubles the time"},
    {"reset-auth", &KvdFlags::reset_auth,
     "disable authentication once this member serves; use it if root's password is lost"},
    {"audit-log", &KvdFlags::audit_log,
     "file, or stderr, for a line of JSON with the user, address and result of each call"},
    {"audit-log-calls", &KvdFlags::audit_log_calls,
     "calls to log: denied, changes (which includes denied calls) or all"},
};

constexpr Flag kLogs[] = {
    {"log-level", &KvdFlags::log_level, "debug, info, warn, error, panic or fatal"},
    {"log-format", &KvdFlags::log_format, "json, or console for plain text"},
    {"log-outputs", &KvdFlags::log_outputs,
     "default (stderr), stdout, stderr, systemd/journal or files, separated by commas"},
    {"warning-apply-duration", &KvdFlags::warning_apply_duration,
     "log a warning for requests that take longer", true},
    {"warning-unary-request-duration", &KvdFlags::warning_unary_request_duration,
     "also log \"request stats\" for calls that take longer (0 = never)", true},
    {"feature-gates", &KvdFlags::feature_gates,
     "etcd's feature gates as NAME=true,...; they have no effect"},
    {"version", &KvdFlags::version, "print the version and exit"},
    {"help", &KvdFlags::help, "print this help and exit"},
};

constexpr NoEffect kBool{.is_bool = true};
constexpr NoEffect kValue{.is_bool = false};

constexpr Flag kNoEffect[] = {
    {"snapshot-count", kValue, "the store flushes by bytes, not by entries"},
    {"max-snapshots", kValue, "checkpoints are removed by themselves"},
    {"max-wals", kValue, "log segments are recycled by themselves"},
    {"initial-election-tick-advance", kBool, "a member that starts waits as it must"},
    {"pre-vote", kBool, "pre-vote is always on"},
    {"backend-batch-limit", kValue, "batches end with the turn of the loop"},
    {"backend-batch-interval", kValue, "batches end with the turn of the loop"},
    {"backend-bbolt-freelist-type", kValue, "there is no bbolt", true},
    {"bootstrap-defrag-threshold-megabytes", kValue, "nothing needs to be defragmented", true},
    {"compaction-batch-limit", kValue, "history is dropped by files", true},
    {"compaction-sleep-interval", kValue, "history is dropped by files", true},
    {"compact-hash-check-time", kValue, "see --corrupt-check-time", true},
    {"downgrade-check-time", kValue, "there are no downgrades", true},
    {"raft-read-timeout", kValue, "broken connections are noticed by heartbeats"},
    {"raft-write-timeout", kValue, "broken connections are noticed by heartbeats"},
    {"memory-mlock", kBool, "memory stays small by itself", true},
    {"unsafe-no-fsync", kBool, "every write is on the disk before it is acknowledged"},
    {"socket-reuse-port", kBool, "one process has the port"},
    {"socket-reuse-address", kBool, "always on"},
    {"enable-pprof", kBool, "use perf; the binary has frame pointers"},
    {"logger", kValue, "one kind of log only"},
    {"debug", kBool, "use --log-level=debug"},
    {"log-package-levels", kValue, "use --log-level"},
    {"enable-log-rotation", kBool, "use logrotate: a file that was moved is reopened"},
    {"log-rotation-config-json", kValue, "use logrotate: a file that was moved is reopened"},
    {"enable-distributed-tracing", kBool, "slow requests are logged with their stages", true},
    {"distributed-tracing-address", kValue, "slow requests are logged with their stages", true},
    {"distributed-tracing-service-name", kValue, "see --enable-distributed-tracing", true},
    {"distributed-tracing-instance-id", kValue, "see --enable-distributed-tracing", true},
    {"distributed-tracing-sampling-rate", kValue, "see --enable-distributed-tracing", true},
    {"client-cert-file", kValue, "kvd connects to no client port"},
    {"client-key-file", kValue, "kvd connects to no client port"},
    {"skip-client-san-verification", kBool, "clients may come from anywhere"},
    {"v2-deprecation", kValue, "there is no v2 store"},
    {"experimental-enable-v2v3", kValue, "--enable-v2 serves v2 on the keys of v3"},
    {"experimental-initial-corrupt-check", kBool, "every read of the disk is checked"},
    {"experimental-compact-hash-check-enabled", kBool, "see --corrupt-check-time"},
    {"experimental-enable-lease-checkpoint", kBool, "always on"},
    {"experimental-enable-lease-checkpoint-persist", kBool, "always on"},
    {"experimental-stop-grpc-service-on-defrag", kBool, "defragmenting stops nothing"},
    {"experimental-txn-mode-write-with-shared-buffer", kBool, "there is no such buffer"},
    {"proxy-failure-wait", kValue, "there is no proxy mode"},
    {"proxy-refresh-interval", kValue, "there is no proxy mode"},
    {"proxy-dial-timeout", kValue, "there is no proxy mode"},
    {"proxy-write-timeout", kValue, "there is no proxy mode"},
    {"proxy-read-timeout", kValue, "there is no proxy mode"},
    {"discovery-fallback", kValue, "there is no discovery"},
    {"discovery-proxy", kValue, "there is no discovery"},
    {"discovery-dial-timeout", kValue, "there is no discovery"},
    {"discovery-request-timeout", kValue, "there is no discovery"},
    {"discovery-keepalive-time", kValue, "there is no discovery"},
    {"discovery-keepalive-timeout", kValue, "there is no discovery"},
    {"discovery-insecure-transport", kBool, "there is no discovery"},
    {"discovery-insecure-skip-tls-verify", kBool, "there is no discovery"},
};

constexpr Refused kValueRefused;
constexpr std::string_view kNoDiscovery = "list the members by --initial-cluster";
constexpr std::string_view kNoProxy = "kvd is always a member, never a proxy";

constexpr Flag kRefused[] = {
    {"ca-file", kValueRefused, "it is --trusted-ca-file now"},
    {"peer-ca-file", kValueRefused, "it is --peer-trusted-ca-file now"},
    {"proxy", Refused{.harmless = "off"}, kNoProxy},
    {"discovery", kValueRefused, kNoDiscovery},
    {"discovery-token", kValueRefused, kNoDiscovery},
    {"discovery-endpoints", kValueRefused, kNoDiscovery},
    {"discovery-srv", kValueRefused, kNoDiscovery},
    {"discovery-srv-name", kValueRefused, kNoDiscovery},
    {"discovery-cert", kValueRefused, kNoDiscovery},
    {"discovery-key", kValueRefused, kNoDiscovery},
    {"discovery-cacert", kValueRefused, kNoDiscovery},
    {"discovery-user", kValueRefused, kNoDiscovery},
    {"discovery-password", kValueRefused, kNoDiscovery},
};

// Flags of the first releases, which etcd takes and ignores to this day.
constexpr NoEffect kAnything{.is_bool = true, .any_value = true};
constexpr std::string_view kIgnored = "etcd ignores it, too";

constexpr Flag kForgotten[] = {
    {"cluster-active-size", kAnything, kIgnored},
    {"cluster-remove-delay", kAnything, kIgnored},
    {"cluster-sync-interval", kAnything, kIgnored},
    {"config", kAnything, kIgnored},
    {"force", kAnything, kIgnored},
    {"max-result-buffer", kAnything, kIgnored},
    {"max-retry-attempts", kAnything, kIgnored},
    {"peer-heartbeat-interval", kAnything, kIgnored},
    {"peer-election-timeout", kAnything, kIgnored},
    {"retry-interval", kAnything, kIgnored},
    {"snapshot", kAnything, kIgnored},
    {"v", kAnything, kIgnored},
    {"vv", kAnything, kIgnored},
};

// Other names of flags, as some releases or files of etcd have them.
struct OtherName {
  std::string_view other;
  std::string_view name;
};
constexpr OtherName kOtherNames[] = {
    {"log-output", "log-outputs"},
    {"experimental-snapshot-catch-up-entries", "snapshot-catchup-entries"},
};

constexpr FlagSection kSections[] = {
    {"Member", kMember},
    {"Cluster", kCluster},
    {"Limits", kLimits},
    {"Maintenance", kUpkeep},
    {"HTTP", kHttp},
    {"ZooKeeper", kZooKeeper},
    {"TLS", kTls},
    {"Users", kUsers},
    {"Logs and others", kLogs},
    {"Accepted for compatibility with etcd, without effect", kNoEffect},
    {"Accepted and ignored, as in etcd", kForgotten},
    {"Not supported; kvd refuses to start with them", kRefused},
};

size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t up = row[j];
      row[j] = std::min({up + 1, row[j - 1] + 1, diagonal + (a[i - 1] == b[j - 1] ? 0 : 1)});
      diagonal = up;
    }
  }
  return row[b.size()];
}

}  // namespace

std::span<const FlagSection> FlagSections() { return kSections; }

const Flag* FindFlag(std::string_view name) {
  for (const OtherName& other : kOtherNames) {
    if (name == other.other) name = other.name;
  }
  const bool older = name.substr(0, kExperimental.size()) == kExperimental;
  const Flag* renamed = nullptr;
  for (const FlagSection& section : kSections) {
    for (const Flag& flag : section.flags) {
      if (flag.name == name) return &flag;
      if (older && flag.was_experimental && flag.name == name.substr(kExperimental.size())) {
        renamed = &flag;
      }
    }
  }
  return renamed;
}

std::string_view NearestFlag(std::string_view name) {
  std::string_view nearest;
  for (const FlagSection& section : kSections) {
    for (const Flag& flag : section.flags) {
      if (nearest.empty() || EditDistance(name, flag.name) < EditDistance(name, nearest)) {
        nearest = flag.name;
      }
    }
  }
  return nearest;
}

}  // namespace keelson::server
