#include "cluster/kvagent/host_agent.h"

#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "base/version.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/api/skopeo_pull.h"
#include "cluster/discovery/index_reads.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/logins.h"
#include "cluster/drivers/engine/system_api.h"
#include "cluster/drivers/rsync/listing.h"
#include "cluster/kvagent/log.h"
#include "cluster/kvagent/permissions.h"

namespace keelson::agent {
namespace {

// Blocks. The containerd image store keeps the layers in a directory of its own.
absl::StatusOr<Done> FlushImages(const engine::Docker& docker) {
  rsync::Flush("/var/lib/containerd").IgnoreError();
  KEELSON_TRY_VALUE(info, docker.Run(engine::InspectSystem()));
  KEELSON_TRY(rsync::Flush(info.directory));
  return Done();
}

int64_t Now() { return absl::ToUnixMillis(absl::Now()); }

AgentLog ProcessLog() { return AgentLog(Log); }

std::string BootId() {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  return boot;
}

Host::Options HostOptions(const AgentFlags& flags, const client::Identity& identity) {
  return {.name = flags.name,
          .port = flags.port,
          .version = BuildVersion(),
          .range = flags.range,
          .data_directory = flags.data_directory,
          .run_directory = flags.run_directory,
          .boot = BootId(),
          .is_manager = identity.role == "manager",
          .vxlan_port = flags.vxlan_port,
          .serves_registry = !flags.registry_dns.empty()};
}

void LogCollected(int64_t files) {
  Info("deleted unused files from the store", JsonObject().Int("files", files));
}

// Blocks until `read` has run on the loop. For other threads.
template <typename Read>
auto ReadOnLoop(const client::EventLoop& loop, Read read) -> decltype(read()) {
  using Value = decltype(read());
  const client::Promise<Value> result(loop);
  loop.Post([read, result] { result.Set(read()); });
  return result.GetFuture().Get().value_or(Value());
}

// The volumes of global services have a record only in the description of each host.
std::optional<model::Volume> FindVolumeRecord(const model::ClusterView& view,
                                              const std::string& name) {
  const auto record = view.resources().volumes().find(name);
  if (record != view.resources().volumes().end() && !record->second.removed) return record->second;
  for (const auto& [host_name, host] : view.hosts()) {
    if (!host.info) continue;
    const auto own = host.info->volume_records.find(name);
    if (own != host.info->volume_records.end() && !own->second.removed) return own->second;
  }
  return std::nullopt;
}

}  // namespace

HostAgent::HostAgent(const AgentFlags& flags, const client::Client& client,
                     const client::Identity& identity)
    : flags_(flags),
      client_(client),
      tls_(identity.tls),
      loop_(client),
      docker_(flags.engine),
      host_network_reader_(flags),
      host_network_(host_network_reader_.Read()),
      disk_(flags.data_directory + "/spare"),
      sensors_(static_cast<uint16_t>(flags.dns_port)),
      workers_(loop_),
      link_(docker_, workers_),
      file_collector_(client.kv(), {.now = Now, .removed = LogCollected}),
      images_({loop_, link_, workers_, disk_}, ImageOptions()),
      host_({client, link_, workers_, disk_, sensors_}, HostOptions(flags, identity), HostEvents()),
      trash_({client, link_, workers_, disk_, sensors_}, host_, HostEvents(), flags.data_directory),
      planner_(host_, flags.name, flags.range),
      network_(loop_, workers_, flags.run_directory + "/net.sock",
               [this](const net::NetworkReport& report) { host_.SetNetworkReport(report); }),
      tunnel_({loop_, workers_, host_, network_, [this] { OnChange(); }}, flags),
      proxy_(client, host_, {flags.name, flags.data_directory, flags.run_directory, ProcessLog()}),
      peers_({loop_, workers_, docker_, host_.cache().view(),
              std::bind_front(&HostAgent::HasApplied, this), client},
             flags.name, tls_),
      mirrors_(flags, {client, link_, workers_, disk_, sensors_}, host_, HostEvents(), docker_),
      data_({loop_, workers_, host_, peers_}, flags.data_directory),
      moves_({loop_, workers_, docker_, host_, peers_.client()}, flags.data_directory,
             flags.run_directory),
      targets_(host_.leader_context(), peers_.client(), {flags.name, flags.data_directory}),
      backups_(client, docker_, host_, {flags.name, flags.data_directory, Now, ProcessLog()}),
      monitor_(loop_, workers_, host_),
      meters_(MeterParts()),
      duties_({client, link_, workers_, disk_, sensors_}, host_,
              {flags.name, flags.data_directory, flags.run_directory, identity.role == "manager",
               Now, ProcessLog()},
              tls_),
      discovery_(flags_, {client, link_, workers_, disk_, sensors_}, host_, HostEvents(), docker_,
                 network_) {}

Images::Options HostAgent::ImageOptions() {
  const std::string scratch = flags_.data_directory + "/pulls";
  std::error_code ignored;
  std::filesystem::remove_all(scratch, ignored);  // The last agent may have ended during a pull.
  const auto pull_decompressed = [this, scratch](const ImageRequest& request) {
    return workers_.Run([this, scratch, request] {
      return api::PullWithSkopeo(docker_, request.name, request.pull, scratch);
    });
  };
  return {.path = flags_.data_directory + "/images.json",
          .logins = engine::LoginDirectory(),
          .find_copies = [this](const std::string& image) { return peers_.FindCopies(image); },
          .load_copy = [this](const auto& copy,
                              const auto& progress) { return peers_.LoadCopy(copy, progress); },
          .pull_decompressed = pull_decompressed,
          .flush = [this] { return workers_.Run([this] { return FlushImages(docker_); }); },
          .now = Now,
          .log = ProcessLog()};
}

Host::Events HostAgent::HostEvents() {
  const auto fetch_image = [this](const model::ServiceSpec& spec) {
    return images_.Fetch({.name = ImageOf(spec), .pull = {.platform = spec.platform}});
  };
  return {.drain = [this](const std::string& address) { return peers_.Drain(address); },
          .fetch_image = fetch_image,
          .report_damaged_image = [this](const auto& spec) { images_.ReportDamage(ImageOf(spec)); },
          .deliver_content = [this](const auto& allocation,
                                    const auto& mount) { return data_.Deliver(allocation, mount); },
          .render_templates =
              [this](const auto& allocation, const auto& container) {
                return discovery_.templates().Prepare(allocation, container);
              },
          .now = Now,
          .mtu = [this] { return MtuBetweenHosts(HostLinks(), host_network_.address, flags_.mtu); },
          .changed = [this] { OnChange(); },
          .log = ProcessLog()};
}

// The server calls these functions on gRPC's threads, so each one posts its work to the loop.
api::ImageHandler HostAgent::ImageHandler() {
  // The time that a client has to deploy the application of an image.
  static constexpr absl::Duration kKeep = absl::Hours(1);
  const auto fetch = [this](const std::string& name, const engine::PullOptions& options,
                            const engine::ImageProgress& progress) {
    const client::Promise<std::string> result(loop_);
    loop_.Post([this, result, request = ImageRequest{name, options, kKeep, progress}] {
      scope_.Spawn(FetchForClient(request, result));
    });
    return result.GetFuture();
  };
  const auto uploaded = [this](const std::string& id, api::ImageOrigin origin) {
    if (origin == api::ImageOrigin::kNew) FlushImages(docker_).IgnoreError();
    loop_.Post(
        [this, id, origin] { images_.RecordUpload(id, origin == api::ImageOrigin::kNew, kKeep); });
  };
  const auto find_copy = [this](const std::string& name) {
    const client::Promise<std::optional<std::string>> id(loop_);
    loop_.Post([this, id, name] { id.Set(images_.IdOf(name)); });
    return id.GetFuture();
  };
  return {fetch, uploaded, find_copy};
}

Background HostAgent::FetchForClient(ImageRequest request, client::Promise<std::string> result) {
  KEELSON_AWAIT_RESULT(name, images_.Fetch(std::move(request)));
  result.Set(std::move(name));
}

HostMeters::Parts HostAgent::MeterParts() {
  const auto find_volume = [this](const std::string& name) {
    const client::Promise<model::Volume> result(loop_);
    loop_.Post([this, name, result] {
      result.Set(MeasurableVolume(host_.cache().view(), flags_.name, name));
    });
    return result.GetFuture().Get();
  };
  return {docker_, sensors_, flags_.data_directory, find_volume};
}

api::HostServerOptions HostAgent::ServerOptions() {
  return {
      .address = absl::StrCat("0.0.0.0:", flags_.port),
      .tls = tls_,
      .network_has = [this](int64_t revision) { return HasApplied(revision); },
      .open_ports = [this] { return ReadOnLoop(loop_, [this] { return network_.open_ports(); }); },
      .check_permission = StorePermissionCheck(client_),
      .find_volume_owner =
          [this](const std::string& name) {
            return ReadOnLoop(loop_, [&] { return FindVolumeRecord(host_.cache().view(), name); });
          },
      .data_directory = flags_.data_directory + "/data",
      .data = data_.Handler(),
      .images = ImageHandler(),
      .kept_logs = {.list = std::bind_front(&LogArchive::List, &host_.kept_logs()),
                    .read = std::bind_front(&LogArchive::Read, &host_.kept_logs()),
                    .read_access =
                        std::bind_front(&ingress::AccessLog::Read, &proxy_.access_log())},
      .trash = trash_.Handler(),
      .find_moved_tree = std::bind_front(&MoveAgent::FindTree, &moves_),
      .find_agent =
          [this](const std::string& name) {
            return ReadOnLoop(loop_,
                              [&] { return model::PeerAgentAddress(host_.cache().view(), name); });
          },
      .discovery = discovery_.Handler(),
      .usage = meters_.Handler()};
}

absl::Status HostAgent::Start() {
  auto server = api::HostServer::Start(ServerOptions(), docker_);
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  revoked_ = host_.local_state().revoked;
  server_->callers().Refuse(revoked_);
  // The containers must run even if the metrics port is in use.
  const absl::Status metrics =
      ServeMetricsPort(flags_.metrics_address, [this](const HttpCall& call) {
        if (const auto response = discovery_.Respond(call)) return *response;
        return AnswerHttp(call.head,
                          [this] { return ReadOnLoop(loop_, [this] { return Metrics(); }); });
      });
  if (!metrics.ok()) ProcessLog().Warn("can't serve /metrics", metrics);
  loop_.Post([this] {
    host_.SetHostNetwork(host_network_.address, OccupiedSubnets(host_network_, flags_.range));
    trash_.Start();
    backups_.Start();
    mirrors_.Start();
    discovery_.Start();
    host_.Start();
    scope_.Spawn(FollowHostNetwork());
    tunnel_.Start();
    data_.Start();
    moves_.Start();
    targets_.Start();
    monitor_.Start();
    proxy_.Start();
    duties_.Start();
    scope_.Spawn(RunDuty(host_.leader_context(), absl::Minutes(15),
                         std::bind_front(&HostAgent::CollectFiles, this)));
    scope_.Spawn(SweepImages());
  });
  std::thread([this] { WatchEngine(); }).detach();
  return absl::OkStatus();
}

bool HostAgent::HasLease() const {
  return ReadOnLoop(loop_, [this] { return host_.heartbeat().has_lease(); });
}

void HostAgent::AbandonContainers() {
  ReadOnLoop(loop_, [this] {
    host_.containers().SetDesired({}, Containers::Source::kLocalState);
    return Done();
  });
}

void HostAgent::OnChange() {
  if (revoked_ != host_.local_state().revoked) {
    revoked_ = host_.local_state().revoked;
    server_->callers().Refuse(revoked_);
  }
  if (!std::exchange(updating_network_, true)) scope_.Spawn(UpdateNetwork());
}

// Runs once for all changes of a turn.
Background HostAgent::UpdateNetwork() {
  KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
  updating_network_ = false;
  discovery_.OnViewChanged();
  proxy_.OnViewChanged();
  // Until the view can be trusted, the network process keeps its last state.
  if (!host_.cache().is_complete() || host_.is_settling() || tunnel_.awaits_key()) co_return;
  auto plan = planner_.Plan(host_network_, tunnel_.key(), discovery_.guests());
  if (plan.ok()) {
    plan->state.vxlan_port = static_cast<uint16_t>(flags_.vxlan_port);
    discovery_.AddTo(plan->state);
    recent_names_.AddTo(plan->state, loop_.Now());
    network_.Update(*std::move(plan), host_.cache().tasks_revision());
  } else if (!absl::IsNotFound(plan.status())) {
    net::NetworkReport report;
    report.problems.emplace_back(plan.status().message());
    host_.SetNetworkReport(report);
  }
}

Background HostAgent::FollowHostNetwork() {
  constexpr absl::Duration kInterval = absl::Seconds(2);
  const auto read = [this]() -> absl::StatusOr<HostNetwork> { return host_network_reader_.Read(); };
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(kInterval));
    if (recent_names_.HasExpired(loop_.Now())) OnChange();
    KEELSON_AWAIT_RESULT(current, workers_.Run(read));
    if (!current.ok() || *current == host_network_) continue;
    if (current->address != host_network_.address) {
      Info("the address of this host has changed", JsonObject().Text("address", current->address));
    }
    host_network_ = *std::move(current);
    host_.SetHostNetwork(host_network_.address, OccupiedSubnets(host_network_, flags_.range));
    OnChange();
  }
}

