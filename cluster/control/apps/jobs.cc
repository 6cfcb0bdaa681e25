#include "cluster/control/apps/jobs.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "base/try.h"
#include "cluster/control/access/sharing.h"
#include "cluster/control/application_store.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/later_fixes.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/job_records.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

model::ServiceSpec SpecOfJob(const model::ServiceSpec& service, const JobRequest& request) {
  model::ServiceSpec spec = model::WithoutServiceSettings(service);
  spec.container_name = request.container_name;
  spec.hostname = service.hostname;
  spec.deploy.placement.constraints = service.deploy.placement.constraints;
  // Reserved CPUs and memory stay behind, since the host with the service's data may be full.
  spec.deploy.resources.limits = service.deploy.resources.limits;
  spec.deploy.resources.reservations.devices = service.deploy.resources.reservations.devices;
  if (request.publish_ports) spec.ports = service.ports;
  // A port of the whole cluster belongs to a release.
  for (model::PortSpec& port : spec.ports) port.mode = model::PortMode::kHost;
  for (auto& [name, attachment] : spec.networks)
    attachment.interface_name = service.networks.at(name).interface_name;
  if (!request.use_aliases) return spec;
  for (auto& [name, attachment] : spec.networks) {
    attachment.aliases = service.networks.at(name).aliases;
    attachment.aliases.push_back(request.service.name);
  }
  return spec;
}

void ApplyOverrides(const JobRequest& request, model::ServiceSpec* spec) {
  for (const auto& [name, value] : request.labels) spec->labels[name] = value;
  model::SecuritySpec& security = spec->security;
  for (const std::string& capability : request.cap_add) {
    std::erase(security.cap_drop, capability);
    security.cap_add.push_back(capability);
  }
  for (const std::string& capability : request.cap_drop) {
    std::erase(security.cap_add, capability);
    security.cap_drop.push_back(capability);
  }
  model::ProcessSpec* const process = &spec->process;
  if (request.drop_command) process->command.reset();
  if (!request.command.empty()) process->command = request.command;
  if (request.entrypoint) process->entrypoint = request.entrypoint;
  if (request.user) process->user = *request.user;
  if (request.working_dir) process->working_dir = *request.working_dir;
  for (const auto& [name, value] : request.environment) process->environment[name] = value;
  process->tty = request.mode == JobRequest::Mode::kTerminal;
  process->stdin_open =
      request.mode == JobRequest::Mode::kDetached ? request.idle_input : request.input;
  process->stdin_once = process->stdin_open;  // its input ends with the caller's
}

absl::StatusOr<model::Job> JobRecord(const StoredApplication& stored, const JobRequest& request) {
  const std::string& app = stored.app.str();
  const model::Release* const release = stored.ActiveRelease();
  if (release == nullptr) {
    return Refused(absl::NotFoundError(
        absl::StrCat("there is no application ", app, "; deploy it with `kvctl up`")));
  }
  const model::ApplicationSpec& application =
      request.application ? *request.application : release->application;
  const auto service = application.services.find(request.service.name);
  if (service == application.services.end()) {
    const auto name = [](std::string* out, const auto& entry) { out->append(entry.first); };
    return Refused(
        absl::NotFoundError(absl::StrCat(app, " has no service ", request.service.name, "; it has ",
                                         absl::StrJoin(application.services, ", ", name))));
  }
  model::ServiceSpec spec = SpecOfJob(*service->second, request);
  ApplyOverrides(request, &spec);
  return model::Job{.spec = spec,
                    .networks = model::NetworksOf(spec, application),
                    .volumes = model::VolumesOf(spec, application)};
}

// The scheduler would let the job wait for ever.
Future<Done> AdmitJob(const Context& context, const JobRequest& request, model::Job job) {
  const ServiceId& service = request.service;
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, service.app));
  model::ApplicationSpec alone{
      .name = service.app, .networks = job.networks, .volumes = job.volumes};
  alone.services[service.name] = job.spec;
  if (absl::Status fits = CheckAdmissible(view, alone, {}); !fits.ok()) co_return fits;
  // Another program of a database's image is usually its client.
  if (request.command.empty() && !request.entrypoint) {
    if (absl::Status sole = CheckSecondWriters(view, alone); !sole.ok()) co_return sole;
  }
  // The job's share would also start a release that waits for it.
  if (const model::Release* const desired = DesiredRelease(view, service.app)) {
    if (absl::Status sole = CheckSecondWriters(view, desired->application); !sole.ok())
      co_return sole;
  }
  KEELSON_AWAIT_OK(
      ObtainShares(context, &view, service.app, ResourcesOfJob(*job.spec), ShareMode::kStore));
  co_return Done();
}

