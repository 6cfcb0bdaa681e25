// kvagent: the agent of one host. Its --help is its manual.
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/bounded_read.h"
#include "base/try.h"
#include "base/version.h"
#include "client/keelson/client.h"
#include "client/keelson/identity.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/network_api.h"
#include "cluster/ingress/entry_holder.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/kvagent/host_agent.h"
#include "cluster/kvagent/host_mirrors.h"
#include "cluster/kvagent/identity_keeper.h"
#include "cluster/kvagent/log.h"
#include "cluster/kvagent/network_keeper.h"
#include "cluster/kvagent/twin_guard.h"
#include "cluster/net/network.h"

namespace keelson::agent {
namespace {

constexpr int kUsage = 2;

std::string MachineName() {
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) != 0) return "";
  return absl::AsciiStrToLower(name.data());
}

// The cluster refuses the name of a live host, and the lease of this machine's former agent may
// last for some more seconds.
absl::StatusOr<client::Identity> Join(const AgentFlags& flags, const std::string& token) {
  const absl::Time deadline = absl::Now() + absl::Seconds(20);
  while (true) {
    auto joined = client::JoinCluster({.endpoints = flags.endpoints,
                                       .token = token,
                                       .name = flags.name,
                                       .directory = IdentityDirectory(flags),
                                       .timeout = absl::Seconds(30)});
    if (joined.ok()) ForgetTwin(flags);
    const bool is_live = absl::IsAlreadyExists(joined.status()) &&
                         absl::StrContains(joined.status().message(), " is running ");
    if (!is_live || absl::Now() > deadline) return joined;
    absl::SleepFor(absl::Seconds(1));
  }
}

absl::StatusOr<client::Identity> ObtainIdentity(const AgentFlags& flags) {
  std::string token = flags.token;
  if (!flags.token_file.empty()) {
    const auto text = ReadTextFile(flags.token_file);
    if (!text.ok())
      return absl::NotFoundError(absl::StrCat("--token-file: ", text.status().message()));
    token = std::string(absl::StripAsciiWhitespace(*text));
  }
  const std::string directory = IdentityDirectory(flags);
  const auto known = client::LoadIdentity(directory);
  if (known.ok()) {
    // With a valid certificate the agent waits only briefly, because the store may be down.
    const bool good = known->expires > absl::Now() && !IsKnownAsRevoked(flags);
    // A token is for a host whose key was revoked, so the key is checked at once if there is one.
    auto renewed = client::RenewIdentity(
        directory, flags.endpoints,
        {.timeout = absl::Seconds(good ? 3 : 30), .early = !good || !token.empty()});
    if (renewed.ok()) return renewed;
    // An unreachable store does not invalidate the certificate.
    if (!absl::IsUnauthenticated(renewed.status())) {
      return good ? known : renewed;
    }
    if (token.empty()) return renewed;
  }
  if (token.empty() && !absl::IsNotFound(known.status())) {
    return absl::DataLossError(absl::StrCat(
        known.status().message(), "; run `kvctl node add` for this machine, or pass a new token"));
  }
  if (token.empty()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "this host has not joined yet: run it once with --token; `kvctl token create --role host` "
        "prints one, and --role manager for a host that may run the scheduler (",
        directory, ")"));
  }
  return Join(flags, token);
}

// Removes the cluster's containers and networks from this host. Volumes and data stay.
absl::Status Leave(const AgentFlags& flags) {
  const engine::Docker docker(flags.engine);
  // If the engine refuses a removal here, the removal of the overlay network reports it.
  const auto try_to = [&docker](const engine::Operation<Done>& removal) {
    const absl::Status status = docker.Run(removal).status();
    return engine::IsEngineError(status) ? absl::OkStatus() : status;
  };
  KEELSON_TRY_VALUE(containers, docker.Run(engine::ListContainers(engine::kAllocationLabel)));
  for (const engine::ContainerSummary& container : containers) {
    KEELSON_TRY(try_to(engine::RemoveContainer(container.id, engine::IfRunning::kKill)));
  }
  KEELSON_TRY_VALUE(networks, docker.Run(engine::ListNetworks(kNetworkLabel)));
  for (const engine::Network& network : networks) {
    KEELSON_TRY(try_to(engine::RemoveNetwork(network.id)));
  }
  absl::Status overlay = docker.Run(engine::RemoveNetwork(kOverlayNetwork)).status();
  if (!overlay.ok() && !absl::IsNotFound(overlay)) return overlay;
  absl::Status status = net::RemoveNetwork(NetworkOf(flags));
  ::unlink(TunnelKeyFile(flags).c_str());
  ::unlink(PluginSocketOf(flags).c_str());
  status.Update(DetachMirrors(flags));
  status.Update(ingress::RemoveEntryAddresses(flags.run_directory));
  status.Update(ingress::RemoveProxy({flags.name, flags.data_directory, flags.run_directory}));
  return status;
}

