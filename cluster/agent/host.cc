#include "cluster/agent/host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "cluster/agent/monitors/stray_processes.h"
#include "cluster/model/keys.h"

namespace keelson::agent {
namespace {

// Needs no quorum.
client::Future<client::GetResult> ProbeStore(const client::Client& client, absl::Duration timeout) {
  return client.kv().GetAsync(client::KeyRange::Key(cluster_keys::kScheduler),
                              {.serializable = true}, {.timeout = timeout});
}

// A host that joins under the name of a removed one inherits the results of its one-off services.
std::map<model::AllocationId, int64_t> WithInheritedResults(
    std::map<model::AllocationId, int64_t> finished, const model::ClusterView& view,
    const std::string& host) {
  for (const auto* const entry : view.TasksOn(host)) {
    const std::optional<model::TaskStatus>& status = entry->second.status;
    if (status && status->phase == model::Phase::kComplete && status->container.empty())
      finished.try_emplace(entry->first.allocation, 0);
  }
  return finished;
}

// Whether the container has been in the phase of `now` since `before` was reported.
bool HasLastedSince(const model::TaskStatus& before, const model::TaskStatus& now,
                    const std::optional<engine::Container>& container) {
  if (before.container != now.container || before.restarts != now.restarts ||
      before.phase != now.phase || before.ready() != now.ready())
    return false;
  if (!container) return now.phase == model::Phase::kComplete;
  absl::Time started;
  return absl::ParseTime(absl::RFC3339_full, container->started_at, &started, nullptr) &&
         absl::ToUnixMillis(started) <= before.since;
}

}  // namespace

Host::Host(const Parts& parts, Options options, Events events)
    : options_(std::move(options)),
      events_(std::move(events)),
      loop_(parts.client),
      publisher_(parts.client),
      cache_(
          parts.client, options_.name, [this] { OnViewChanged(); }, events_.log),
      desired_(loop_, parts.workers, parts.disk,
               {options_.name, options_.data_directory + "/plan.json", options_.boot, events_.log}),
      report_(publisher_, desired_.local(), ReportOptions()),
      subnet_claim_(
          parts.client, cache_.view(),
          {options_.name, desired_.local().subnet, [this](int64_t number) { OnSubnet(number); },
           events_.log, [this] { return report_.info().occupied_subnets; },
           SubnetsIn(options_.range)}),
      files_(parts.client, parts.workers, parts.disk,
             {options_.data_directory, options_.run_directory + "/secrets"}),
      ledger_({loop_, parts.workers, parts.disk, cache_.view(), report_},
              {options_.name, options_.data_directory + "/volumes.json", events_.now, events_.log}),
      volumes_({parts.link, parts.workers, parts.disk, files_, ledger_,
                [this](const std::string& name) { return moves_.AwaitUsable(name); }}),
      moves_(ContextOfMoves(), parts.workers, parts.disk, options_.data_directory + "/moves.json"),
      locks_(parts.client, parts.disk, LockOptions()),
      logs_({loop_, parts.link, parts.workers, parts.disk},
            {options_.data_directory + "/logs", events_.now, events_.log}),
      containers_({loop_, parts.link, parts.workers, files_, volumes_, logs_},
                  ContainerEvents(parts)),
      disks_({loop_, parts.workers, parts.sensors, report_}, options_.data_directory),
      engine_(
          {loop_, parts.link, volumes_, containers_, report_, disks_}, [this] { OnEnginePolled(); },
          events_.log),
      outage_({parts.workers, parts.sensors, cache_.view(), desired_.local(), containers_, report_},
              options_.name),
      probes_({loop_, parts.workers, parts.sensors, cache_.view(), report_}, options_.name,
              events_.log),
      leader_(parts.client, cache_, {options_.name, options_.max_batch, events_.now, events_.log}),
      leader_context_{parts.client, cache_, [this] { return scheduler_fence(); }, events_.now,
                      events_.log},
      heartbeat_(parts.client, publisher_, options_.name,
                 [this](Heartbeat::Liveness liveness) { OnLiveness(liveness); }) {}

HostReport::Options Host::ReportOptions() const {
  return {.host = options_.name,
          .info = {.address = options_.address,
                   .port = options_.port,
                   .subnet = desired_.local().subnet,
                   .version = options_.version,
                   .role = options_.is_manager ? "manager" : "worker",
                   .vxlan_port = options_.vxlan_port,
                   .range = options_.range,
                   .features = {{model::kSwarmFeature, {}}}},
          .now = events_.now,
          .mtu = events_.mtu};
}

ExclusiveLocks::Options Host::LockOptions() {
  // While the host settles, its containers follow the previous desired state.
  const auto is_desired = [this](const model::AllocationId& id) {
    return is_settling() || desired_.local().allocations.contains(id);
  };
  return {options_.name, options_.run_directory + "/exclusive.json", is_desired, events_.log};
}

MoveContext Host::ContextOfMoves() {
  const auto trusts_view = [this] {
    return cache_.is_complete() && !cache_.is_narrow() &&
           !model::WasRestoredOrReset(desired_.local().epoch, cache_.epoch());
  };
  return {loop_,    cache_.view(), desired_.local(),    report_,    publisher_, ledger_,
          volumes_, trusts_view,   events_.fetch_image, events_.log};
}

Containers::Events Host::ContainerEvents(const Parts& parts) {
  const StartSteps::Services start{
      .save_desired_state = [this] { return desired_.Flush(); },
      .fetch_image = events_.fetch_image,
      .acquire_lock = [this](const auto& allocation) { return locks_.Acquire(allocation); },
      .guard = [this](const auto& id,
                      const auto& container) { return locks_.Guard(id, container); },
      .deliver_content = events_.deliver_content,
      .ensure_overlay_network = [this] { return engine_.EnsureOverlayNetwork(); },
      .render_templates = events_.render_templates,
      .records = &cache_.view().records(),
      .report_damaged_image = events_.report_damaged_image};
  const StraySearch search{loop_, parts.link, parts.workers, parts.sensors, events_.log};
  return {.report = [this](const auto& id, const auto& status) { OnStatus(id, status); },
          .drain = events_.drain,
          .start = start,
          .now = events_.now,
          .log = events_.log,
          .exited = [this](const auto& id, const auto& exits) { desired_.SetExits(id, exits); },
          .end_stray_processes = [search] { return EndStrayProcesses(search); }};
}

void Host::Start() {
  const LocalState& local = desired_.local();
  if (local.subnet != 0) {
    UseSubnet(local.subnet);
    containers_.MarkFinished(local.finished);
    containers_.RestoreExits(local.exits);
    containers_.MarkStarted(local.running);
    if (desired_.rebooted()) {
      containers_.MarkInterrupted(local.running);
    } else {
      containers_.MarkReady(local.ready);
    }
    scope_.Spawn(RunFromLocalState());
  }
  locks_.Start();
  logs_.Start();
  if (!options_.is_manager && !options_.serves_registry)
    cache_.AllowNarrowView([this] { return !moves_.is_idle() || ledger_.awaits_hosts(); });
  cache_.Start();
  heartbeat_.Start();
  engine_.Start();
  disks_.Start();
  probes_.Start();
}

Background Host::RunFromLocalState() {
  constexpr absl::Duration kStoreTimeout = absl::Seconds(5);
  constexpr absl::Duration kAskWhyFor = absl::Seconds(2);
  KEELSON_AWAIT(loop_.Sleep(kStoreTimeout - kAskWhyFor));
  const auto deadline = loop_.Now() + kAskWhyFor;
  // The cluster may have replaced the containers of a host that it refuses.
  if (!cache_.is_complete()) {
    KEELSON_AWAIT_RESULT(read, ProbeStore(leader_context_.client, kAskWhyFor));
    if (absl::IsUnauthenticated(read.status())) {
      events_.log.Warn("the store refuses this host, so it starts no container", read.status());
      co_return;
    }
  }
  KEELSON_AWAIT(loop_.Sleep(std::max(deadline - loop_.Now(), absl::ZeroDuration())));
  // The view is also incomplete while it is read again, for example to narrow it.
  if (cache_.is_complete() || has_desired_state_) co_return;
  events_.log.Warn("the store does not respond; running the last known desired state");
  containers_.SetDesired(desired_.local().allocations, Containers::Source::kLocalState);
}

void Host::OnLiveness(Heartbeat::Liveness liveness) {
  const bool alive = liveness == Heartbeat::Liveness::kAlive;
  events_.log.Info(alive ? "the store knows that this host is there"
                         : "lost the lease; the scheduler may consider this host lost");
  if (options_.is_manager) leader_.SetEligible(alive);
}

void Host::UseSubnet(int64_t number) {
  const HostSubnet subnet(options_.range, number);
  containers_.SetSubnet(subnet);
  engine_.SetSubnet(subnet);
  probes_.SetSubnet(subnet);
}

void Host::OnSubnet(int64_t number) {
  desired_.SetSubnet(number);
  UseSubnet(number);
  report_.UpdateInfo([number](model::HostInfo& info) { info.subnet = number; });
}

void Host::OnEngineEvent(const engine::ContainerEvent& event) {
  containers_.OnEngineEvent(event.container, event.exit_code);
  // The ledger learns of some new volumes, such as shared storage, only by a listing.
  if (event.action == engine::ContainerEvent::Action::kStarted) Detach(volumes_.List());
}

void Host::SetHeldPorts(const std::vector<model::HeldPort>& held) {
  if (held == report_.info().held_ports) return;
  report_.UpdateInfo([&held](model::HostInfo& info) { info.held_ports = held; });
}

void Host::SetHostNetwork(const std::string& address,
                          const std::vector<int64_t>& occupied_subnets) {
  const model::HostInfo& known = report_.info();
  if (known.address == address && known.occupied_subnets == occupied_subnets) return;
  report_.AmendInfo([&](model::HostInfo& info) {
    info.address = address;
    info.occupied_subnets = occupied_subnets;
  });
}

void Host::SetHostNetworkProblems(const std::vector<std::string>& problems) {
  engine_.SetHostNetworkResult(
      problems.empty() ? absl::OkStatus() : absl::UnknownError(absl::StrJoin(problems, "; ")));
}

void Host::SetNetworkReport(const net::NetworkReport& report) {
  const auto result_of = [](const std::vector<std::string>& errors) {
    return errors.empty() ? absl::OkStatus() : absl::UnknownError(absl::StrJoin(errors, "; "));
  };
  const std::string gateway = HostSubnet(options_.range, desired_.local().subnet).Gateway();
  std::vector<std::string> problems = report.problems;
  std::vector<model::FailedPort> ports;
  for (const net::NetworkReport::FailedPort& port : report.failed_ports) {
    if (port.address == gateway) {
      problems.push_back(absl::StrCat("the DNS server can't listen on ", gateway, ":", port.port,
                                      "/", port.protocol, ": ", port.error));
    } else {
      ports.push_back({port.port, port.protocol, port.address, port.error});
    }
  }
  const std::optional<model::Condition> before = conditions().ports;
  report_.SetFailedPorts(std::move(ports));
  if (const model::Condition& now = *conditions().ports;
      !now.ok && (!before || before->message != now.message)) {
    events_.log.Warn("can't open a published port", JsonObject().Text("error", now.message));
  }
  engine_.SetNetworkProcessResult(result_of(problems));
}

void Host::SetFeature(const std::string& name, const absl::Status& result) {
  report_.AmendInfo([&](model::HostInfo& info) {
    info.features[name] = {.ok = result.ok(), .message = std::string(result.message())};
  });
}

model::TunnelMode Host::tunnel_mode() const {
  const model::ClusterView& view = cache_.view();
  const bool has_setting = view.records().Find<model::TunnelSetting>({}) != nullptr;
  return has_tunnel_key_ && !has_setting ? model::TunnelMode::kOn : model::TunnelModeOf(view);
}

void Host::OnStatus(const model::AllocationId& id, const std::optional<model::TaskStatus>& status) {
  // A restart of the agent must not look like a restart of its containers.
  std::optional<model::TaskStatus> before;
  const model::ClusterView::Tasks& stored = cache_.view().tasks();
  if (const auto own = report_.statuses().find(id); own != report_.statuses().end()) {
    before = own->second;
  } else if (const auto task = stored.find({options_.name, id}); task != stored.end()) {
    before = task->second.status;
  }
  std::optional<model::TaskStatus> published = status;
  if (status && before && HasLastedSince(*before, *status, containers_.Find(id)))
    published->since = std::min(status->since, before->since);
  report_.SetStatus(id, published);
  desired_.SetStatus(id, status);
  if (!status) {
    ReleaseLocks();
    SweepFiles();
  }
  events_.changed();
}

void Host::OnViewChanged() {
  subnet_claim_.Reconcile();
  const LocalState& local = desired_.local();
  const AllocationIds orphaned = local.orphaned;
  const bool restored = model::WasRestoredOrReset(local.epoch, cache_.epoch());
  if (desired_.Update(cache_.view(), cache_.epoch())) desired_changed_ = true;
  ledger_.OnViewChanged(restored);
  if (restored) scope_.Spawn(Settle());
  if (orphaned != local.orphaned) report_.PublishAllStatuses();
  if (local.subnet != 0 && !is_settling() && (desired_changed_ || !has_desired_state_)) {
    if (!has_desired_state_)
      containers_.MarkFinished(WithInheritedResults(local.finished, cache_.view(), options_.name));
    has_desired_state_ = true;
    desired_changed_ = false;
    containers_.SetDesired(local.allocations, Containers::Source::kStore, desired_.unreadable());
    SweepFiles();
  }
  ReleaseLeftovers();
  moves_.Reconcile();
  desired_.SetRevoked(cache_.revoked());
  events_.changed();
  leader_.Reconcile();
}

Background Host::Settle() {
  constexpr absl::Duration kHostsHaveReported = absl::Seconds(5);
  constexpr absl::Duration kSchedulerHasAdopted = absl::Seconds(15);
  ++settling_;
  leader_.Pause(kHostsHaveReported);
  publisher_.Republish();
  if (const size_t orphans = desired_.local().orphaned.size(); orphans > 0) {
    events_.log.Warn("the store was restored or reset; containers unknown to it keep running",
                     JsonObject().Uint("containers", orphans));
  } else {
    events_.log.Info("the store was restored or reset; it knows all containers of this host");
  }
  KEELSON_AWAIT(loop_.Sleep(kSchedulerHasAdopted));
  --settling_;
  OnViewChanged();
  while (!is_settling()) {  // Otherwise the call for a later restore takes over.
    KEELSON_AWAIT_RESULT(saved, desired_.Flush());
    if (saved.ok() && !is_settling()) co_return ledger_.OnRestoreSaved();
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
  }
}

void Host::OnEnginePolled() {
  ReleaseLeftovers();
  if (containers_.engine_error().ok() || !cache_.is_complete() || is_settling()) return;
  const auto self = cache_.view().hosts().find(options_.name);
  if (self != cache_.view().hosts().end() && self->second.info) {
    report_.PublishConditionsIn(*self->second.info);
  }
  Detach(outage_.Update());
}

void Host::ReleaseLeftovers() {
  if (KnowsAllContainers()) report_.DeleteStaleStatuses(cache_.view());
  ReleaseLocks();
}

void Host::ReleaseLocks() {
  if (!KnowsAllContainers()) return;
  AllocationIds in_use = desired_.unreadable();
  for (const auto& [id, allocation] : desired_.local().allocations) in_use.insert(id);
  for (const auto& [id, status] : report_.statuses()) in_use.insert(id);
  locks_.RetainOnly(in_use);
}

// Waits until every container belongs to a desired allocation, whose files are known.
void Host::SweepFiles() {
  if (!KnowsAllContainers() || !desired_.unreadable().empty()) return;
  const Allocations& desired = desired_.local().allocations;
  for (const auto& [id, status] : report_.statuses()) {
    if (!desired.contains(id)) return;
  }
  files_.Sweep(desired);
}

}  // namespace keelson::agent
