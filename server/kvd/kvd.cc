#include "server/kvd/kvd.h"

#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/logger.h"
#include "base/try.h"
#include "base/view.h"
#include "server/api/methods.h"
#include "server/apply/errors.h"
#include "server/budget/budget.h"
#include "server/call/call_times.h"
#include "server/kvd/admin_token.h"
#include "server/kvd/auto_join.h"
#include "server/kvd/cache_sizes.h"
#include "server/kvd/call_check_log.h"
#include "server/kvd/certificates.h"
#include "server/kvd/client_port.h"
#include "server/kvd/debug_vars.h"
#include "server/kvd/founder_guard.h"
#include "server/kvd/http_side.h"
#include "server/kvd/initial_cluster.h"
#include "server/kvd/join.h"
#include "server/kvd/leader_wait.h"
#include "server/kvd/log_caller.h"
#include "server/kvd/lookout.h"
#include "server/kvd/loop_ring.h"
#include "server/kvd/member_reconciler.h"
#include "server/kvd/metrics.h"
#include "server/kvd/observed.h"
#include "server/kvd/other_protocols.h"
#include "server/kvd/process_stats.h"
#include "server/kvd/recent_health.h"
#include "server/kvd/request_stats.h"
#include "server/kvd/reset_auth.h"
#include "server/kvd/service_manager.h"
#include "server/kvd/start_line.h"
#include "server/kvd/tls_flags.h"
#include "server/kvd/users.h"
#include "server/kvd/zookeeper_flags.h"
#include "server/log/log_output.h"
#include "server/log/rate_limit.h"
#include "server/loop/asio_loop.h"
#include "server/loop/system_random.h"
#include "server/loop/thread_runner.h"
#include "server/loop/threaded_loop.h"
#include "server/node/node.h"
#include "server/node/removed.h"
#include "server/node/timeouts.h"
#include "server/peer/asio_peer_network.h"
#include "server/peer/tls_stream.h"
#include "server/rpc/front_end.h"
#include "server/rpc/tls_port.h"
#include "server/v3/authority_service.h"
#include "server/v3/secrets_service.h"
#include "server/v3/services.h"
#include "storage/fs/posix_fs.h"

namespace keelson::server {
namespace {

LogLevel LevelOf(const std::string& text) {
  LogLevel level = LogLevel::kInfo;
  ParseLogLevel(text, &level);
  return level;
}

}  // namespace

// Members are destroyed from the last to the first: each uses only those above it.
class Kvd::Impl {
 public:
  Impl(const KvdFlags& flags, uint32_t entry_version, const Build& build)
      : flags_(flags),
        entry_version_(entry_version),
        build_(build),
        logger_(
            LevelOf(flags.log_level), [this](std::string_view line) { WriteLog(line); }, LogTimeNow,
            flags.log_format == "console" ? LogFormat::kConsole : LogFormat::kJson),
        loop_(LoopOptions()),
        runner_(loop_, ClientThreadsOf(flags)),
        random_(MakeSystemRandom()),
        signals_(loop_.context()) {}

  ~Impl() {
    front_end_.reset();
    for (const auto& thread : {&client_handshakes_, &peer_handshakes_}) {
      if (*thread != nullptr) (*thread)->Stop();
    }
    runner_.Stop();
  }

