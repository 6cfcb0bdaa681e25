#include "cluster/kvagent/identity_keeper.h"

#include <future>
#include <vector>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/bounded_read.h"
#include "base/try.h"
#include "client/keelson/identity.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/kvagent/log.h"
#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/revocation.h"

namespace keelson::agent {
namespace {

// The file contains the certificate's expiry, so a new certificate voids it.
std::string RevocationMarkFile(const AgentFlags& flags) {
  return IdentityDirectory(flags) + "/revoked";
}

std::string MarkOf(const client::Identity& identity) {
  return std::to_string(absl::ToUnixSeconds(identity.expires));
}

// A renewal succeeds after a refused read if the CA's former key is distrusted.
enum class IdentityState { kAccepted, kRenewedAfterRefusal, kRevoked, kUnknown };

IdentityState RenewAndCheck(const AgentFlags& flags, const client::Client& client) {
  const std::string directory = IdentityDirectory(flags);
  const auto read = client.kv().Get(client::KeyRange::Key(cluster_keys::kScheduler),
                                    {.serializable = true}, {.timeout = absl::Seconds(3)});
  const bool refused = absl::IsUnauthenticated(read.status());
  const auto renewed = client::RenewIdentity(directory, flags.endpoints, {.early = refused});
  if (renewed.ok() && refused) return IdentityState::kRenewedAfterRefusal;
  if (renewed.ok()) return read.ok() ? IdentityState::kAccepted : IdentityState::kUnknown;

  AgentLog(Log).Warn("can't renew this host's certificate", renewed.status());
  const auto identity = client::LoadIdentity(directory);
  if (!identity.ok()) return IdentityState::kUnknown;
  const auto names_revocation = [&identity](const absl::Status& status) {
    return absl::IsUnauthenticated(status) &&
           absl::StrContains(status.message(), RevocationText(identity->name));
  };
  // A member of d3e5289 names a revocation only in response to the read.
  if (!names_revocation(renewed.status()) && !names_revocation(read.status()))
    return IdentityState::kUnknown;

  const absl::Status saved = WriteFileAtomically(RevocationMarkFile(flags), MarkOf(*identity));
  if (!saved.ok()) AgentLog(Log).Warn("can't record that this host was revoked", saved);
  return IdentityState::kRevoked;
}

absl::Status StopAllContainers(const engine::Docker& docker) {
  KEELSON_TRY_VALUE(containers, docker.Run(engine::ListContainers(engine::kAllocationLabel)));
  std::vector<std::future<absl::Status>> stops;
  stops.reserve(containers.size());
  for (const engine::ContainerSummary& container : containers) {
    stops.push_back(std::async(std::launch::async, [&docker, &container] {
      return docker.Run(engine::StopContainer(container.id)).status();
    }));
  }
  absl::Status status;
  for (auto& stop : stops) status.Update(stop.get());
  return status;
}

}  // namespace

std::string IdentityDirectory(const AgentFlags& flags) {
  return flags.data_directory + "/identity";
}

void KeepIdentity(const AgentFlags& flags, const client::Client& client, HostAgent& agent) {
  constexpr int kIntervalSeconds = 60;
  bool was_revoked = false;
  while (true) {
    const IdentityState state = RenewAndCheck(flags, client);
    // The open connections still use the refused certificate.
    if (state == IdentityState::kRenewedAfterRefusal) return;
    if (state == IdentityState::kAccepted && was_revoked) return;
    if (state == IdentityState::kRevoked) {
      was_revoked = true;
      agent.AbandonContainers();
      StopContainersOfRevoked(flags);
    }

    // A refused host loses its lease.
    for (int second = 0; second < kIntervalSeconds; ++second) {
      absl::SleepFor(absl::Seconds(1));
      if (!was_revoked && !agent.HasLease()) break;
    }
  }
}

bool IsKnownAsRevoked(const AgentFlags& flags) {
  const auto identity = client::LoadIdentity(IdentityDirectory(flags));
  return identity.ok() && ReadTextFile(RevocationMarkFile(flags)).value_or("") == MarkOf(*identity);
}

void StopOwnContainers(const AgentFlags& flags) {
  const absl::Status stopped = StopAllContainers(engine::Docker(flags.engine));
  if (!stopped.ok()) AgentLog(Log).Warn("can't stop the containers of this host", stopped);
}

void StopContainersOfRevoked(const AgentFlags& flags) {
  Warn(
      "this host was revoked, so it runs no container until it joins again with a new token "
      "(kvctl node add)");
  StopOwnContainers(flags);
}

void StopContainersIfRevoked(const AgentFlags& flags) {
  const auto client = client::Client::Create(
      {.endpoints = flags.endpoints, .tls = client::TlsOfIdentity(IdentityDirectory(flags))});
  if (client.ok() && RenewAndCheck(flags, **client) == IdentityState::kRevoked)
    StopContainersOfRevoked(flags);
}

}  // namespace keelson::agent
