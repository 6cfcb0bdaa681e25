#include "cluster/api/container_service.h"

#include "cluster/api/call_status.h"
#include "cluster/api/usage_recorder.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/exec_api.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/operator_api.h"
#include "proto/agents/containers.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

void WriteReport(const engine::ContainerReport& report, v1::ContainerReport* message) {
  message->set_id(report.id);
  message->set_state(report.state);
  message->set_status(report.status);
  message->set_health(report.health);
  message->set_exit_code(report.exit_code);
  message->set_command(report.command);
  message->set_created(report.created);
  message->mutable_labels()->insert(report.labels.begin(), report.labels.end());
  for (const std::string& mount : report.mounts) message->add_mounts(mount);
  message->set_volumes(report.volumes);
  for (const engine::PortBinding& binding : report.bindings) {
    v1::PortBinding* const added = message->add_bindings();
    added->set_target(binding.target);
    added->set_protocol(binding.protocol);
    added->set_address(binding.address);
    added->set_published(binding.published);
  }
  v1::ImageReport* const image = message->mutable_image();
  image->set_id(report.image.id);
  image->set_platform(report.image.platform);
  image->set_size(report.image.size);
  image->set_created(report.image.created);
}

void WriteSpace(const HostUsage::Space& space, v1::HostUsage::Space* message) {
  message->set_used(space.used);
  message->set_available(space.available);
}

class ContainerService final : public v1::Containers::Service {
 public:
  ContainerService(const engine::Docker& docker, const Authorizer& authorizer, Callers& callers,
                   const UsageHandler& meters)
      : docker_(docker), authorizer_(authorizer), callers_(callers), meters_(meters) {}

  grpc::Status List(grpc::ServerContext* context, const v1::ListContainersRequest* request,
                    v1::ContainerReports* response) override {
    if (auto refused = ForProject(*context, request->project()); !refused.ok()) return refused;
    const auto reports = engine::ReportContainers(docker_, request->project());
    if (!reports.ok()) return ToGrpc(reports.status());
    for (const auto& report : *reports) WriteReport(report, response->add_containers());
    return grpc::Status::OK;
  }

  grpc::Status Measure(grpc::ServerContext* context, const v1::ContainerName* request,
                       v1::ContainerUsage* response) override {
    auto refused = authorizer_.ForContainer(*context, request->container(), AppPermission::kLook);
    if (!refused.ok()) return refused;
    const auto usage = docker_.Run(engine::MeasureContainer(request->container()));
    if (!usage.ok()) return ToGrpc(usage.status());
    response->set_cpus(usage->cpus);
    response->set_memory(usage->memory);
    response->set_memory_limit(usage->memory_limit);
    response->set_received(usage->received);
    response->set_sent(usage->sent);
    response->set_read(usage->read);
    response->set_written(usage->written);
    response->set_processes(usage->processes);
    return grpc::Status::OK;
  }

  grpc::Status ReadUsageHistory(grpc::ServerContext* context,
                                const v1::ListContainersRequest* request,
                                v1::UsageSamples* response) override {
    if (auto refused = ForProject(*context, request->project()); !refused.ok()) return refused;
    for (const engine::UsageSample& sample : usage_.Of(request->project())) {
      v1::UsageSamples::Sample* const added = response->add_samples();
      added->set_service(sample.service);
      added->set_age_seconds(sample.age_seconds);
      added->set_cpus(sample.cpus);
      added->set_memory(sample.memory);
    }
    return grpc::Status::OK;
  }

  grpc::Status ListProcesses(grpc::ServerContext* context, const v1::ContainerName* request,
                             v1::ProcessTable* response) override {
    auto refused = authorizer_.ForContainer(*context, request->container(), AppPermission::kLook);
    if (!refused.ok()) return refused;
    const auto table = docker_.Run(engine::ListProcesses(request->container()));
    if (!table.ok()) return ToGrpc(table.status());
    for (const std::string& title : table->titles) response->add_titles(title);
    for (const std::vector<std::string>& row : table->rows) {
      v1::ProcessTable::Row* const added = response->add_rows();
      for (const std::string& cell : row) added->add_cells(cell);
    }
    return grpc::Status::OK;
  }