int Fail(const absl::Status& status) {
  std::cerr << "kvagent: " << status.message() << "\n";
  return EXIT_FAILURE;
}

// Each of these threads may end the process, which systemd then starts again.
void StartGuards(const AgentFlags& flags, const client::Client& client, HostAgent& agent) {
  std::thread([&] {
    KeepIdentity(flags, client, agent);
    Warn("the store accepts this host again; exiting, so that the next start reconnects");
    std::_Exit(EXIT_FAILURE);
  }).detach();
  std::thread([&] {
    if (!WatchForTwin(flags, client)) return;
    Warn("another machine runs as this host; exiting, so that the next start gives way");
    std::_Exit(EXIT_FAILURE);
  }).detach();
}

int RunAgent(AgentFlags flags) {
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGINT);
  sigaddset(&ends, SIGTERM);
  // All threads inherit the mask, and this one waits for the signals.
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  // The engine starts some containers at each boot.
  if (IsKnownAsRevoked(flags)) StopContainersOfRevoked(flags);
  if (IsRefusedTwin(flags)) StopOwnContainers(flags);
  // Names and ports work without the store.
  const bool known = client::LoadIdentity(IdentityDirectory(flags)).ok();
  // The tunnel of a twin would take the original's traffic.
  const bool may_be_twin = known && MayBeTwin(flags);
  if (known && !may_be_twin) StartNetwork(flags);
  const auto identity = ObtainIdentity(flags);
  if (known && absl::IsUnauthenticated(identity.status())) StopContainersIfRevoked(flags);
  if (!identity.ok()) return Fail(identity.status());
  flags.name = identity->name;
  if (identity->clock_ahead != absl::ZeroDuration()) {
    Warn("this machine's clock differs from the members'",
         JsonObject().Text("ahead", absl::FormatDuration(identity->clock_ahead)));
  }
  auto client = client::Client::Create({.endpoints = flags.endpoints, .tls = identity->tls});
  if (!client.ok()) return Fail(client.status());
  if (const absl::Status alone = may_be_twin ? RefuseTwin(flags, **client) : absl::OkStatus();
      !alone.ok())
    return Fail(alone);
  if (!known || may_be_twin) StartNetwork(flags);
  auto* const agent = new HostAgent(flags, **client, *identity);
  Info("joined", JsonObject()
                     .Text("host", flags.name)
                     .Text("role", identity->role)
                     .Text("address", agent->address()));
  if (const absl::Status status = agent->Start(); !status.ok()) return Fail(status);
  StartGuards(flags, **client, *agent);
  int signal = 0;
  sigwait(&ends, &signal);
  Info("exiting; the containers keep running", JsonObject().Int("signal", signal));
  // Other threads are still running, and none has anything to clean up.
  std::_Exit(EXIT_SUCCESS);
}

int Main(const std::vector<std::string>& words) {
  auto flags = ParseAgentFlags(words);
  if (!flags.ok()) {
    std::cerr << "kvagent: " << flags.status().message() << "\n";
    return kUsage;
  }
  if (flags->name.empty()) flags->name = MachineName();
  switch (flags->run) {
    case AgentFlags::Run::kHelp:
      std::cout << AgentHelp();
      return EXIT_SUCCESS;
    case AgentFlags::Run::kVersion:
      std::cout << "kvagent version: " << BuildVersion() << "\n";
      return EXIT_SUCCESS;
    case AgentFlags::Run::kNetwork: {
      const absl::Status status = net::RunNetwork(NetworkOf(*flags));
      return status.ok() ? EXIT_SUCCESS : Fail(status);
    }
    case AgentFlags::Run::kLeave: {
      const absl::Status status = Leave(*flags);
      return status.ok() ? EXIT_SUCCESS : Fail(status);
    }
    case AgentFlags::Run::kFence: {
      const auto identity = client::LoadIdentity(IdentityDirectory(*flags));
      const absl::Status status = identity.ok() ? RunFence(*flags, *identity) : identity.status();
      return status.ok() ? EXIT_SUCCESS : Fail(status);
    }
    case AgentFlags::Run::kAgent:
      break;
  }
  return RunAgent(*std::move(flags));
}

}  // namespace
}  // namespace keelson::agent

int main(int argc, char** argv) {
  return keelson::agent::Main(std::vector<std::string>(argv + 1, argv + argc));
}