  absl::Status Open() {
    auto log = LogOutputs::Open(flags_.log_outputs);
    if (!log.ok()) return log.status();
    log_ = *std::move(log);
    SayStart(logger_, build_, flags_, DataFormatOf(fs_, flags_.data_dir));
    for (const std::string& warning : flags_.warnings) logger_.Warn(kKvdCaller, warning);
    auto certificates = OpenCertificates(flags_, logger_);
    if (!certificates.ok()) return certificates.status();
    certificates_ = *std::move(certificates);
    auto options = NodeOptionsOf(flags_);
    if (!options.ok()) return options.status();
    KEELSON_TRY(SetCacheSizes(static_cast<uint64_t>(flags_.cache_bytes), MemoryLimit(), *options));
    logger_.Info(kKvdCaller, "chose the size of the caches",
                 {{"cache-bytes", options->block_cache_bytes + options->recent_bytes}});
    options->entry_version = entry_version_;
    options->build_version = build_.version;
    if (auto status = JoinIfFresh(&*options); !status.ok()) return status;
    runner_.Start();
    NodeSeams seams;
    seams.loop = &loop_;
    seams.runner = &runner_;
    seams.random = random_;
    seams.fs = &fs_;
    seams.logger = &logger_;
    seams.on_counted = [this](const auto& totals) { observed_.OnApplied(totals); };
    Node::Events events;
    events.on_fatal = [this](const absl::Status& status) {
      // This member was removed, or another one has its place.
      if (absl::IsFailedPrecondition(status)) AdminToken::Delete(runner_, fs_, flags_.data_dir);
      Quit(status);
    };
    events.on_ready = [this] { loop_.Post([this] { ServeWithLeader(); }); };
    auto node = Node::Open(*options, std::move(seams), std::move(events));
    if (!node.ok()) return node.status();
    node_ = *std::move(node);
    auto callers = CallerOptionsOf(flags_);
    if (!callers.ok()) return callers.status();
    node_->callers().Use(*std::move(callers));
    auto audit = AuditLog::Open(flags_, loop_, *node_);
    if (!audit.ok()) return audit.status();
    audit_ = *std::move(audit);
    MakeServices();
    if (auto status = MakeFrontEnd(); !status.ok()) return status;
    if (auto status = StartNode(); !status.ok()) return status;
    CatchSignals();
    return absl::OkStatus();
  }

  absl::Status Run() {
    TellWaiting();
    const auto flush = [this] { front_end_->FlushDirty(); };
    while (loop_.BeginTurn()) {
      front_end_->EndHeldTurn();
      services_->EndTurn(flush);
      // Writing a response may have started the next request of its connection.
      if (front_end_->EndHeldTurn()) services_->EndTurn(flush);
      loop_.EndTurn();
      front_end_->HoldTurnEnd(loop_.has_lone_events());
    }
    // A removed member would otherwise join again, and forget the signal.
    if (flags_.auto_join && signalled_ && IsMemberRemoved(result_)) return absl::OkStatus();
    return result_;
  }

 private:
  // A member that joins has to know who it is before it opens its directory.
  absl::Status JoinIfFresh(NodeOptions* options) {
    if (flags_.auto_join) return AutoJoin(flags_, PeerOptions(*options), fs_, logger_, *options);
    if (!options->initial_cluster_existing) return absl::OkStatus();
    const auto known = HasIdentity(fs_, *options);
    if (!known.ok() || *known) return known.status();
    if (!options->first_start_error.ok()) return options->first_start_error;
    constexpr int kRounds = 10;
    absl::StatusOr<NodeOptions::Joined> self = absl::UnavailableError("");
    for (int round = 0; round < kRounds && !self.ok(); ++round) {
      if (round > 0) asio::steady_timer(loop_.context(), std::chrono::milliseconds(300)).wait();
      self = AskWhoIAm(*options, [this](const std::string& url) -> absl::StatusOr<ClusterMembers> {
        const auto parsed = ParsePeerUrl(url);
        if (!parsed.ok()) return parsed.status();
        return AskForMembers(*parsed, Scaled(std::chrono::seconds(2)), certificates_.peer);
      });
    }
    if (!self.ok()) return self.status();
    options->joined = *self;
    logger_.Info(kKvdCaller, "received this member's id from the cluster",
                 {{"member-id", Hex(self->member.value())}, {"cluster-id", Hex(self->cluster_id)}});
    return absl::OkStatus();
  }

  Duration Scaled(Duration timeout) const {
    return ScaleTimeout(timeout, std::chrono::milliseconds(flags_.election_timeout));
  }

