#include "cluster/api/container_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/outcome.h"
#include "cluster/api/call_status.h"
#include "proto/agents/containers.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;
using ContainersStub = v1::Containers::Stub;

// The console asks many hosts at once, and waits for the slowest.
constexpr std::chrono::seconds kUsageTimeout(4);

absl::Status ContainerCallStatus(const grpc::Status& status, const HostAddress& host) {
  absl::Status result = ToStatus(status, host);
  if (absl::IsUnimplemented(result)) {
    result = absl::UnimplementedError(
        absl::StrCat("the agent of ", host.name, " is too old for this command; upgrade kvagent"));
  } else if (absl::IsDeadlineExceeded(result)) {
    return absl::DeadlineExceededError(absl::StrCat(host.name, " did not respond in time"));
  } else if (result.ok() || absl::IsUnavailable(result)) {
    return result;
  }
  return client::WithOutcome(result, client::Outcome::kFailed);
}

template <typename Request, typename Response>
absl::StatusOr<Response> CallContainers(
    HostClient& hosts, const HostAddress& host,
    grpc::Status (ContainersStub::*method)(grpc::ClientContext*, const Request&, Response*),
    const Request& request, std::chrono::seconds timeout = std::chrono::seconds(15)) {
  ContainersStub stub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  Response response;
  const grpc::Status status = (stub.*method)(&context, request, &response);
  if (!status.ok()) return ContainerCallStatus(status, host);
  return response;
}

v1::ContainerName NameMessage(const std::string& container) {
  v1::ContainerName name;
  name.set_container(container);
  return name;
}

ContainerReport ReadReport(const v1::ContainerReport& message) {
  const v1::ImageReport& image = message.image();
  ContainerReport report{.id = message.id(),
                         .state = message.state(),
                         .status = message.status(),
                         .health = message.health(),
                         .exit_code = message.exit_code(),
                         .command = message.command(),
                         .created = message.created(),
                         .labels = {message.labels().begin(), message.labels().end()},
                         .mounts = {message.mounts().begin(), message.mounts().end()},
                         .volumes = message.volumes(),
                         .image = {image.id(), image.platform(), image.size(), image.created()}};
  for (const v1::PortBinding& one : message.bindings()) {
    report.bindings.push_back({one.target(), one.protocol(), one.address(), one.published()});
  }
  return report;
}

}  // namespace

absl::StatusOr<std::vector<ContainerReport>> ContainerClient::List(
    const std::string& project) const {
  v1::ListContainersRequest request;
  request.set_project(project);
  KEELSON_TRY_VALUE(response, CallContainers(hosts_, host_, &ContainersStub::List, request));
  std::vector<ContainerReport> reports;
  for (const v1::ContainerReport& one : response.containers()) reports.push_back(ReadReport(one));
  return reports;
}

absl::StatusOr<ContainerUsage> ContainerClient::Measure(const std::string& container) const {
  KEELSON_TRY_VALUE(
      usage, CallContainers(hosts_, host_, &ContainersStub::Measure, NameMessage(container)));
  return ContainerUsage{usage.cpus(), usage.memory(), usage.memory_limit(), usage.received(),
                        usage.sent(), usage.read(),   usage.written(),      usage.processes()};
}

absl::StatusOr<std::vector<UsageSample>> ContainerClient::ReadUsageHistory(
    const std::string& project) const {
  v1::ListContainersRequest request;
  request.set_project(project);
  KEELSON_TRY_VALUE(response,
                    CallContainers(hosts_, host_, &ContainersStub::ReadUsageHistory, request));
  std::vector<UsageSample> samples;
  for (const auto& one : response.samples())
    samples.push_back({one.service(), one.age_seconds(), one.cpus(), one.memory()});
  return samples;
}

absl::StatusOr<ProcessTable> ContainerClient::ListProcesses(const std::string& container) const {
  KEELSON_TRY_VALUE(response, CallContainers(hosts_, host_, &ContainersStub::ListProcesses,
                                             NameMessage(container)));
  ProcessTable table{.titles = {response.titles().begin(), response.titles().end()}};
  for (const v1::ProcessTable::Row& row : response.rows()) {
    table.rows.emplace_back(row.cells().begin(), row.cells().end());
  }
  return table;
}