  grpc::Status Signal(grpc::ServerContext* context, const v1::SignalRequest* request,
                      v1::Acknowledgement*) override {
    const std::string& id = request->container();
    auto refused = authorizer_.ForContainer(*context, id, AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    return ToGrpc(docker_.Run(engine::SignalContainer(id, request->signal())).status());
  }

  grpc::Status SetPaused(grpc::ServerContext* context, const v1::SetPausedRequest* request,
                         v1::Acknowledgement*) override {
    const std::string& id = request->container();
    auto refused = authorizer_.ForContainer(*context, id, AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    const auto change =
        request->paused() ? engine::PauseContainer(id) : engine::UnpauseContainer(id);
    return ToGrpc(docker_.Run(change).status());
  }

  grpc::Status StartProcess(grpc::ServerContext* context, const v1::StartProcessRequest* request,
                            v1::Acknowledgement*) override {
    auto refused = authorizer_.ForContainer(*context, request->container(), AppPermission::kExec);
    if (!refused.ok()) return refused;
    engine::ExecOptions options{
        .command = {request->words().begin(), request->words().end()},
        .environment = {request->environment().begin(), request->environment().end()}};
    if (!request->user().empty()) options.user = request->user();
    if (!request->directory().empty()) options.working_directory = request->directory();
    const auto exec = docker_.Run(engine::CreateExec(request->container(), options));
    if (!exec.ok()) return ToGrpc(exec.status());
    return ToGrpc(docker_.Run(engine::StartExecDetached(*exec)).status());
  }

  grpc::Status Export(grpc::ServerContext* context, const v1::ContainerName* request,
                      grpc::ServerWriter<v1::ArchivePart>* writer) override {
    auto refused = authorizer_.ForContainer(*context, request->container(), AppPermission::kExec);
    if (!refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    return ToGrpc(
        engine::ExportContainer(docker_, request->container(), [&](std::string_view data) {
          v1::ArchivePart part;
          part.set_data(std::string(data));
          return writer->Write(part);
        }));
  }

  grpc::Status Events(grpc::ServerContext* context, const v1::EventsRequest* request,
                      grpc::ServerWriter<v1::EngineEvent>* writer) override {
    if (auto refused = ForProject(*context, request->project()); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    engine::EventPeriod period;
    if (request->has_since()) period.since = request->since();
    if (request->has_until()) period.until = request->until();
    const auto write = [writer](const engine::EngineEvent& event) {
      v1::EngineEvent message;
      message.set_nanoseconds(event.nanoseconds);
      message.set_container(event.container);
      // An action such as "exec_start: PROGRAM" would reveal the commands of other users.
      message.set_action(event.action.starts_with("exec_")
                             ? event.action.substr(0, event.action.find(':'))
                             : event.action);
      message.mutable_attributes()->insert(event.attributes.begin(), event.attributes.end());
      return writer->Write(message);
    };
    return ToGrpc(engine::ReadProjectEvents(docker_, request->project(), period, write,
                                            [context] { return context->IsCancelled(); }));
  }

  grpc::Status RemoveImage(grpc::ServerContext* context, const v1::RemoveImageRequest* request,
                           v1::Acknowledgement*) override {
    if (auto refused = authorizer_.ForImages(*context); !refused.ok()) return refused;
    if (!engine::IsImageName(request->name())) {
      return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "this is not the name of an image");
    }
    return ToGrpc(docker_.Run(engine::RemoveImage(request->name())).status());
  }

  grpc::Status MeasureHost(grpc::ServerContext* context, const v1::ListContainersRequest* request,
                           v1::HostUsage* response) override {
    auto refused = request->project().empty() ? Authorizer::ForAdmins(*context)
                                              : ForProject(*context, request->project());
    if (!refused.ok()) return refused;
    const auto usage = meters_.host();
    if (!usage.ok()) return ToGrpc(usage.status());
    response->set_cpu_share(usage->cpu_share);
    WriteSpace(usage->memory, response->mutable_memory());
    for (const auto& [path, space] : usage->disks)
      WriteSpace(space, &(*response->mutable_disks())[path]);
    return grpc::Status::OK;
  }

  grpc::Status MeasureVolumes(grpc::ServerContext* context, const v1::VolumeNames* request,
                              v1::VolumeSizes* response) override {
    auto& sizes = *response->mutable_sizes();
    for (const std::string& name : request->names()) {
      if (context->IsCancelled()) return grpc::Status::CANCELLED;
      const grpc::Status refused = authorizer_.ForVolume(*context, name, AppPermission::kLook);
      if (!refused.ok()) {
        sizes[name].set_error(refused.error_message());
      } else if (const std::optional<VolumeSize> size = meters_.volume(name)) {
        sizes[name].set_bytes(size->bytes.value_or(0));
        sizes[name].set_age_seconds(size->age_seconds);
        if (!size->bytes.ok()) sizes[name].set_error(std::string(size->bytes.status().message()));
      }
    }
    return grpc::Status::OK;
  }

 private:
  grpc::Status ForProject(const grpc::ServerContext& context, const std::string& project) const {
    return authorizer_.ForApplication(context, project, AppPermission::kLook);
  }

  const engine::Docker& docker_;
  const Authorizer& authorizer_;
  Callers& callers_;
  const UsageHandler& meters_;
  UsageRecorder usage_{docker_};
};

}  // namespace

std::unique_ptr<grpc::Service> MakeContainerService(const engine::Docker& docker,
                                                    const Authorizer& authorizer, Callers& callers,
                                                    const UsageHandler& meters) {
  return std::make_unique<ContainerService>(docker, authorizer, callers, meters);
}

}  // namespace keelson::api