  void WriteLog(std::string_view line) {
    if (log_) log_->Write(line);
  }

  AsioLoop::Options LoopOptions() {
    AsioLoop::Options options;
    options.busy_poll = flags_.busy_poll && !HasCpuQuota();
    options.on_stall = [this](const LoopStall& stall) {
      if (!stalls_told_.Allow(static_cast<int64_t>(loop_.LiveMicros()) * 1000)) return;
      logger_.Warn(kKvdCaller, "a turn of the loop took too long",
                   {{"stage", stall.stage},
                    {"stage-ms", stall.stage_took.count() / 1000000},
                    {"took-ms", stall.turn_took.count() / 1000000},
                    {"not-told", stalls_told_.TakeHeldBack()}});
    };
    return options;
  }

  void MakeServices() {
    services_ = std::make_unique<Services>(
        *node_, loop_,
        [this](const CallContext& context, Right right) {
          observed_.OnCall(context);
          return Admit(context.certificate.get(), right);
        },
        static_cast<int>(flags_.bcrypt_cost));
    if (flags_.snapshot_format == "archive") services_->SendArchivesByDefault();
    Methods& methods = services_->methods();
    if (certificates_.authority != nullptr) ServeAuthority(methods);
    if (flags_.warning_unary_request_duration.count() > 0) {
      stats_ = std::make_unique<RequestStats>(
          logger_, flags_.warning_unary_request_duration,
          [this] { return Instant{static_cast<int64_t>(loop_.LiveMicros()) * 1000}; });
      stats_->Extend(methods);
    }
    if (audit_ != nullptr) audit_->Extend(methods);
    observed_.SetMethods(methods.All());
  }

  absl::Status MakeFrontEnd() {
    Methods& methods = services_->methods();
    FrontEndOptions options = ClientPortOptions(flags_, logger_);
    options.client_threads = ClientThreadsOf(flags_);
    options.budget = &budget_;
    // It costs two looks at the clock a call, some percent of the fastest reads.
    options.call_times = &call_times_;
    on_trouble_ = options.on_trouble;
    if (flags_.metrics == "extensive") call_times_.WantAll();
    WantFiguresOfMetrics(methods, &call_times_);
    auto protocols =
        OtherProtocols::Open(flags_, {*node_, services_->passwords(),
                                      [this](const CallerCertificate* certificate, Right right) {
                                        return Admit(certificate, right);
                                      },
                                      on_trouble_, audit_ != nullptr ? audit_->hook() : nullptr});
    if (!protocols.ok()) return protocols.status();
    protocols_ = *std::move(protocols);
    http_ = std::make_unique<HttpSide>(
        flags_,
        HttpSide::World{loop_, runner_, logger_, *node_, methods, options.max_receive_message_bytes,
                        options.call_times, certificates_.metrics,
                        [this](const CallerCertificate* certificate) {
                          return Admit(certificate, Right::kUser);
                        },
                        protocols_.v2.get()},
        NodeEndpoints::Pages{.metrics = [this] { return Metrics(); },
                             .debug_vars = [this] { return DebugVarsText(*node_, flags_); }});
    front_end_ =
        std::make_unique<FrontEnd>(loop_.context(), options, methods, http_->client_port());
    return absl::OkStatus();
  }

  std::string Metrics() {
    return MetricsText({*node_, services_->methods(), front_end_->stats(), budget_.ledger(),
                        *peers_, http_->health_counts(), observed_, call_times_, certificates_,
                        audit_.get(), protocols_.zookeeper.get(), flags_.enable_v2}) +
           (recent_ != nullptr ? recent_->Text() : "");
  }

