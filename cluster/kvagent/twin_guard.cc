#include "cluster/kvagent/twin_guard.h"

#include <unistd.h>

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/try.h"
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

// Exists from a refusal until the user removes it, or until the agent joins again.
std::string RefusalMarkFile(const AgentFlags& flags) { return IdentityDirectory(flags) + "/twin"; }

bool Exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

bool LacksGivenAddress(const AgentFlags& flags) {
  return !flags.address.empty() && !HostNetworkReader(flags).Read().has_address;
}

struct Liveness {
  std::optional<int64_t> lease;  // Nothing if the host is not live.
  uint64_t term = 0;
};

absl::StatusOr<Liveness> ReadLiveness(const AgentFlags& flags, const client::Client& client) {
  KEELSON_TRY_VALUE(live, client.kv().Get(client::KeyRange::Key(model::LiveKey(flags.name)), {},
                                          {.timeout = absl::Seconds(2)}));
  return Liveness{live.kvs.empty() ? std::nullopt : std::optional(live.kvs.front().lease),
                  live.header.raft_term};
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
    const std::optional<int64_t> lease = ReadLiveness(flags, client).value_or(Liveness()).lease;
    if (lease && last && lease != last) ++changes;
    if (lease) last = lease;
  }
  return changes >= kMinChanges;
}

// Returns whether another machine renews the host's lease. Fails if that remains unknown.
absl::StatusOr<bool> FindTwin(const AgentFlags& flags, const client::Client& client) {
  constexpr int kMaxFailures = 3;
  int failures = 0;
  std::optional<uint64_t> term;
  absl::Time since = absl::Now();
  const absl::Time deadline = since + absl::Seconds(60);
  for (; absl::Now() < deadline; absl::SleepFor(absl::Seconds(1))) {
    // The original may get its address late in a boot.
    if (!flags.address.empty() && !LacksGivenAddress(flags)) return false;
    const auto live = ReadLiveness(flags, client);
    failures = live.ok() ? 0 : failures + 1;
    // A host that has seen no twin must start without the store.
    if (failures >= kMaxFailures && !Exists(TwinMarkFile(flags))) return false;
    if (!live.ok()) continue;
    if (!live->lease) return false;
    // Each new leader of the store extends the lease of this machine's former agent.
    if (std::exchange(term, live->term) != live->term) since = absl::Now();
    if (absl::Now() - since < absl::Seconds(25)) continue;
    // A store that cannot write keeps the key of an expired lease.
    const auto left = client.leases().TimeToLive(*live->lease);
    if (left.ok() && left->ttl > 0) return true;
  }
  return absl::UnavailableError(absl::StrCat("can't tell whether another machine runs as ",
                                             flags.name, "; check the store with `kvctl doctor`"));
}

}  // namespace

bool IsRefusedTwin(const AgentFlags& flags) { return Exists(RefusalMarkFile(flags)); }

void ForgetTwin(const AgentFlags& flags) {
  ::unlink(RefusalMarkFile(flags).c_str());
  ::unlink(TwinMarkFile(flags).c_str());
}

bool MayBeTwin(const AgentFlags& flags) {
  if (IsRefusedTwin(flags) || Exists(TwinMarkFile(flags))) return true;
  // After the first start of a boot, the lease may be this machine's, which an upgrade renews with
  // the script of hold_lease in cluster/setup/machine/agent.sh.
  return !Exists(NetworkOf(flags).control_socket) && !Exists("/run/keelson-lease.sh") &&
         LacksGivenAddress(flags);
}

absl::Status RefuseTwin(const AgentFlags& flags, const client::Client& client) {
  if (!IsRefusedTwin(flags)) {
    KEELSON_TRY_VALUE(found, FindTwin(flags, client));
    if (!found) {
      ForgetTwin(flags);
      return absl::OkStatus();
    }
    // Otherwise this machine would start on stale volumes while the original reboots.
    const absl::Status marked = WriteFileAtomically(RefusalMarkFile(flags), "");
    if (!marked.ok()) AgentLog(Log).Warn("can't record that this machine is a copy", marked);
  }
  StopOwnContainers(flags);
  const absl::Status removed = net::RemoveNetwork(NetworkOf(flags));
  if (!removed.ok()) AgentLog(Log).Warn("can't remove the containers' network", removed);
  return absl::FailedPreconditionError(absl::StrCat(
      "another machine runs as the host ", flags.name,
      ", or did so earlier, so this one runs no container. If it is a copy, switch it off or "
      "reinstall it. To use it instead, switch the other machine off for good, and delete ",
      RefusalMarkFile(flags)));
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
