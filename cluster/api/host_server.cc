#include "cluster/api/host_server.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json_value.h"
#include "client/keelson/host_credentials.h"
#include "cluster/api/call_status.h"
#include "cluster/api/caller_rights.h"
#include "cluster/api/exec_session.h"
#include "cluster/api/file_calls.h"
#include "cluster/api/image_calls.h"
#include "cluster/api/project_calls.h"
#include "cluster/engine/frames.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {

namespace v1 = agents::v1;

class HostServer::Impl final : public v1::Host::Service {
 public:
  Impl(const HostServerOptions& options, const engine::Docker& docker)
      : options_(options), docker_(docker), rights_(docker, options.may) {}

  absl::Status Start() {
    grpc::ServerBuilder builder;
    int port = 0;
    const auto admit = [this](const client::HostCaller& caller) { return callers_.Admit(caller); };
    builder.AddListeningPort(options_.address, client::ServeAsHost(options_.tls, admit), &port);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
    if (server_ != nullptr && port != 0) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("can't listen at ", options_.address, " for other agents and kvctl"));
  }

  Callers& callers() { return callers_; }

  void Stop() {
    if (server_ != nullptr) server_->Shutdown(std::chrono::system_clock::now());
  }

  grpc::Status Logs(grpc::ServerContext* context, const v1::LogsRequest* request,
                    grpc::ServerWriter<v1::LogLine>* writer) override {
    const grpc::Status refused =
        rights_.ToContainer(*context, request->container(), AppRight::kLook);
    if (!refused.ok()) return refused;
    const Callers::Visit visit(callers_, *context);
    const std::string path = absl::StrCat("/containers/", request->container());
    const auto inspected = docker_.Call({.path = path + "/json"});
    if (!inspected.ok()) return ToGrpc(inspected.status());
    if (const auto status = engine::StatusOf(*inspected); !status.ok()) return ToGrpc(status);
    const auto json = ParseJson(inspected->body);
    const JsonValue* const config = json.ok() ? json->Find("Config") : nullptr;
    engine::Lines lines([writer](std::string_view line, bool error) {
      const size_t blank = std::min(line.find(' '), line.size());
      v1::LogLine out;
      out.set_time(std::string(line.substr(0, blank)));
      out.set_text(std::string(line.substr(std::min(blank + 1, line.size()))));
      out.set_error(error);
      return writer->Write(out);
    });
    engine::Frames frames(
        config == nullptr || !config->BoolOf("Tty"),
        [&lines](std::string_view text, bool error) { return lines.Add(text, error); });
    engine::Request logs{.path = path + "/logs", .timeout = absl::InfiniteDuration()};
    logs.query = {{"stdout", "1"},
                  {"stderr", "1"},
                  {"timestamps", "1"},
                  {"follow", request->follow() ? "1" : "0"},
                  {"tail", request->tail() > 0 ? std::to_string(request->tail()) : "all"}};
    if (request->since() > 0) logs.query.emplace_back("since", std::to_string(request->since()));
    return ToGrpc(docker_.Receive(
        logs, [&](std::string_view part) { return !context->IsCancelled() && frames.Add(part); }));
  }

  grpc::Status Exec(grpc::ServerContext* context,
                    grpc::ServerReaderWriter<v1::ExecOutput, v1::ExecInput>* stream) override {
    const Callers::Visit visit(callers_, *context);
    v1::ExecInput first;
    if (!stream->Read(&first) || !first.has_start()) {
      return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "the first message says what to run");
    }
    const grpc::Status refused =
        rights_.ToContainer(*context, first.start().container(), AppRight::kExec);
    if (!refused.ok()) return refused;
    return ToGrpc(RunInContainer(docker_, first.start(), *stream));
  }

  grpc::Status GetImage(grpc::ServerContext* context, const v1::GetImageRequest* request,
                        grpc::ServerWriter<v1::Bytes>* writer) override {
    if (const auto refused = CallerRights::OfHost(*context); !refused.ok()) return refused;
    return ToGrpc(SendImage(docker_, request->name(), [&](std::string_view part) {
      v1::Bytes bytes;
      bytes.set_data(std::string(part));
      return !context->IsCancelled() && writer->Write(bytes);
    }));
  }

  grpc::Status FindImage(grpc::ServerContext* context, const v1::FindImageRequest* request,
                         v1::FindImageResponse* response) override {
    const bool is_host = CallerRights::OfHost(*context).ok();
    const auto refused = is_host ? grpc::Status::OK : rights_.ToImages(*context);
    if (!refused.ok()) return refused;
    return ToGrpc(api::FindImage(docker_, options_.images, *request, response));
  }

  grpc::Status GetFiles(grpc::ServerContext* context, const v1::FilesPlace* place,
                        grpc::ServerWriter<v1::Bytes>* writer) override {
    if (const auto refused = ToPlace(*context, *place); !refused.ok()) return refused;
    const Callers::Visit visit(callers_, *context);
    return ToGrpc(SendFiles(HostVolumes(), *place, *writer));
  }

  grpc::Status PutFiles(grpc::ServerContext* context,
                        grpc::ServerReader<v1::PutFilesRequest>* reader,
                        v1::PutFilesResponse*) override {
    const Callers::Visit visit(callers_, *context);
    v1::PutFilesRequest first;
    if (!reader->Read(&first) || !first.has_place()) {
      return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                          "the first message says where the files go");
    }
    if (const auto refused = ToPlace(*context, first.place()); !refused.ok()) return refused;
    return ToGrpc(TakeFiles(HostVolumes(), std::move(first), *reader));
  }

  grpc::Status RemoveVolume(grpc::ServerContext* context, const v1::RemoveVolumeRequest* request,
                            v1::RemoveVolumeResponse*) override {
    const auto refused = rights_.ToVolume(*context, request->name(), AppRight::kDeploy);
    if (!refused.ok()) return refused;
    return ToGrpc(api::RemoveVolume(HostVolumes(), request->name()));
  }

  grpc::Status ForeignContainers(grpc::ServerContext* context,
                                 const v1::ForeignContainersRequest* request,
                                 v1::ForeignContainersResponse* response) override {
    const auto refused = rights_.ToApplication(*context, request->project(), AppRight::kDeploy);
    if (!refused.ok()) return refused;
    const auto names = api::ForeignContainers(docker_, request->project(), request->remove());
    if (!names.ok()) return ToGrpc(names.status());
    for (const std::string& name : *names) response->add_names(name);
    return grpc::Status::OK;
  }

  grpc::Status PullImage(grpc::ServerContext* context, const v1::PullImageRequest* request,
                         grpc::ServerWriter<v1::PullProgress>* writer) override {
    if (const auto refused = rights_.ToImages(*context); !refused.ok()) return refused;
    const Callers::Visit visit(callers_, *context);
    return ToGrpc(api::PullImage(options_.images, *request, *writer));
  }

  grpc::Status PutImage(grpc::ServerContext* context, grpc::ServerReader<v1::Bytes>* reader,
                        v1::PutImageResponse* response) override {
    if (const auto refused = rights_.ToImages(*context); !refused.ok()) return refused;
    const Callers::Visit visit(callers_, *context);
    const auto id =
        TakeImage(docker_, options_.images, *reader, [context] { return context->IsCancelled(); });
    if (id.ok()) response->set_id(*id);
    return ToGrpc(id.status());
  }

  grpc::Status AwaitNetwork(grpc::ServerContext* context, const v1::AwaitNetworkRequest* request,
                            v1::AwaitNetworkResponse*) override {
    constexpr absl::Duration kPause = absl::Milliseconds(10);
    while (!options_.network_has(request->revision())) {
      if (context->IsCancelled()) return grpc::Status(grpc::StatusCode::CANCELLED, "");
      absl::SleepFor(kPause);
    }
    return grpc::Status::OK;
  }

 private:
  // Of a container, or of a volume. Directories that are data know no application.
  grpc::Status ToPlace(const grpc::ServerContext& context, const v1::FilesPlace& place) const {
    return place.volume().empty() ? rights_.ToContainer(context, place.container(), AppRight::kExec)
                                  : rights_.ToVolume(context, place.volume(), AppRight::kExec);
  }

  Volumes HostVolumes() const { return {docker_, options_.data_directory}; }

  const HostServerOptions options_;
  const engine::Docker& docker_;
  const CallerRights rights_;
  Callers callers_;
  std::unique_ptr<grpc::Server> server_;
};

HostServer::HostServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
HostServer::~HostServer() { impl_->Stop(); }

Callers& HostServer::callers() { return impl_->callers(); }

absl::StatusOr<std::unique_ptr<HostServer>> HostServer::Start(const HostServerOptions& options,
                                                              const engine::Docker& docker) {
  auto impl = std::make_unique<Impl>(options, docker);
  if (const absl::Status status = impl->Start(); !status.ok()) return status;
  return std::unique_ptr<HostServer>(new HostServer(std::move(impl)));
}

}  // namespace keelson::api