  void ServeAuthority(Methods& methods) {
    authority_ = std::make_unique<AuthorityService>(
        *node_, *certificates_.authority,
        AuthorityService::Options{.certificates_needed = flags_.client_cert_auth,
                                  // Later, for it may be the connection of who is being answered.
                                  .on_refused = [this] { loop_.Post([this] { CloseRefused(); }); },
                                  .on_keys =
                                      [this] {
                                        if (admin_token_ != nullptr) admin_token_->Write();
                                      }});
    authority_->AddTo(methods);
    secrets_ = std::make_unique<SecretsService>(*node_, certificates_.authority->secret());
    secrets_->AddTo(methods);
    services_->GuardAuthorityKeys();
  }

  void CloseRefused() {
    front_end_->CloseWhere(
        [this](const auto& certificate) { return authority_->IsRefused(certificate); });
  }

  absl::Status Admit(const CallerCertificate* certificate, Right right) const {
    return authority_ == nullptr ? absl::OkStatus() : authority_->Admit(certificate, right);
  }

  // Runs `work` on `thread`, where handshakes keep nobody else waiting.
  auto HandshakeLane(std::unique_ptr<ThreadedLoop>& thread) {
    if (thread == nullptr) {
      thread = std::make_unique<ThreadedLoop>();
      thread->Start();
    }
    return [this, &thread](std::function<void()> work, std::function<void()> done) {
      thread->loop().Post([this, work = std::move(work), done = std::move(done)]() mutable {
        work();
        loop_.Post(std::move(done));
      });
    };
  }

  PeerTransportOptions PeerOptions(const NodeOptions& node) {
    PeerTransportOptions options;
    options.connect_timeout = Scaled(options.connect_timeout);
    options.handshake_timeout = Scaled(options.handshake_timeout);
    options.dead_after = Scaled(options.dead_after);
    if (certificates_.peer == nullptr) return options;
    const auto tls = std::make_shared<PeerTls>();
    tls->context = certificates_.peer;
    tls->run_beside = HandshakeLane(peer_handshakes_);
    tls->any_host = TakesAnyHost(flags_);
    options.tls = tls;
    for (const auto& [name, urls] : node.initial_cluster) {
      options.first_urls.insert(options.first_urls.end(), urls.begin(), urls.end());
    }
    return options;
  }

  absl::Status StartNode() {
    const Identity& identity = node_->identity();
    PeerIdentity self;
    self.cluster_id = identity.cluster_id;
    self.id = identity.member;
    self.incarnation = identity.incarnation;
    self.process_nonce = node_->boot_id();
    self.entry_version = entry_version_;
    self.peer_urls = SplitUrls(flags_.initial_advertise_peer_urls);
    PeerTransportOptions transport = PeerOptions(node_->options());
    founder_guard_ =
        std::make_unique<FounderGuard>(loop_, *node_, logger_, transport.tls,
                                       [this](const absl::Status& status) { Quit(status); });
    transport.on_stranger = [this](const PeerUrl& url) { founder_guard_->OnStranger(url); };
    transport.asks_strangers = [this] { return founder_guard_->WasAlwaysAlone(); };
    peers_ = std::make_unique<AsioPeerNetwork>(loop_, self, random_, transport);
    node_->Start(peers_.get());
    if (auto status = peers_->Listen(SplitUrls(flags_.listen_peer_urls)); !status.ok()) {
      return absl::Status(status.code(), absl::StrCat("--listen-peer-urls: ", status.message()));
    }
    if (auto status = http_->StartMonitor(); !status.ok()) return status;
    logger_.Info(kKvdCaller, "started member",
                 {{"name", flags_.name},
                  {"member-id", Hex(identity.member.value())},
                  {"cluster-id", Hex(identity.cluster_id)},
                  {"data-dir", flags_.data_dir}});
    lookout_ = std::make_unique<Lookout>(loop_, logger_, *node_, *peers_);
    recent_ = std::make_unique<RecentHealth>(loop_, [this] {
      return RecentHealth::Totals{node_->times().log_sync, node_->status().leader_changes};
    });
    if (!flags_.auto_join) return absl::OkStatus();
    KEELSON_TRY_VALUE(listed, ListedMembersOf(flags_));
    reconciler_ = std::make_unique<MemberReconciler>(
        loop_, *node_, *peers_, logger_,
        MemberReconciler::Options{std::move(listed), flags_.optional_member_timeout, transport});
    return absl::OkStatus();
  }

