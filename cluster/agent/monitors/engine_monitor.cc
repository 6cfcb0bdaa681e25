#include "cluster/agent/monitors/engine_monitor.h"

#include <algorithm>
#include <utility>

#include "cluster/agent/mutants.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/drivers/engine/network_api.h"
#include "cluster/drivers/engine/system_api.h"

namespace keelson::agent {
namespace {

constexpr absl::Duration kEnginePollInterval = absl::Seconds(10);

}  // namespace

EngineMonitor::EngineMonitor(const Parts& parts, std::function<void()> polled, AgentLog log)
    : parts_(parts), polled_(std::move(polled)), log_(std::move(log)) {}

void EngineMonitor::SetSubnet(const HostSubnet& subnet) {
  subnet_ = subnet;
  overlay_.reset();
}

Background EngineMonitor::PollForever() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  while (true) {
    KEELSON_AWAIT_RESULT(polled, Poll());
    const bool healthy = polled.ok() && parts_.containers.engine_is_up() &&
                         !model::HasFailed(parts_.report.info().conditions.engine);
    polled_();
    const client::EventLoop::Instant next = parts_.loop.Now() + kEnginePollInterval;
    do {
      KEELSON_AWAIT(parts_.loop.Sleep(kRetryDelay));
    } while (healthy && parts_.containers.engine_is_up() && parts_.loop.Now() < next);
  }
}

client::Future<Done> EngineMonitor::Poll() {
  KEELSON_AWAIT_OK(DescribeEngine());
  if (!subnet_) co_return absl::UnavailableError("this host has no subnet yet");
  KEELSON_AWAIT_RESULT(ensured, EnsureOverlayNetwork());
  if (!ensured.ok() && !MustResyncWithoutOverlay()) co_return ensured;
  if (!kMutantEventsAlone || !parts_.containers.has_synced()) parts_.containers.Resync();
  KEELSON_AWAIT_OK(parts_.volumes.List());
  co_return ensured;
}

// Only a resync ends the condition "engine down", and notices an exit whose event was lost.
bool EngineMonitor::MustResyncWithoutOverlay() const {
  const Containers& containers = parts_.containers;
  return !containers.engine_error().ok() ||
         (containers.has_synced() &&
          parts_.loop.Now() - containers.last_resync() >= kEnginePollInterval);
}

// Runs in each poll, because an engine may come back with another version or other settings.
client::Future<Done> EngineMonitor::DescribeEngine() {
  KEELSON_AWAIT_RESULT(system, parts_.link.Run(engine::InspectSystem()));
  if (!system.ok()) parts_.containers.OnEngineLost(system.status());
  parts_.report.SetCondition(&model::HostConditions::engine, parts_.containers.engine_error());
  if (!system.ok()) co_return system.status();
  if (!parts_.report.info().engine) {
    // The scheduler may place containers once it knows the engine, and must know the data first.
    KEELSON_AWAIT_OK(parts_.volumes.List());
    log_.Info("found the container engine", JsonObject().Text("version", system->version));
  }
  parts_.containers.SetEngine(*system);
  parts_.disks.SetEngineDirectory(system->directory);
  rootless_ = system->rootless;
  ReportNetworkCondition();
  parts_.report.UpdateInfo([&system](model::HostInfo& info) {
    info.engine = model::EngineFacts{system->version, system->os, system->architecture};
    info.cpus = system->cpus;
    info.memory = system->memory;
  });
  co_return Done();
}

client::Future<Done> EngineMonitor::EnsureOverlayNetwork() {
  KEELSON_CHECK(subnet_.has_value(), "a host has its subnet before it has the overlay network");
  if (ensuring_) {
    KEELSON_AWAIT_RESULT(shared, ensuring_->emplace_back(parts_.loop).GetFuture());
    co_return shared;
  }
  ensuring_.emplace();
  KEELSON_AWAIT_RESULT(ensured, CreateOverlayNetworkIfMissing(*subnet_));
  // An engine that is down says nothing about a network that existed.
  if (!absl::IsUnavailable(ensured.status()) || !overlay_ || !overlay_->ok()) {
    if (!ensured.ok() && overlay_ != ensured.status())
      log_.Warn("can't create the overlay network", ensured.status());
    overlay_ = ensured.status();
    ReportNetworkCondition();
  }
  const std::vector<client::Promise<Done>> waiting = *std::exchange(ensuring_, std::nullopt);
  for (const client::Promise<Done>& caller : waiting) caller.Set(ensured);
  co_return ensured;
}

client::Future<Done> EngineMonitor::CreateOverlayNetworkIfMissing(HostSubnet subnet) {
  KEELSON_AWAIT_RESULT(known, parts_.link.Run(engine::InspectNetwork(kOverlayNetwork)));
  if (known.ok()) {
    const std::vector<std::string>& subnets = known->subnets;
    if (std::count(subnets.begin(), subnets.end(), subnet.Cidr()) > 0) co_return Done();
    // The host had another subnet before. The engine refuses while a container is attached.
    KEELSON_AWAIT_OK(parts_.link.Run(engine::RemoveNetwork(kOverlayNetwork)));
  } else if (!engine::IsEngineError(known.status())) {
    co_return known.status();
  }
  engine::BridgeNetwork network{.name = kOverlayNetwork};
  network.pools.push_back({.subnet = subnet.Cidr()});
  network.routed = engine::RoutedBridge{.interface = "keelson0",
                                        .mtu = MtuBetweenContainers(parts_.report.info().mtu),
                                        .trusted_interface = "keelson-vx"};
  KEELSON_AWAIT_RESULT(created, parts_.link.Run(engine::CreateNetwork(network)));
  co_return created;
}

void EngineMonitor::SetNetworkProcessResult(const absl::Status& result) {
  network_process_ = result;
  ReportNetworkCondition();
}

void EngineMonitor::SetHostNetworkResult(const absl::Status& result) {
  if (std::exchange(host_network_, result) != result) ReportNetworkCondition();
}

// The condition is reported as soon as one part has failed, or all have succeeded.
void EngineMonitor::ReportNetworkCondition() {
  absl::Status result = host_network_;
  if (rootless_) {
    result = absl::FailedPreconditionError(
        "the engine is rootless, so its containers cannot be reached; use an engine that runs as "
        "root");
  }
  result.Update(overlay_.value_or(absl::OkStatus()));
  result.Update(network_process_.value_or(absl::OkStatus()));
  if (result.ok() && !(overlay_ && network_process_)) return;
  const bool had_failed = model::HasFailed(parts_.report.info().conditions.network);
  if (had_failed && result.ok()) log_.Info("the container network works again");
  if (!had_failed && !result.ok()) log_.Warn("the container network has failed", result);
  parts_.report.SetCondition(&model::HostConditions::network, result);
}

}  // namespace keelson::agent
