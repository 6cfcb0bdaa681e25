#include "cluster/kvagent/identity_keeper.h"

#include <future>
#include <vector>

#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/bounded_read.h"
#include "base/try.h"
#include "client/keelson/identity.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/kvagent/log.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::agent {
namespace {

// The status codes of two calls decide, and all released members send them. Neither call is enough
// alone.
//
//   a read, by the certificate   a renewal, by the key   cause
//   Unauthenticated              OK                      the CA's former key is distrusted
//   OK                           Unauthenticated         the store was restored or reset
//   Unauthenticated              Unauthenticated         the host was revoked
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
  if (!absl::IsUnauthenticated(renewed.status()) || !identity.ok()) return IdentityState::kUnknown;
  if (refused) return IdentityState::kRevoked;

  // An expired certificate permits no read, so a file records the second case for that time.
  const std::string file = directory + "/orphaned";
  const std::string expiry = std::to_string(absl::ToUnixSeconds(identity->expires));
  if (read.ok()) {
    if (const absl::Status saved = WriteFileAtomically(file, expiry); !saved.ok())
      AgentLog(Log).Warn("can't record that the store has lost this host's identity", saved);
    return IdentityState::kAccepted;
  }
  const bool revoked = identity->expires < absl::Now() && ReadTextFile(file).value_or("") != expiry;
  return revoked ? IdentityState::kRevoked : IdentityState::kUnknown;
}

// The engine would start a container that is only stopped at the next boot. Volumes stay.
absl::Status StopAndRemoveAll(const engine::Docker& docker) {
  KEELSON_TRY_VALUE(containers, docker.Run(engine::ListContainers(engine::kAllocationLabel)));
  std::vector<std::future<absl::Status>> removals;
  removals.reserve(containers.size());
  for (const engine::ContainerSummary& container : containers) {
    removals.push_back(std::async(std::launch::async, [&docker, &container] {
      docker.Run(engine::StopContainer(container.id)).IgnoreError();
      return docker.Run(engine::RemoveContainer(container.id, engine::IfRunning::kKill)).status();
    }));
  }
  absl::Status status;
  for (auto& removal : removals) status.Update(removal.get());
  return status;
}

void RemoveContainersOfRevoked(const AgentFlags& flags) {
  Warn("this host was revoked, so it runs no container until it joins again; its volumes stay");
  const absl::Status removed = StopAndRemoveAll(engine::Docker(flags.engine));
  if (!removed.ok()) AgentLog(Log).Warn("can't remove the containers of this host", removed);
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
      RemoveContainersOfRevoked(flags);
    }

    // A refused host loses its lease.
    for (int second = 0; second < kIntervalSeconds; ++second) {
      absl::SleepFor(absl::Seconds(1));
      if (!was_revoked && !agent.HasLease()) break;
    }
  }
}

void RemoveContainersIfRevoked(const AgentFlags& flags) {
  const auto client = client::Client::Create(
      {.endpoints = flags.endpoints, .tls = client::TlsOfIdentity(IdentityDirectory(flags))});
  if (client.ok() && RenewAndCheck(flags, **client) == IdentityState::kRevoked)
    RemoveContainersOfRevoked(flags);
}

}  // namespace keelson::agent
