#include "server/zookeeper/four_letters.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/view.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::server::zookeeper {
namespace {

// Parsers expect a build date behind the version. Keelson's builds are reproducible and have none.
std::string VersionOf(Context& context) {
  return absl::StrCat(kProtocolVersion, "-keelson-", context.node.options().build_version,
                      ", built on 1970-01-01 00:00 UTC");
}

const char* ModeOf(Context& context) {
  if (context.read_only) return "read-only";
  if (context.node.configuration().members.size() == 1) return "standalone";
  return context.node.core().IsLeader() ? "leader" : "follower";
}

int64_t WholeMillis(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

std::string AverageMillis(const Stats& stats) {
  const double total = std::chrono::duration<double, std::milli>(stats.total_latency).count();
  return absl::StrFormat("%.4f",
                         total / static_cast<double>(std::max<uint64_t>(stats.responses, 1)));
}

int64_t CountKeys(Context& context, std::string_view prefix) {
  return context.node.View()->Count(storage::KeyRange::Prefix(prefix)).value_or(0);
}

std::string ServerText(Context& context, const std::string& clients) {
  const Stats& stats = context.stats;
  return absl::StrCat(
      "Zookeeper version: ", VersionOf(context), "\n",
      context.read_only ? "READ-ONLY mode; serving only read-only clients\n" : "", clients,
      "Latency min/avg/max: ", WholeMillis(stats.min_latency), "/", AverageMillis(stats), "/",
      WholeMillis(stats.max_latency), "\nReceived: ", stats.received, "\nSent: ", stats.sent,
      "\nConnections: ", context.dispatcher.connections(), "\nOutstanding: ", stats.outstanding,
      "\nZxid: 0x", absl::Hex(context.node.store().revision()), "\nMode: ", ModeOf(context),
      "\nNode count: ", CountKeys(context, zookeeper_keys::kStat), "\n");
}

std::string FollowersText(const raft::StateView& view) {
  const auto synced =
      std::count_if(view.peers.begin(), view.peers.end(), [](const raft::PeerStatus& peer) {
        return !peer.learner && peer.recently_active && peer.mode == raft::ProgressMode::kReplicate;
      });
  const auto active =
      std::count_if(view.peers.begin(), view.peers.end(),
                    [](const raft::PeerStatus& peer) { return peer.recently_active; });
  const auto learners =
      std::count_if(view.peers.begin(), view.peers.end(), [](const raft::PeerStatus& peer) {
        return peer.learner && peer.recently_active && peer.mode == raft::ProgressMode::kReplicate;
      });
  // A sync is a read here, so the leader never has one that waits for its proposals.
  return absl::StrCat("zk_followers\t", active, "\nzk_learners\t", active,
                      "\nzk_synced_followers\t", synced, "\nzk_synced_non_voting_followers\t",
                      learners, "\nzk_synced_observers\t0\nzk_pending_syncs\t0\n");
}

std::string MonitorText(Context& context, const SlowMetrics& slow) {
  const Stats& stats = context.stats;
  Node& node = context.node;
  std::string text;
  const auto add = [&text](const char* name, const absl::AlphaNum& value) {
    absl::StrAppend(&text, "zk_", name, "\t", value, "\n");
  };
  add("version", VersionOf(context));
  add("server_state", ModeOf(context));
  add("avg_latency", AverageMillis(stats));
  add("max_latency", WholeMillis(stats.max_latency));
  add("min_latency", WholeMillis(stats.min_latency));
  add("packets_received", stats.received);
  add("packets_sent", stats.sent);
  add("num_alive_connections", context.dispatcher.connections());
  add("outstanding_requests", stats.outstanding);
  add("znode_count", CountKeys(context, zookeeper_keys::kStat));
  add("watch_count", context.dispatcher.watches().watches());
  add("global_sessions", CountKeys(context, zookeeper_keys::kSessions));
  add("local_sessions", 0);
  if (slow.ephemerals) add("ephemerals_count", *slow.ephemerals);
  if (slow.files) {
    add("open_file_descriptor_count", slow.files->count);
    add("max_file_descriptor_count", slow.files->limit);
  }
  add("approximate_data_size", node.db_size());
  add("uptime", WholeMillis(node.loop().Now() - context.started));
  add("quorum_size", node.configuration().voters.size());
  if (node.configuration().members.size() > 1 && node.HasLeader()) {
    add("peer_state", node.core().IsLeader() ? "leading - broadcast" : "following - broadcast");
  }
  const bool has_followers = node.core().IsLeader() && node.configuration().members.size() > 1;
  return has_followers ? text + FollowersText(node.core().View()) : text;
}

std::string ConfigurationText(Context& context) {
  const Options& options = context.options;
  return absl::StrCat("clientPort=", options.plain_port.empty() ? "-1" : options.plain_port,
                      "\nsecureClientPort=", options.tls_port.empty() ? "-1" : options.tls_port,
                      "\nmaxClientCnxns=", options.max_client_connections,
                      "\nminSessionTimeout=", options.min_session_timeout.count(),
                      "\nmaxSessionTimeout=", options.max_session_timeout.count(), "\n");
}

std::string WatchesText(const WatchTable& table) {
  return absl::StrCat(table.connections(), " connections watching ", table.paths(),
                      " paths\nTotal watches:", table.watches(), "\n");
}

bool IsServing(Context& context) {
  Node& node = context.node;
  return context.can_serve() && (context.read_only || node.HasLeader()) &&
         node.facts().version() >= kProtocolsVersion && !IsPrefixInUse(node);
}

// The response to every command but the `mntr` of a member that serves.
std::string TextOf(const FourLetterCommand& command, Context& context) {
  const std::string_view word = command.word;
  if (word == "ruok") return "imok";
  if (word == "gtmk") return "306";  // ZooKeeper's default trace mask
  if (word == "envi")
    return absl::StrCat("Environment:\nzookeeper.version=", VersionOf(context), "\n");
  if (word == "isro") return !IsServing(context) ? "null" : context.read_only ? "ro" : "rw";
  if (word != "srvr" && word != "stat" && word != "mntr" && word != "conf" && word != "wchs" &&
      (word != "cons" || !command.shows_clients)) {
    return absl::StrCat(ToAbsl(word), " is not executed because it is not in the whitelist.\n");
  }
  if (!IsServing(context)) return "This ZooKeeper instance is not currently serving requests\n";
  if (word == "conf") return ConfigurationText(context);
  if (word == "wchs") return WatchesText(context.dispatcher.watches());
  if (word == "cons") return context.clients.Text(Clients::Detail::kSessions) + "\n";
  if (word == "srvr") return ServerText(context, "");
  const std::string clients =
      command.shows_clients ? context.clients.Text(Clients::Detail::kCounters) : "";
  return ServerText(context, absl::StrCat("Clients:\n", clients, "\n"));
}

}  // namespace

bool IsPrefixInUse(Node& node) {
  const storage::ReadViewPtr view = node.View();
  return view->Get(zookeeper_keys::kRootStat).value_or(nullptr) == nullptr &&
         view->Count(storage::KeyRange::Prefix(zookeeper_keys::kRoot)).value_or(1) > 0;
}

bool IsFourLetterWord(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(),
                     [](char byte) { return byte >= 'a' && byte <= 'z'; });
}

void RunFourLetterWord(const FourLetterCommand& command, Context& context,
                       std::function<void(const std::string&)> respond) {
  if (command.word != "mntr" || !IsServing(context)) return respond(TextOf(command, context));
  context.slow_metrics.Read([&context, respond = std::move(respond)](const SlowMetrics& slow) {
    respond(MonitorText(context, slow));
  });
}

}  // namespace keelson::server::zookeeper
