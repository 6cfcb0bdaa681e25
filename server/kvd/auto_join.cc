#include "server/kvd/auto_join.h"

#include <algorithm>
#include <asio/signal_set.hpp>
#include <chrono>
#include <csignal>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "server/kvd/auto_join_rules.h"
#include "server/kvd/log_caller.h"
#include "server/kvd/member_probes.h"
#include "server/loop/asio_loop.h"
#include "server/loop/system_random.h"
#include "server/node/identity.h"
#include "server/peer/asio_peer_network.h"
#include "server/peer/tls_stream.h"
#include "storage/fs/posix_fs.h"

namespace keelson::server {
namespace {

constexpr char kRemovedMemberDirectory[] = "member.removed";

// The member's own loop and threads do not run yet, so `loop` also computes the TLS handshakes.
PeerTransportOptions WithHandshakesOn(AsioLoop& loop, PeerTransportOptions transport) {
  if (transport.tls == nullptr) return transport;
  const auto tls = std::make_shared<PeerTls>(*transport.tls);
  tls->run_beside = [&loop](const std::function<void()>& work, std::function<void()> done) {
    work();
    loop.Post(std::move(done));
  };
  transport.tls = tls;
  return transport;
}

std::string DescribeResponses(const MemberResponses& responses) {
  return absl::StrJoin(responses, "; ", [](std::string* out, const auto& entry) {
    const auto& [name, response] = entry;
    if (!response.ok()) return absl::StrAppend(out, name, ": ", response.status().message());
    absl::StrAppend(out, name, response->cluster_id == 0 ? " is empty" : " has data");
  });
}

bool IsInitializer(const KvdFlags& flags) {
  return !flags.initializer_url.empty() &&
         flags.initializer_url == flags.initial_advertise_peer_urls;
}

// Reports an empty directory on the peer port, and polls the listed members until it may start.
// The initializer does the same until the cluster has started.
class EmptyMember {
 public:
  EmptyMember(const KvdFlags& flags, std::vector<ListedMember> listed,
              PeerTransportOptions transport, const Logger& logger, NodeOptions& options)
      : flags_(flags),
        peer_urls_(SplitUrls(flags.initial_advertise_peer_urls)),
        others_(std::move(listed)),
        logger_(logger),
        options_(options),
        transport_(WithHandshakesOn(loop_, std::move(transport))),
        probes_(loop_, transport_) {
    is_listed_ =
        std::erase_if(others_, [&](const auto& one) { return one.name == flags.name; }) > 0;
    if (!flags.initializer_url.empty() && !IsInitializer(flags)) {
      others_.push_back({kInitializerName, {flags.initializer_url}});
    }
  }

  absl::Status Wait() {
    PeerIdentity self;  // The cluster id stays 0, so every peer's handshake is refused.
    self.id = raft::NodeId(1);
    self.process_nonce = 1;
    AsioPeerNetwork network(loop_, self, MakeSystemRandom(), transport_);
    PeerNetwork::Events events;
    events.on_message = [](raft::NodeId, const PeerMessage&) {};
    events.on_connected = [](const PeerHello&) {};
    events.on_closed = [](raft::NodeId) {};
    events.members = [this] { return std::vector{KnownMember{raft::NodeId(), 0, peer_urls_}}; };
    network.SetEvents(std::move(events));
    if (auto status = network.Listen(SplitUrls(flags_.listen_peer_urls)); !status.ok()) {
      return absl::Status(status.code(), absl::StrCat("--listen-peer-urls: ", status.message()));
    }

    absl::Status result;
    asio::signal_set signals(loop_.context(), SIGINT, SIGTERM);
    signals.async_wait([this, &result](const asio::error_code& error, int) {
      if (error) return;
      result = IsInitializer(flags_)
                   ? absl::AbortedError("the initializer was stopped before the cluster started")
                   : absl::CancelledError("received a signal");
      loop_.Stop();
    });
    Poll();
    loop_.Run();
    return result;
  }

 private:
  void Poll() {
    responses_.clear();
    for (const ListedMember& member : others_) {
      probes_.Ask(member, [this, &member](absl::StatusOr<ClusterMembers> response) {
        responses_.emplace(member.name, std::move(response));
        if (responses_.size() == others_.size()) OnResponses();
      });
    }
  }

  void OnResponses() {
    const absl::Status status = Decide();
    if (status.ok()) return loop_.Stop();
    const std::string members = DescribeResponses(responses_);
    if (members != logged_members_ || loop_.Now() >= next_log_) {
      logger_.Warn(kKvdCaller, "waiting with an empty data directory",
                   {{"reason", std::string(status.message())}, {"members", members}});
      logged_members_ = members;
      next_log_ = loop_.Now() + std::chrono::seconds(30);
    }
    loop_.After(options_.election_timeout / 2, [this] { Poll(); });
  }

