#include "cluster/kvagent/twin_guard.h"

#include <unistd.h>

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "cluster/kvagent/host_network_reader.h"
#include "cluster/kvagent/identity_keeper.h"
#include "cluster/kvagent/log.h"
#include "cluster/kvagent/network_keeper.h"
#include "cluster/model/keys.h"
#include "cluster/net/network.h"

namespace keelson::agent {
namespace {

// Exists from the discovery of a twin until it has gone, or until a reboot.
std::string TwinMarkFile(const AgentFlags& flags) { return flags.run_directory + "/twin"; }

bool LacksGivenAddress(const AgentFlags& flags) {
  return !flags.address.empty() && !HostNetworkReader(flags).Read().has_address;
}

// Returns nothing if the host is not live, or if the store does not respond.
std::optional<int64_t> LeaseOfHost(const AgentFlags& flags, const client::Client& client) {
  const auto live = client.kv().Get(client::KeyRange::Key(model::LiveKey(flags.name)), {},
                                    {.timeout = absl::Seconds(2)});
  if (!live.ok() || live->kvs.empty()) return std::nullopt;
  return live->kvs.front().lease;
}

// Two agents of one host replace each other's lease every few seconds. A single agent needs the
// lease's whole lifetime to lose it.
bool IsLeaseContested(const AgentFlags& flags, const client::Client& client) {
  constexpr int kPolls = 8;
  constexpr int kMinChanges = 4;
  int changes = 0;
  std::optional<int64_t> last;
  for (int poll = 0; poll < kPolls && changes < kMinChanges; ++poll) {
    absl::SleepFor(absl::Milliseconds(1300));
    const std::optional<int64_t> lease = LeaseOfHost(flags, client);
    if (lease && last && lease != last) ++changes;
    if (lease) last = lease;
  }
  return changes >= kMinChanges;
}

}  // namespace

bool MayBeTwin(const AgentFlags& flags) {
  if (::access(TwinMarkFile(flags).c_str(), F_OK) == 0) return true;
  // After the first start of a boot, the lease may be this machine's, which an upgrade renews.
  return ::access(NetworkOf(flags).control_socket.c_str(), F_OK) != 0 && LacksGivenAddress(flags);
}

absl::Status RefuseTwin(const AgentFlags& flags, const client::Client& client) {
  // A new leader of the store extends a lease, so one may outlast its holder by more than its 10 s.
  const absl::Time deadline = absl::Now() + absl::Seconds(25);
  for (; absl::Now() < deadline; absl::SleepFor(absl::Seconds(1))) {
    if (LeaseOfHost(flags, client)) continue;
    ::unlink(TwinMarkFile(flags).c_str());
    return absl::OkStatus();
  }
  StopOwnContainers(flags);
  const absl::Status removed = net::RemoveNetwork(NetworkOf(flags));
  if (!removed.ok()) AgentLog(Log).Warn("can't remove the containers' network", removed);
  return absl::FailedPreconditionError(absl::StrCat(
      "another machine runs as the host ", flags.name,
      ", so this one runs no container. If it is a copy, switch it off or reinstall it"));
}

bool WatchForTwin(const AgentFlags& flags, const client::Client& client) {
  // A machine that has the given address is the original.
  for (int round = 0; flags.address.empty() ? round < 2 : LacksGivenAddress(flags); ++round) {
    if (!IsLeaseContested(flags, client)) continue;
    const absl::Status marked = WriteFileAtomically(TwinMarkFile(flags), "", {.durable = false});
    if (!marked.ok()) AgentLog(Log).Warn("can't record that this host runs twice", marked);
    return true;
  }
  return false;
}

}  // namespace keelson::agent
