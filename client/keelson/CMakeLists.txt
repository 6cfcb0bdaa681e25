keelson_sanitize_quickly()
# All but the binding to gRPC, so that the decisions are tested without it (and under ASan and TSan).
keelson_library(keelson_client_core
  SRCS
    access.cc
    authority.cc
    backup_log.cc
    client.cc
    cluster.cc
    event_loop.cc
    future.cc
    history.cc
    key_range.cc
    kv.cc
    lease.cc
    maintenance.cc
    outcome.cc
    range_reader.cc
    raw_calls.cc
    recovery.cc
    secrets.cc
    stm.cc
    traffic.cc
    txn.cc
    upgrade.cc
    watch.cc
    internal/convert.cc
    internal/core.cc
    internal/endpoint_monitor.cc
    internal/endpoint_set.cc
    internal/identity_files.cc
    internal/keep_alive_session.cc
    internal/login.cc
    internal/login_transport.cc
    internal/outcome_rules.cc
    internal/random_id.cc
    internal/range_feed.cc
    internal/read_call.cc
    internal/request_names.cc
    internal/rights.cc
    internal/snapshot_fetch.cc
    internal/timer_thread.cc
    internal/unary_call.cc
    internal/view.cc
    internal/watch_queue.cc
    internal/watch_resync.cc
    internal/watch_session.cc
    recipes/async.cc
    recipes/barrier.cc
    recipes/counter.cc
    recipes/double_barrier.cc
    recipes/election.cc
    recipes/fence.cc
    recipes/internal/claim.cc
    recipes/internal/patience.cc
    recipes/leader_observer.cc
    recipes/lease_session.cc
    recipes/lock.cc
    recipes/queue.cc
    recipes/registration.cc
    recipes/rw_lock.cc
  DEPS keelson_base keelson_proto OpenSSL::Crypto absl::status absl::statusor absl::strings absl::str_format
       absl::time)

if(KEELSON_WITH_GRPC)
  # The library: libkeelson.a
  keelson_library(keelson_client
    SRCS create.cc detour.cc identity.cc internal/grpc_transport.cc internal/host_credentials.cc
         internal/server_verifier.cc internal/tls_credentials.cc
    DEPS keelson_client_core gRPC::grpc++)
  add_subdirectory(package)
endif()