  void ServeWithLeader() {
    if (const Duration wait = founder_guard_->RemainingWait(); wait.count() > 0) {
      loop_.After(wait, [this] { ServeWithLeader(); });
      return;
    }
    WhenLeaderIsKnown(*node_, loop_.Now() + 2 * node_->options().election_timeout, [this] {
      // The log, or a repair, may have brought revocations since the store was opened.
      authority_ != nullptr ? authority_->CatchUp([this] { Serve(); }) : Serve();
    });
  }

  void Serve() {
    if (lookout_ == nullptr) return;  // the member is shutting down
    const auto addresses = ClientAddressesOf(flags_);
    if (!addresses.ok()) return Quit(addresses.status());
    for (const ClientAddress& address : *addresses) {
      if (auto status = Listen(address); !status.ok()) return Quit(status);
    }
    if (auto status = ListenForZooKeeper(); !status.ok()) return Quit(status);
    if (authority_ != nullptr) {
      admin_token_ = std::make_unique<AdminToken>(loop_, runner_, fs_, logger_,
                                                  *certificates_.authority, flags_.data_dir);
    }
    flags_.reset_auth ? ResetAuthOnce(*node_, fs_, logger_) : ForgetAuthReset(*node_, fs_);
    logger_.Info(kKvdCaller, "ready to serve client requests");
    TellReady();
    lookout_->ReportStatus();
  }

  absl::Status Bind(const ClientAddress& address, SessionFactory sessions) {
    std::shared_ptr<TlsPort> tls;
    if (address.tls) {
      tls = std::make_shared<TlsPort>();
      tls->context = certificates_.client;
      tls->run_beside = HandshakeLane(client_handshakes_);
      tls->plain_too = address.plain;
      tls->by_certificates = certificates_.authority != nullptr || flags_.client_cert_auth ||
                             (sessions && !flags_.trusted_ca_file.empty());
      tls->on_refused = on_trouble_;
    }
    absl::Status status = front_end_->Listen(address.endpoint, std::move(tls), std::move(sessions));
    if (status.ok()) return status;
    return absl::Status(status.code(), absl::StrCat("--", address.flag, ": ", status.message()));
  }

  absl::Status ListenForZooKeeper() {
    KEELSON_TRY_VALUE(addresses, ZooKeeperAddressesOf(flags_));
    for (const ClientAddress& address : addresses) {
      KEELSON_TRY(Bind(address, protocols_.zookeeper->sessions()));
      logger_.Info(kKvdCaller, "serving ZooKeeper's clients",
                   {{"address", front_end_->addresses().back()},
                    {"tls", !address.tls    ? "off"
                            : address.plain ? "optional"
                                            : "required"},
                    {"history-kept", flags_.auto_compaction_retention}});
    }
    return absl::OkStatus();
  }

  absl::Status Listen(const ClientAddress& address) {
    KEELSON_TRY(Bind(address, nullptr));
    const std::string at = front_end_->addresses().back();
    if (address.tls) logger_.Info(kKvdCaller, "serving client traffic securely", {{"address", at}});
    if (address.plain) {
      logger_.Info(kKvdCaller, "serving client traffic insecurely; this is strongly discouraged!",
                   {{"address", at}});
    }
    return absl::OkStatus();
  }

  void CatchSignals() {
    signals_.add(SIGINT);
    signals_.add(SIGTERM);
    signals_.async_wait([this](const asio::error_code& error, int signal) {
      if (error) return;
      signalled_ = true;
      if (reconciler_ == nullptr) return Leave(signal);
      reconciler_->WhenSafeToStop([this, signal] { Leave(signal); });
    });
  }