Background HostAgent::SweepImages() {
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Minutes(host_.cache().is_narrow() ? 15 : 1)));
    KEELSON_AWAIT_RESULT(needed, discovery::ImagesToKeep(client_, host_.cache()));
    if (needed.ok()) KEELSON_AWAIT(images_.Sweep(*needed));
  }
}

Background HostAgent::CollectFiles(const Leadership& leader) {
  KEELSON_AWAIT_RESULT(collected, file_collector_.Collect(leader.view(), leader.fence));
  if (!collected.ok()) leader.log.Warn("can't collect unused files", collected.status());
}

AgentMetrics HostAgent::Metrics() {
  AgentMetrics metrics{.engine = host_.containers().engine_is_up(),
                       .engine_age = loop_.Now() - host_.containers().last_resync(),
                       .store = host_.heartbeat().has_lease(),
                       .store_age = loop_.Now() - host_.heartbeat().last_renewal(),
                       .places = host_.is_scheduler_leader(),
                       .calls = server_->callers().count(),
                       .problems = model::ProblemsOf(host_.cache().view(), flags_.name),
                       .now = Now(),
                       .backups = backups_.Metrics()};
  for (const auto& [id, status] : host_.statuses()) {
    ++metrics.containers[status.phase];
    metrics.restarts += status.restarts;
  }

  metrics.is_manager = host_.is_manager();
  const model::ClusterView& view = host_.cache().view();
  status::Observations observed = host_.observations();
  if (!host_.cache().is_complete()) {
    observed.failed_reads.emplace_back("the agent has not read all records");
  } else if (metrics.is_manager) {
    observed.blocked_failovers = failovers_.Update(view, metrics.now);
  }
  metrics.cluster_problems = status::ProblemsOf(view, metrics.now, observed);
  return metrics;
}

void HostAgent::WatchEngine() {
  const auto forward = [this](const engine::ContainerEvent& event) {
    loop_.Post([this, event] { host_.OnEngineEvent(event); });
  };
  while (true) {
    engine::RemoveHelperContainers(docker_).IgnoreError();  // The agent or the engine is new.
    const absl::Status status = engine::WatchContainers(docker_, engine::kAllocationLabel, forward);
    loop_.Post([this, status] { host_.OnEngineEventsEnded(status); });
    absl::SleepFor(absl::Seconds(1));
  }
}

}  // namespace keelson::agent