absl::Status ContainerClient::Signal(const std::string& container,
                                     const std::string& signal) const {
  v1::SignalRequest request;
  request.set_container(container);
  request.set_signal(signal);
  return CallContainers(hosts_, host_, &ContainersStub::Signal, request).status();
}

absl::Status ContainerClient::SetPaused(const std::string& container, bool paused) const {
  v1::SetPausedRequest request;
  request.set_container(container);
  request.set_paused(paused);
  return CallContainers(hosts_, host_, &ContainersStub::SetPaused, request).status();
}

absl::Status ContainerClient::StartProcess(const ProgramOptions& options) const {
  v1::StartProcessRequest request;
  request.set_container(options.container);
  for (const std::string& word : options.words) request.add_words(word);
  request.set_user(options.user);
  request.set_directory(options.directory);
  for (const std::string& variable : options.environment) request.add_environment(variable);
  return CallContainers(hosts_, host_, &ContainersStub::StartProcess, request).status();
}

absl::Status ContainerClient::Export(const std::string& container,
                                     const std::function<bool(std::string_view)>& take) const {
  ContainersStub stub(hosts_.ChannelTo(host_));
  grpc::ClientContext context;
  const auto stream = stub.Export(&context, NameMessage(container));
  for (v1::ArchivePart part; stream->Read(&part);) {
    if (take(part.data())) continue;
    context.TryCancel();
    stream->Finish();
    return absl::CancelledError("the archive could not be written");
  }
  return ContainerCallStatus(stream->Finish(), host_);
}

absl::Status ContainerClient::Events(const std::string& project, const EventPeriod& period,
                                     const std::function<void(const EngineEvent&)>& take) const {
  v1::EventsRequest request;
  request.set_project(project);
  if (period.since) request.set_since(*period.since);
  if (period.until) request.set_until(*period.until);
  ContainersStub stub(hosts_.ChannelTo(host_));
  grpc::ClientContext context;
  const auto stream = stub.Events(&context, request);
  for (v1::EngineEvent event; stream->Read(&event);) {
    take({.nanoseconds = event.nanoseconds(),
          .container = event.container(),
          .action = event.action(),
          .attributes = {event.attributes().begin(), event.attributes().end()}});
  }
  return ContainerCallStatus(stream->Finish(), host_);
}

absl::Status ContainerClient::RemoveImage(const std::string& name) const {
  v1::RemoveImageRequest request;
  request.set_name(name);
  return CallContainers(hosts_, host_, &ContainersStub::RemoveImage, request).status();
}

absl::StatusOr<HostUsage> ContainerClient::MeasureHost(
    const std::optional<std::string>& project) const {
  v1::ListContainersRequest request;
  if (project) request.set_project(*project);
  KEELSON_TRY_VALUE(response, CallContainers(hosts_, host_, &ContainersStub::MeasureHost, request,
                                             kUsageTimeout));
  HostUsage usage{.cpu_share = response.cpu_share(),
                  .memory = {response.memory().used(), response.memory().available()}};
  for (const auto& [path, space] : response.disks())
    usage.disks[path] = {space.used(), space.available()};
  return usage;
}

absl::StatusOr<VolumeSizes> ContainerClient::MeasureVolumes(
    const std::vector<std::string>& names) const {
  v1::VolumeNames request;
  for (const std::string& name : names) request.add_names(name);
  KEELSON_TRY_VALUE(response, CallContainers(hosts_, host_, &ContainersStub::MeasureVolumes,
                                             request, kUsageTimeout));
  VolumeSizes sizes;
  for (const auto& [name, size] : response.sizes()) {
    sizes[name] = {size.bytes(), size.age_seconds()};
    if (size.has_error()) sizes[name].bytes = absl::UnknownError(size.error());
  }
  return sizes;
}

}  // namespace keelson::api