  absl::Status Decide() {
    if (IsInitializer(flags_)) {
      if (ClusterHasStarted(responses_)) return absl::OkStatus();
      return absl::UnavailableError("the initializer runs until the members have elected a leader");
    }
    if (!is_listed_) {
      return absl::NotFoundError(absl::StrCat(
          flags_.name,
          " is in neither --initial-cluster nor --optional-members, so it can't join"));
    }

    const auto id = FindUnusedId(peer_urls_, responses_);
    if (!options_.initial_cluster_existing) {
      absl::Status first_start = CheckFirstStart(options_, others_, responses_);
      const bool cluster_exists = id.ok() || absl::IsAlreadyExists(first_start);
      if (first_start.ok() || !cluster_exists) return first_start;
      options_.initial_cluster_existing = true;  // even if the members with data go away again
    }
    KEELSON_TRY(id.status());
    options_.joined = *id;
    options_.initial_cluster[flags_.name] = peer_urls_;
    logger_.Info(kKvdCaller, "received this member's id from the cluster",
                 {{"member-id", Hex(id->member.value())}, {"cluster-id", Hex(id->cluster_id)}});
    return absl::OkStatus();
  }

  const KvdFlags& flags_;
  const std::vector<std::string> peer_urls_;
  std::vector<ListedMember> others_;
  bool is_listed_ = false;
  const Logger& logger_;
  NodeOptions& options_;
  AsioLoop loop_;
  const PeerTransportOptions transport_;
  MemberProbes probes_;
  MemberResponses responses_;
  std::string logged_members_;
  Instant next_log_;
};

}  // namespace

absl::Status AutoJoin(const KvdFlags& flags, PeerTransportOptions transport,
                      storage::FileSystem& fs, const Logger& logger, NodeOptions& options) {
  KEELSON_TRY_VALUE(listed, ListedMembersOf(flags));
  if (IsInitializer(flags)) {
    EmptyMember initializer(flags, listed, transport, logger, options);
    KEELSON_TRY(initializer.Wait());
    logger.Info(kKvdCaller, "the cluster has started, so the initializer exits");
    return absl::CancelledError("the cluster has started");
  }

  options.auto_promote = true;
  options.first_start_error = absl::OkStatus();  // --initial-cluster lacks an optional member.

  KEELSON_TRY(CheckNotRestoring(fs, options));
  for (const char* path : {"member/identity", "member/db", "member/snap"}) {
    KEELSON_TRY_VALUE(has_data, fs.Exists(storage::JoinPath(flags.data_dir, path)));
    if (!has_data && !flags.force_new_cluster) continue;
    options.initial_cluster.clear();  // The node opens the directory or refuses it.
    return absl::OkStatus();
  }

  KEELSON_TRY_VALUE(was_removed,
                    fs.Exists(storage::JoinPath(flags.data_dir, kRemovedMemberDirectory)));
  if (was_removed) {
    logger.Info(
        kKvdCaller, "this member was removed, and joins as a new one",
        {{"former-data", storage::JoinPath(flags.data_dir, kRemovedMemberDirectory) + "*"}});
  }
  if (was_removed || !options.initial_cluster.contains(flags.name)) {
    options.initial_cluster_existing = true;
  }
  return EmptyMember(flags, std::move(listed), std::move(transport), logger, options).Wait();
}

absl::Status MoveRemovedMemberAside(const KvdFlags& flags) {
  storage::PosixFileSystem fs;
  const std::string member = storage::JoinPath(flags.data_dir, "member");
  const std::string removed = storage::JoinPath(flags.data_dir, kRemovedMemberDirectory);
  KEELSON_TRY_VALUE(lock, fs.Lock(storage::JoinPath(member, "lock")));
  KEELSON_TRY_VALUE(listed, ListedMembersOf(flags));
  const auto self = std::ranges::find(listed, flags.name, &ListedMember::name);
  if (self != listed.end() && self->optional) {
    KEELSON_TRY(fs.RemoveAll(removed));
  }

  std::string target = removed;
  for (int number = 2;; ++number) {
    KEELSON_TRY_VALUE(exists, fs.Exists(target));
    if (!exists) break;
    target = absl::StrCat(removed, ".", number);
  }
  KEELSON_TRY(fs.Rename(member, target));
  return fs.SyncDirectory(flags.data_dir);
}

}  // namespace keelson::server