// Returns the job's task once it has started. Until then, sets `reason` if one is known.
absl::StatusOr<std::optional<TaskLocation>> PollJob(const model::ClusterView& view,
                                                    const StartedJob& job, std::string* reason) {
  for (const auto* const entry : view.TasksOf(job.id.app)) {
    const model::Task& task = entry->second;
    if (!task.allocation || task.allocation->slot.service != job.id) continue;
    if (!view.IsLive(entry->first.host)) *reason = "its host " + entry->first.host + " is lost";
    if (!task.status) continue;
    const model::TaskStatus& state = *task.status;
    const bool started = state.phase == model::Phase::kRunning ||
                         state.phase == model::Phase::kComplete ||
                         state.phase == model::Phase::kFailed;
    if (started && !state.container.empty()) {
      const std::vector<TaskLocation> tasks = LocateTasks(view, job.id.app, {job.id.name});
      KEELSON_CHECK(!tasks.empty(), "a task with a container has a location");
      return tasks.front();
    }
    if (state.phase == model::Phase::kComplete) {
      return Refused(absl::FailedPreconditionError(
          absl::StrCat(job.id.name, " has completed, but its container was removed on its host")));
    }
    if (state.failing()) return absl::FailedPreconditionError(state.message);
    if (state.phase == model::Phase::kFailed && !state.refused()) {
      return client::WithOutcome(absl::AbortedError(absl::StrCat(job.id.name, ": ", state.message)),
                                 client::Outcome::kUnknown);
    }
    if (reason->empty()) *reason = state.message;
  }
  if (const model::RolloutStatus* const status = FindRolloutStatus(view, job.id.app)) {
    for (const model::Waiting& waiting : status->waiting) {
      if (waiting.service == job.id.name) *reason = waiting.reason;
    }
  }
  return std::nullopt;
}

}  // namespace

Future<StartedJob> StartJob(const Context& context, JobRequest request) {
  constexpr int64_t kLeaseSeconds = 20;
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, request.service.app));
  auto record = JobRecord(stored, request);
  if (!record.ok()) co_return record.status();
  if (!record->spec->hostname.empty()) {
    // An agent of d3e5289 would send the job connections for that name.
    KEELSON_AWAIT_VALUE(view, ReadAppView(context, request.service.app));
    model::ServiceSpec spec = *record->spec;
    if (HostWithOlderAgent(view)) spec.hostname.clear();
    record->spec = std::move(spec);
  }
  KEELSON_AWAIT_OK(AdmitJob(context, request, *record));
  StartedJob job{.id = request.service};
  absl::StrAppend(&job.id.name, "-run-", absl::Hex(context.random(), absl::kZeroPad8));
  client::PutOptions options;
  const bool is_attached = request.mode != JobRequest::Mode::kDetached;
  if (is_attached && !context.agents.ok()) co_return context.agents.status();
  if (is_attached && !request.keep) {
    const client::Leases leases = context.client.leases();
    KEELSON_AWAIT_VALUE(lease, leases.GrantAsync(kLeaseSeconds));
    job.lease = {.id = lease.id, .keeper = leases.KeepAlive(lease)};
    options.lease = lease.id;
  }
  KEELSON_AWAIT_OK(
      context.client.kv().PutAsync(model::JobKey(job.id), model::ToJson(*record), options));
  co_return std::move(job);
}

Future<TaskLocation> WaitForJobStart(const Context& context, StartedJob job) {
  std::string reported;
  std::optional<TaskLocation> location;
  const auto started = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    const auto app = view.apps().find(job.id.app);
    if (app == view.apps().end() || !app->second.jobs.contains(job.id.name)) {
      return Blocked{absl::AbortedError(
          absl::StrCat(job.id.name, " or its host was removed before the job was seen to start"))};
    }
    std::string reason;
    KEELSON_TRY_VALUE(task, PollJob(view, job, &reason));
    location = std::move(task);
    if (std::exchange(reported, reason) != reason && !reason.empty() && !location)
      context.Report(JobWaiting{reason});
    return ReachedIf(location.has_value());
  };
  ClusterWatch watch(context, job.id.app);
  KEELSON_AWAIT_OK(watch.WaitFor(started, {.may_begin_without_quorum = true}));
  co_return location.value();
}

Future<Done> RemoveJobAtItsExit(const Context& context, ServiceId job) {
  KEELSON_AWAIT_VALUE(view, ReadAppView(context, job.app));
  const auto app = view.apps().find(job.app);
  if (app == view.apps().end() || !app->second.jobs.contains(job.name)) co_return Done();
  model::Job record = app->second.jobs.at(job.name);
  record.auto_remove = true;
  const std::string key = model::JobKey(job);
  client::Txn txn;
  txn.If(client::Compare::Version(key).Equals(1)).Then(client::Op::Put(key, model::ToJson(record)));
  KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));
  co_return Done();
}

Future<Done> EndAttachedJob(const Context& context, StartedJob job) {
  KEELSON_CHECK(job.lease.has_value(), "an attached job has a lease");
  KEELSON_AWAIT_OK(context.client.leases().RevokeAsync(job.lease->id));
  co_return Done();
}

Future<Done> RemoveJob(const Context& context, ServiceId job) {
  KEELSON_AWAIT_VALUE(deletion,
                      context.client.kv().DeleteAsync(client::KeyRange::Key(model::JobKey(job))));
  if (deletion.deleted > 0) co_return Done();
  co_return Refused(
      absl::NotFoundError(absl::StrCat("there is no job ", job.name, " in ", job.app.str(),
                                       " (`kvctl del KEY` deletes a key of the store)")));
}

}  // namespace keelson::control
