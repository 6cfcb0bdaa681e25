// The settings of kvd: etcd's flags, in Go's syntax, each also as an environment variable, or all
// of them from a configuration file.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/kvd/flag_urls.h"

namespace keelson::server {

// What the flags say; the names are the flags' (server/kvd/flag_table.cc says what each is).
struct KvdFlags {
  using Time = std::chrono::nanoseconds;

  std::string name = "default";
  std::string data_dir;  // "" = NAME.etcd
  bool busy_poll = true;
  int64_t client_threads = -1;  // -1: by the number of cores
  bool io_uring = true;
  std::string wal_dir;  // "" = in the data directory
  std::string listen_client_urls = "http://localhost:2379";
  std::string listen_client_http_urls;
  std::string listen_metrics_urls;
  std::string metrics = "basic";
  std::string listen_peer_urls = "http://localhost:2380";
  std::string advertise_client_urls = "http://localhost:2379";
  std::string initial_advertise_peer_urls = "http://localhost:2380";
  std::string initial_cluster;  // "" = NAME=INITIAL_ADVERTISE_PEER_URLS
  std::string initial_cluster_state = "new";
  std::string initial_cluster_token = "etcd-cluster";
  bool force_new_cluster = false;
  bool strict_reconfig_check = true;
  int64_t max_learners = 1;
  bool auto_promote = false;
  bool auto_join = false;
  std::string initializer_url;
  std::string optional_members;
  Time optional_member_timeout = std::chrono::minutes(1);

  int64_t heartbeat_interval = 100;  // ms
  int64_t election_timeout = 1000;   // ms
  int64_t snapshot_catchup_entries = 5000;

  int64_t quota_backend_bytes = 0;
  int64_t cache_bytes = 0;
  int64_t max_delete_bytes = 0;
  int64_t max_txn_ops = 128;
  int64_t max_request_bytes = 1572864;
  int64_t max_concurrent_streams = UINT32_MAX;
  Time grpc_keepalive_min_time = std::chrono::seconds(5);
  Time grpc_keepalive_interval = std::chrono::hours(2);
  Time grpc_keepalive_timeout = std::chrono::seconds(20);

  std::string snapshot_format = "etcd";
  std::string auto_compaction_mode = "periodic";
  std::string auto_compaction_retention = "0";
  Time watch_progress_notify_interval = std::chrono::minutes(10);
  Time corrupt_check_time = std::chrono::nanoseconds(0);

  bool enable_grpc_gateway = true;
  bool enable_v2 = false;
  std::string cors = "*";
  std::string host_whitelist = "*";
  std::string api_version = "3.6.0";  // as kApiVersion

  std::string listen_zookeeper_urls;
  Time zookeeper_min_session_timeout = std::chrono::seconds(4);
  Time zookeeper_max_session_timeout = std::chrono::seconds(40);
  Time zookeeper_reap_interval = std::chrono::minutes(1);
  int64_t zookeeper_max_request_bytes = 1048575;
  int64_t zookeeper_max_client_connections = 8192;
  std::string zookeeper_super_digest;
  std::string zookeeper_jaas_file;
  bool zookeeper_require_sasl = false;
  bool compaction_yields_to_quota =
      false;  // not a flag: the retention is the ZooKeeper port's default

  // TLS: of the client and metrics ports, then between members.
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;
  std::string client_crl_file;
  std::string client_cert_allowed_cn;
  std::string client_cert_allowed_hostname;
  bool client_cert_auth = false;
  bool auto_tls = false;
  std::string peer_cert_file;
  std::string peer_key_file;
  std::string peer_client_cert_file;
  std::string peer_client_key_file;
  std::string peer_trusted_ca_file;
  std::string peer_crl_file;
  std::string peer_cert_allowed_cn;
  std::string peer_cert_allowed_hostname;
  bool peer_client_cert_auth = false;
  bool peer_auto_tls = false;
  bool peer_skip_client_san_verification = false;
  std::string cipher_suites;
  std::string tls_min_version = "TLS1.2";
  std::string tls_max_version;
  int64_t self_signed_cert_validity = 1;  // years
  std::string cluster_secret_file;
  Time certificate_ttl = std::chrono::hours(7 * 24);

  // Users, and the record of what they do.
  std::string auth_token = "simple";
  int64_t auth_token_ttl = 300;  // seconds
  int64_t bcrypt_cost = 10;
  bool reset_auth = false;
  std::string audit_log;
  std::string audit_log_calls = "changes";

  std::string log_level = "info";
  std::string log_format = "json";
  std::string log_outputs = "default";
  Time warning_apply_duration = std::chrono::milliseconds(100);
  Time warning_unary_request_duration = std::chrono::nanoseconds(0);

  std::string feature_gates;
  std::string config_file;
  bool version = false;
  bool help = false;

  // The text of each flag that was given, from any source, by its name.
  std::map<std::string, std::string> given_values = {};

  // What to tell once there is a log: variables that nobody reads, flags without effect.
  std::vector<std::string> warnings = {};
};

// Reads a whole file; the error names it.
using ReadFile = std::function<absl::StatusOr<std::string>(const std::string& path)>;
absl::StatusOr<std::string> ReadWholeFile(const std::string& path);

// Parses argv[1..], and of `environment` ("NAME=VALUE") what begins with ETCD_: --max-txn-ops is
// also ETCD_MAX_TXN_OPS. A flag goes before its variable. With --config-file the file alone counts.
// The error has a line for each thing that is wrong. InvalidArgument for an unknown flag (with the
// nearest right one) or a bad value; FailedPrecondition for flags that can't go together, or ask
// for what this version lacks; OutOfRange for an argument that is no flag; else what `read` says.
absl::StatusOr<KvdFlags> ParseFlags(const std::vector<std::string>& arguments,
                                    const std::vector<std::string>& environment = {},
                                    const ReadFile& read = ReadWholeFile);

// The text of --help.
std::string HelpText();

}  // namespace keelson::server
