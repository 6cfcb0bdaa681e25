#include "cluster/agent/tasks/start_steps.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/tasks/container_names.h"
#include "cluster/agent/tasks/exclusive_locks.h"
#include "cluster/agent/tasks/hooks.h"
#include "cluster/agent/tasks/names.h"
#include "cluster/agent/tasks/owner_containers.h"
#include "cluster/agent/tasks/pre_start.h"
#include "cluster/agent/tasks/stop_steps.h"
#include "cluster/agent/volumes/former_writer.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/volume_api.h"
#include "cluster/model/confinement.h"
#include "cluster/net/dns/resolv_conf.h"

namespace keelson::agent {
namespace {

bool JoinsOverlay(const model::Allocation& allocation) {
  return engine::HasOwnNetworkStack(*allocation.spec) && AttachmentsOf(allocation).overlay;
}

struct SharedVolume {
  model::Allocation owner;
  model::DataMount mount;
  bool lacks_gate = false;  // The agent restarts the owner, because of BootWouldPinVolume.
};

// Returns the volumes of the services that `volumes_from` names, if they are mirrored or if their
// owner has no gate to inherit.
std::vector<SharedVolume> CheckedVolumesFrom(const model::Allocation& allocation,
                                             const StartSteps::Parts& parts) {
  std::vector<SharedVolume> shared;
  for (const std::string& entry : allocation.spec->volumes_from) {
    const model::ServiceId owner{allocation.app(), entry.substr(0, entry.find(':'))};
    for (const auto& [id, task] : parts.tasks.tasks()) {
      if (!task.desired || !task.observed.container || task.desired->slot.service != owner)
        continue;
      const Volumes::Data data = DataOf(*task.desired, *task.observed.container);
      const bool lacks_gate = NeedsGate(*task.desired, data) &&
                              !task.observed.container->Label(engine::kRestartLabel).empty();
      for (const model::DataMount& mount : data) {
        if (!mount.ephemeral && (lacks_gate || parts.volumes.IsMirrored(mount.name)))
          shared.push_back({*task.desired, mount, lacks_gate});
      }
    }
  }
  return shared;
}

// The engine's own start of a container fails at boot if its gate is closed, or if its mirror or
// disk is not mounted. After a power loss, that makes Docker before 26 miscount the mounts of each
// volume with a `device`: it neither unmounts nor removes it again, which also pins a mirror.
client::Future<bool> BootWouldPinVolume(engine::Link& link, const Volumes& volumes,
                                        std::string version, const model::Allocation& allocation,
                                        const Volumes::Data& data) {
  constexpr int kCountsMountsRight = 26;
  int major = 0;
  if (!absl::SimpleAtoi(version.substr(0, version.find('.')), &major) ||
      major >= kCountsMountsRight)
    co_return false;
  for (const model::DataMount& mount : data) {
    if (mount.kind != model::DataKind::kProjectDirectory && volumes.IsMirrored(mount.name))
      co_return true;
  }
  for (const auto& entry : allocation.volumes) {
    if (entry.second.driver_opts.empty() && !entry.second.external) continue;
    KEELSON_AWAIT_VALUE(volume, link.Run(engine::InspectVolume(entry.first)));
    if (volume.driver == "local" && volume.driver_options.contains("device")) co_return true;
  }
  co_return false;
}

// The start stays in doubt until the engine refuses it, or until the caller has seen its result.
client::Future<Done> RequestStart(engine::Link& link, Task& task, std::string container) {
  task.observed.last_start = LastStart::kInDoubt;
  KEELSON_AWAIT_RESULT(started, link.Run(engine::StartContainer(container)));
  if (engine::IsEngineError(started.status())) task.observed.last_start = LastStart::kKnown;
  co_return started;
}

}  // namespace

bool HasDataToLose(const model::Allocation& allocation, const Volumes::Data& data) {
  return !allocation.slot.is_global() &&
         std::any_of(data.begin(), data.end(), [](const auto& mount) { return !mount.ephemeral; });
}

StartSteps::StartSteps(const Parts& parts, Services services)
    : parts_(parts), services_(std::move(services)) {}

client::Future<Done> StartSteps::Create(const model::AllocationId& id, IfImageHasData if_data) {
  static constexpr Step kSteps[] = {
      &StartSteps::SaveAllocation,      //
      &StartSteps::AwaitFormerWriters,  //
      &StartSteps::CheckConfinement,    //
      &StartSteps::CheckEngine,         //
      &StartSteps::CheckCompose,        //
      &StartSteps::CheckVolumes,        //
      &StartSteps::PrepareHostPaths,    //
      &StartSteps::FetchImage,          //
      &StartSteps::CheckConfinement,    // again, with the volumes that the image declares
      &StartSteps::CheckVolumes,        // the same
      &StartSteps::DeliverContent,      //
      &StartSteps::FetchFiles,          //
      &StartSteps::RenderTemplates,     //
      &StartSteps::CreateVolumes,       //
      &StartSteps::CreateNetworks,      //
      &StartSteps::WriteResolvConf,     //
      &StartSteps::ClaimName,           //
      &StartSteps::AcquireLock,         //
      &StartSteps::CreateContainer,
  };
  const Task& task = parts_.tasks.Acting(id);
  KEELSON_CHECK(task.desired && !task.observed.container, "an allocation has one container");
  return Run(kSteps,
             {.allocation = *task.desired,
              .spec = *task.desired->spec,
              .options = {.labels = LabelsOf(*task.desired), .log_driver = engine_.log_driver},
              .data = DataOf(*task.desired, std::vector<std::string>()),
              .if_data = if_data});
}

client::Future<Done> StartSteps::Start(const model::AllocationId& id) {
  static constexpr Step kSteps[] = {
      &StartSteps::CheckVolumes,        //
      &StartSteps::OpenGate,            //
      &StartSteps::FetchFiles,          // again, because secrets do not survive a reboot
      &StartSteps::RenderTemplates,     //
      &StartSteps::WriteResolvConf,     // again, because the host's may have changed
      &StartSteps::ConnectNetworks,     //
      &StartSteps::AwaitFormerWriters,  //
      &StartSteps::RunPreStart,         //
      &StartSteps::SaveJobStart,        //
      &StartSteps::AcquireLock,         //
      &StartSteps::GuardLock,           //
      &StartSteps::StartContainer,      //
      &StartSteps::RunPostStartHooks,
  };
  const Task& task = parts_.tasks.Acting(id);
  KEELSON_CHECK(task.desired && task.observed.container, "only a desired container is started");
  return Run(kSteps, {.allocation = *task.desired,
                      .container = task.observed.container,
                      .data = DataOf(*task.desired, *task.observed.container)});
}

client::Future<Done> StartSteps::Run(std::span<const Step> steps, Attempt attempt) {
  for (const Step step : steps) {
    // The engine would create a volume again, without its options, that a user has just removed.
    if (!attempt.container && !parts_.tasks.Acting(attempt.allocation.id).desired) break;
    KEELSON_AWAIT_VALUE(next, (this->*step)(attempt));
    if (next == Next::kSkipTheRest) break;
  }
  co_return Done();
}

// After a restart of the agent, only the saved allocation distinguishes a container that a restored
// store has never heard of from one that is no longer desired.
StartSteps::Result StartSteps::SaveAllocation(Attempt& /*attempt*/) {
  KEELSON_AWAIT_RESULT(saved, services_.save_desired_state());
  if (saved.ok()) co_return Next::kContinue;
  co_return absl::FailedPreconditionError(
      absl::StrCat("the agent can't write to its data directory: ", saved.status().message()));
}

StartSteps::Result StartSteps::CheckConfinement(Attempt& attempt) {
  const model::Allocation& allocation = attempt.allocation;
  const std::string& app = allocation.app().str();
  if (services_.records == nullptr) co_return Next::kContinue;
  const auto* const found = services_.records->Find<model::Confinement>({app});
  if (found == nullptr) co_return Next::kContinue;
  const model::Confinement confinement = *found;
  const model::Job container{allocation.spec, allocation.networks, allocation.volumes};
  if (const auto breach = BreachOf(*services_.records, allocation.slot.service, container))
    co_return absl::FailedPreconditionError(*breach);
  // A container inherits the labels of its image, which could name a privileged hook.
  attempt.options.labels.try_emplace(engine::kPreStopLabel, "[]");
  // The names of the volumes of shop_old also begin with "shop_".
  for (const model::MountSpec& mount : attempt.spec.mounts) {
    if (mount.type != model::MountType::kVolume || mount.source.empty() ||
        AllowsForeignVolume(confinement, mount.source))
      continue;
    KEELSON_AWAIT_RESULT(volume, parts_.link.Run(engine::InspectVolume(mount.source)));
    if (absl::IsNotFound(volume.status())) continue;
    if (!volume.ok()) co_return volume.status();
    const auto project = volume->labels.find(engine::kProjectLabel);
    if (project == volume->labels.end() || project->second == app) continue;
    co_return absl::FailedPreconditionError(absl::StrCat(app, " is confined, and the volume ",
                                                         mount.source, " belongs to ",
                                                         project->second, "; use another name"));
  }
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::CheckEngine(Attempt& attempt) {
  const absl::Status supported = engine::CheckSupport(attempt.spec, engine_.version);
  if (!supported.ok()) co_return supported;
  co_return Next::kContinue;
}

// It precedes the creation of volumes, which a take-over must be able to fill.
StartSteps::Result StartSteps::CheckCompose(Attempt& attempt) {
  KEELSON_AWAIT_OK(CheckNoComposeContainer(parts_.link, attempt.allocation.slot.service));
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::CheckVolumes(Attempt& attempt) {
  const auto purpose = attempt.container ? Volumes::Purpose::kStart : Volumes::Purpose::kCreate;
  KEELSON_AWAIT_OK(parts_.volumes.Check(attempt.allocation, attempt.data, purpose));
  const std::vector<SharedVolume> of_others = CheckedVolumesFrom(attempt.allocation, parts_);
  for (const SharedVolume& shared : of_others) {
    const Volumes::Data data = {shared.mount};
    KEELSON_AWAIT_OK(parts_.volumes.Check(shared.owner, data, Volumes::Purpose::kStart));
  }
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::PrepareHostPaths(Attempt& attempt) {
  KEELSON_AWAIT_OK(parts_.volumes.PrepareHostPaths(attempt.allocation));
  co_return Next::kContinue;
}

// It precedes the record of a new volume, so a host that is lost meanwhile has no valid copy.
StartSteps::Result StartSteps::DeliverContent(Attempt& attempt) {
  for (const model::MountSpec& mount : attempt.allocation.spec->mounts) {
    if (!mount.content) continue;
    parts_.tasks.SetActivity(attempt.allocation.id, "copying files to " + mount.target);
    KEELSON_AWAIT_OK(services_.deliver_content(attempt.allocation, mount));
  }
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::FetchFiles(Attempt& attempt) {
  if (!attempt.container) parts_.tasks.SetActivity(attempt.allocation.id, "fetching files");
  KEELSON_AWAIT_VALUE(paths, parts_.files.Fetch(attempt.allocation.spec->mounts));
  attempt.options.paths = std::move(paths);
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::RenderTemplates(Attempt& attempt) {
  if (attempt.allocation.spec->templates.empty()) co_return Next::kContinue;
  KEELSON_AWAIT_VALUE(directory, services_.render_templates(attempt.allocation, attempt.container));
  attempt.spec.mounts.push_back(
      {model::MountType::kBind, directory, model::kTemplateDirectory, true});
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::FetchImage(Attempt& attempt) {
  parts_.tasks.SetActivity(attempt.allocation.id, "fetching the image " + attempt.spec.image);
  KEELSON_AWAIT_VALUE(name, services_.fetch_image(*attempt.allocation.spec));
  KEELSON_AWAIT_VALUE(image, parts_.link.Run(engine::InspectImage(name)));
  attempt.spec.image = name;
  attempt.spec.mounts = MountsOf(attempt.allocation, image.volumes);
  for (model::MountSpec& mount : attempt.spec.mounts) {
    if (mount.type != model::MountType::kImage) continue;
    const model::ServiceSpec mounted{
        .image = mount.source, .pinned = mount.image.pinned, .platform = attempt.spec.platform};
    KEELSON_AWAIT_VALUE(source, services_.fetch_image(mounted));
    mount.source = source;
  }
  attempt.data = DataOf(attempt.allocation, image.volumes);
  if (!attempt.data.empty())
    attempt.options.labels.erase(engine::kConfigHashLabel);  // See LabelsOf.
  if (attempt.if_data == IfImageHasData::kSkip && HasDataToLose(attempt.allocation, attempt.data)) {
    parts_.tasks.Acting(attempt.allocation.id).image_has_data = true;
    co_return Next::kSkipTheRest;
  }
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::CreateVolumes(Attempt& attempt) {
  KEELSON_AWAIT_OK(parts_.volumes.Create(attempt.allocation, attempt.data));
  if (auto hostname = parts_.volumes.HostnameOf(attempt.allocation, attempt.data))
    attempt.spec.hostname = *std::move(hostname);
  Volumes::Data mounted = attempt.data;
  bool owner_lacks_gate = false;
  for (const SharedVolume& shared : CheckedVolumesFrom(attempt.allocation, parts_)) {
    mounted.push_back(shared.mount);
    owner_lacks_gate |= shared.lacks_gate;
  }
  if (NeedsGate(attempt.allocation, mounted)) {
    KEELSON_AWAIT_VALUE(would_pin, BootWouldPinVolume(parts_.link, parts_.volumes, engine_.version,
                                                      attempt.allocation, mounted));
    if (would_pin || owner_lacks_gate) {
      // The agent applies the restart policy instead.
      attempt.options.labels[engine::kRestartLabel] = RestartOf(attempt.spec).mode_name();
      attempt.spec.restart = model::Restart();
    } else if (NeedsGate(attempt.allocation, attempt.data)) {
      attempt.spec.mounts.push_back(parts_.files.gates().MountOf(attempt.allocation.id));
    }
  }
  auto volumes_from = VolumesFromOf(attempt.allocation, parts_.tasks);
  if (!volumes_from.ok()) co_return volumes_from.status();
  attempt.options.volumes_from = *std::move(volumes_from);
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::CreateNetworks(Attempt& attempt) {
  const std::string gateway = parts_.tasks.subnet().Gateway();
  if (services_.ensure_overlay_network && JoinsOverlay(attempt.allocation)) {
    KEELSON_AWAIT_OK(services_.ensure_overlay_network());
  }
  KEELSON_AWAIT_OK(parts_.networks.CreateMissing(attempt.allocation, gateway));
  SetNetworkOptions(AttachmentsOf(attempt.allocation), gateway, attempt.options);
  attempt.options.namespace_owner = NamespaceOwnerOf(attempt.allocation, parts_.tasks);
  co_return Next::kContinue;
}

// A container in a local network gets the engine's file instead, and a service may mount its own.
StartSteps::Result StartSteps::WriteResolvConf(Attempt& attempt) {
  const model::Allocation& allocation = attempt.allocation;
  for (const std::string& server : allocation.spec->resolver.dns) {
    if (attempt.container || server.empty() || net::ParseNameserver(server)) continue;
    co_return absl::InvalidArgumentError(
        absl::StrCat("`dns` has \"", server, "\", which is not an IP address"));
  }
  const std::vector<model::MountSpec>& mounts = allocation.spec->mounts;
  const bool has_own = std::any_of(mounts.begin(), mounts.end(), [](const model::MountSpec& mount) {
    return mount.target == "/etc/resolv.conf";
  });
  if (JoinsOverlay(allocation) && AttachmentsOf(allocation).local.empty() && !has_own) {
    KEELSON_AWAIT_VALUE(path, parts_.files.WriteResolvConf(allocation, parts_.tasks.subnet()));
    attempt.options.resolv_conf = path;
  }
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::ClaimName(Attempt& attempt) {
  parts_.tasks.SetActivity(attempt.allocation.id, "creating the container");
  KEELSON_AWAIT_VALUE(
      claim, ClaimContainerName(parts_.loop, parts_.link, parts_.tasks, attempt.allocation));
  co_return claim == NameClaim::kFree ? Next::kContinue : Next::kSkipTheRest;
}

StartSteps::Result StartSteps::AcquireLock(Attempt& attempt) {
  if (!IsExclusive(attempt.allocation)) co_return Next::kContinue;
  parts_.tasks.SetActivity(attempt.allocation.id, "waiting for the exclusive lock");
  KEELSON_AWAIT_VALUE(token, services_.acquire_lock(attempt.allocation));
  attempt.options.fencing_token = token;
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::CreateContainer(Attempt& attempt) {
  KEELSON_CHECK(attempt.options.fencing_token.has_value() == IsExclusive(attempt.allocation),
                "an exclusive container is created under its lock");
  std::optional<std::string> reserved;
  if (JoinsOverlay(attempt.allocation)) {
    auto address = addresses_.Reserve(parts_.tasks.subnet(), parts_.tasks.UsedAddresses());
    if (!address.ok()) co_return address.status();
    reserved = attempt.options.endpoint.address = *std::move(address);
  }
  const std::string name = ContainerNameOf(attempt.allocation);
  KEELSON_AWAIT_RESULT(
      created, parts_.link.Run(engine::CreateContainer(name, attempt.spec, attempt.options)));
  if (reserved) addresses_.Release(*reserved);
  if (!created.ok()) co_return created.status();
  KEELSON_AWAIT_OK(parts_.tasks.Refresh(*created));
  if (parts_.tasks.Acting(attempt.allocation.id).observed.container) co_return Next::kContinue;
  KEELSON_AWAIT_RESULT(inspected, parts_.link.Run(engine::InspectContainer(*created)));
  if (!engine::IsDamagedLayer(inspected.status())) co_return Next::kContinue;
  KEELSON_AWAIT(parts_.link.Run(engine::RemoveContainer(*created, engine::IfRunning::kFail)));
  if (services_.report_damaged_image) services_.report_damaged_image(*attempt.allocation.spec);
  co_return absl::FailedPreconditionError(
      absl::StrCat("a power loss has damaged the image (", inspected.status().message(),
                   "); if this error persists, run `docker rmi ", attempt.spec.image,
                   "` on the host, so that it is fetched again"));
}

StartSteps::Result StartSteps::OpenGate(Attempt& attempt) {
  if (NeedsGate(attempt.allocation, attempt.data)) parts_.files.gates().Open(attempt.allocation.id);
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::ConnectNetworks(Attempt& attempt) {
  KEELSON_AWAIT_OK(parts_.networks.Connect(attempt.allocation, *attempt.container));
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::AwaitFormerWriters(Attempt& attempt) {
  if (!attempt.container) {
    KEELSON_AWAIT_OK(WaitForPredecessor(parts_.loop, parts_.tasks, attempt.allocation));
    co_return Next::kContinue;
  }
  KEELSON_AWAIT_OK(
      WaitForFormerWriters(parts_.loop, parts_.tasks, attempt.allocation, *attempt.container));
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::RunPreStart(Attempt& attempt) {
  if (!NeedsPreStart(attempt.allocation, *attempt.container)) co_return Next::kContinue;
  // The steps of an exclusive service run under its lock, too.
  KEELSON_AWAIT_OK(AcquireLock(attempt));
  Attempt step{.allocation = attempt.allocation};
  KEELSON_AWAIT_OK(CreateNetworks(step));
  KEELSON_AWAIT_OK(WriteResolvConf(step));
  const PreStart run{parts_.loop,           parts_.link,        parts_.tasks,       parts_.networks,
                     services_.fetch_image, attempt.allocation, *attempt.container, step.options};
  KEELSON_AWAIT_OK(RunPreStartSteps(run));
  co_return Next::kContinue;
}

// The local state lists the tasks that are reported as starting. If the container is gone when the
// next agent starts, only that list keeps the job from running again.
StartSteps::Result StartSteps::SaveJobStart(Attempt& attempt) {
  if (!attempt.allocation.is_job()) co_return Next::kContinue;
  parts_.tasks.Acting(attempt.allocation.id).observed.failure.reset();
  parts_.tasks.Report(attempt.allocation.id);
  KEELSON_AWAIT_OK(SaveAllocation(attempt));
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::GuardLock(Attempt& attempt) {
  if (!IsExclusive(attempt.allocation)) co_return Next::kContinue;
  const std::optional<int64_t>& token = attempt.options.fencing_token;
  KEELSON_CHECK(token.has_value(), "an exclusive container starts under its lock");
  if (attempt.container->Label(engine::kFenceLabel) != absl::StrCat(*token)) {
    // The host has lost the lock since it created the container, whose token is now stale.
    KEELSON_AWAIT_OK(RemoveContainer(parts_.link, parts_.tasks, attempt.allocation.id));
    co_return Next::kSkipTheRest;
  }
  const absl::Status guarded = services_.guard(attempt.allocation.id, attempt.container->id);
  if (!guarded.ok()) co_return guarded;
  co_return Next::kContinue;
}

StartSteps::Result StartSteps::StartContainer(Attempt& attempt) {
  Task& task = parts_.tasks.Acting(attempt.allocation.id);
  // The engine's end may have stopped a `pre_start` step, or have left a former writer running.
  if (task.engine_has_ended) co_return absl::CancelledError("the engine has ended meanwhile");
  if (const Task* const owner = NetworkOwnerOf(task, parts_.tasks))
    task.joined_start = owner->observed.container->started_at;
  // Without an activity, the container would be reported as started before its hooks have run.
  if (!attempt.allocation.spec->post_start.empty())
    parts_.tasks.SetActivity(attempt.allocation.id, "starting the container");
  KEELSON_AWAIT_RESULT(started, RequestStart(parts_.link, task, attempt.container->id));
  if (engine::ClassifyStartFailure(started.status()) == engine::StartFailure::kNoNetwork &&
      engine::HasOwnNetworkStack(*attempt.allocation.spec)) {
    KEELSON_AWAIT_OK(CreateNetworks(attempt));
    KEELSON_AWAIT_OK(parts_.networks.Reconnect(attempt.allocation, *attempt.container));
    KEELSON_AWAIT_RESULT(again, RequestStart(parts_.link, task, attempt.container->id));
    started = again;
  }
  if (NamesGate(started.status().ToString())) {
    // The data has become ephemeral, or the engine cannot see the agent's --run-dir.
    parts_.files.gates().Remove(attempt.allocation.id);
    KEELSON_AWAIT_RESULT(again, RequestStart(parts_.link, task, attempt.container->id));
    started = again;
  }
  if (absl::IsUnavailable(started.status())) co_return started.status();
  KEELSON_AWAIT_OK(parts_.tasks.Refresh(attempt.container->id));
  task.observed.last_start = LastStart::kKnown;
  if (started.ok()) co_return Next::kContinue;
  const engine::StartFailure failure = engine::ClassifyStartFailure(started.status());
  if (failure == engine::StartFailure::kHostPortInUse ||
      failure == engine::StartFailure::kNoDevice) {
    co_return absl::FailedPreconditionError(started.status().message());
  }
  if (failure == engine::StartFailure::kAddressInUse) {
    // An operator has attached a container by hand. The replacement gets another address.
    KEELSON_AWAIT_OK(RemoveContainer(parts_.link, parts_.tasks, attempt.allocation.id));
  }
  co_return started.status();
}

StartSteps::Result StartSteps::RunPostStartHooks(Attempt& attempt) {
  KEELSON_AWAIT_OK(RunPostStart(parts_.link, parts_.tasks, attempt.allocation));
  co_return Next::kContinue;
}

}  // namespace keelson::agent