  // Hands leadership over, lets open calls end, then stops; within three seconds by default.
  void Leave(int signal) {
    logger_.Info(kKvdCaller, "received signal; shutting down", {{"signal", signal}});
    TellStopping();
    const bool led = node_->status().is_leader;
    if (led) {
      // Refused where there is nobody to hand over to.
      (void)node_->TransferLeadership(raft::NodeId());
    }
    const auto began = loop_.Now();
    WaitForHandOver(began, led);
  }

  void WaitForHandOver(Instant began, bool led) {
    const bool alone = node_->configuration().voters.size() < 2;
    if (node_->status().is_leader && !alone &&
        loop_.Now() - began < Scaled(std::chrono::seconds(1))) {
      loop_.After(std::chrono::milliseconds(20),
                  [this, began, led] { WaitForHandOver(began, led); });
      return;
    }
    if (led && !node_->status().is_leader) logger_.Info(kKvdCaller, "this member no longer leads");
    lookout_.reset();
    recent_.reset();
    node_->Stop(errors::Stopped());
    reconciler_.reset();
    services_->Shutdown();
    front_end_->Shutdown(std::chrono::milliseconds(1000), [this] { loop_.Stop(); });
    // Shutdown's own grace bounds it; this bounds a client that does not read.
    loop_.After(std::chrono::milliseconds(2000), [this] { loop_.Stop(); });
  }

  void Quit(const absl::Status& status) {
    result_ = status;
    loop_.Stop();
  }

  const KvdFlags flags_;
  const uint32_t entry_version_;
  const Build build_;
  std::unique_ptr<LogOutputs> log_;
  Logger logger_;
  RateLimit stalls_told_{2};
  AsioLoop loop_;
  const std::unique_ptr<CallCheckReporter> call_checks_ = LogFailedCallChecks(loop_, logger_);
  ThreadRunner runner_;
  Random random_;
  Observed observed_;
  CallTimes call_times_;
  LoopRing ring_{loop_, flags_.io_uring};
  storage::PosixFileSystem fs_{ring_.get()};
  Certificates certificates_;
  // Only where TLS is spoken: a flood of clients must not keep other members out.
  std::unique_ptr<ThreadedLoop> client_handshakes_;
  std::unique_ptr<ThreadedLoop> peer_handshakes_;
  decltype(FrontEndOptions::on_trouble) on_trouble_;  // tells of clients that are refused
  std::unique_ptr<Node> node_;
  std::unique_ptr<FounderGuard> founder_guard_;
  std::unique_ptr<AsioPeerNetwork> peers_;
  std::unique_ptr<MemberReconciler> reconciler_;  // only with --auto-join
  std::unique_ptr<Lookout> lookout_;
  std::unique_ptr<RecentHealth> recent_;
  std::unique_ptr<RequestStats> stats_;  // only where it is wanted
  std::unique_ptr<AuditLog> audit_;      // the same
  std::unique_ptr<Services> services_;
  std::unique_ptr<AuthorityService> authority_;  // these three only where the cluster is its own
  std::unique_ptr<SecretsService> secrets_;      // certificate authority
  std::unique_ptr<AdminToken> admin_token_;
  OtherProtocols protocols_;
  std::unique_ptr<HttpSide> http_;
  Budget budget_{loop_, runner_, {.read_threads = ClientThreadsOf(flags_)}};
  std::unique_ptr<FrontEnd> front_end_;
  asio::signal_set signals_;
  bool signalled_ = false;
  absl::Status result_;
};

Kvd::Kvd(const KvdFlags& flags, uint32_t entry_version, const Build& build)
    : impl_(std::make_unique<Impl>(flags, entry_version, build)) {}
Kvd::~Kvd() = default;
absl::Status Kvd::Open() { return impl_->Open(); }
absl::Status Kvd::Run() { return impl_->Run(); }

}  // namespace keelson::server
