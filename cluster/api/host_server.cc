#include "cluster/api/host_server.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_context.h>

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/keelson/host_credentials.h"
#include "cluster/api/authorizer.h"
#include "cluster/api/call_status.h"
#include "cluster/api/container_service.h"
#include "cluster/api/data_service.h"
#include "cluster/api/exec_session.h"
#include "cluster/api/file_calls.h"
#include "cluster/api/image_calls.h"
#include "cluster/api/log_calls.h"
#include "cluster/api/project_calls.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {

namespace v1 = agents::v1;

class HostServer::Impl final : public v1::Host::Service {
 public:
  Impl(const HostServerOptions& options, const engine::Docker& docker)
      : options_(options),
        docker_(docker),
        authorizer_(docker, options.check_permission, options.find_volume_owner) {}

  absl::Status Start() {
    grpc::ServerBuilder builder;
    int port = 0;
    const auto admit = [this](const client::HostCaller& caller) { return callers_.Admit(caller); };
    builder.AddListeningPort(options_.address, client::ServeAsHost(options_.tls, admit), &port);
    builder.RegisterService(this);
    builder.RegisterService(containers_.get());
    if (options_.data.store != nullptr) builder.RegisterService(data_service_.get());
    if (options_.find_moved_tree) builder.RegisterService(moves_.get());
    if (options_.trash.list) builder.RegisterService(trash_.get());
    if (options_.find_agent) builder.RegisterService(relay_.get());
    if (options_.discovery.find) builder.RegisterService(discovery_.get());
    // For HostClient::NewWatchedChannel.
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 2000);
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
    const Callers::ActiveCall call(callers_, *context);
    return logs_.Send(*context, *request, *writer);
  }

  grpc::Status ListKeptLogs(grpc::ServerContext* context, const v1::ListKeptLogsRequest* request,
                            v1::ListKeptLogsResponse* response) override {
    return logs_.ListKept(*context, *request, *response);
  }

  grpc::Status Exec(grpc::ServerContext* context,
                    grpc::ServerReaderWriter<v1::ExecOutput, v1::ExecInput>* stream) override {
    const Callers::ActiveCall call(callers_, *context);
    v1::ExecInput first;
    if (!stream->Read(&first) || !first.has_start()) {
      return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                          "the first message must name the command");
    }
    grpc::Status refused =
        authorizer_.ForContainer(*context, first.start().container(), AppPermission::kExec);
    if (!refused.ok()) return refused;
    return ToGrpc(RunInContainer(docker_, first.start(), *stream));
  }

  grpc::Status GetImage(grpc::ServerContext* context, const v1::GetImageRequest* request,
                        grpc::ServerWriter<v1::Bytes>* writer) override {
    if (auto refused = Authorizer::ForPeers(*context); !refused.ok()) return refused;
    return ToGrpc(SendImage(docker_, request->name(), [&](std::string_view part) {
      v1::Bytes bytes;
      bytes.set_data(std::string(part));
      return !context->IsCancelled() && writer->Write(bytes);
    }));
  }

  grpc::Status FindImage(grpc::ServerContext* context, const v1::FindImageRequest* request,
                         v1::FindImageResponse* response) override {
    const bool is_host = Authorizer::ForPeers(*context).ok();
    auto refused = is_host ? grpc::Status::OK : authorizer_.ForImages(*context);
    if (!refused.ok()) return refused;
    return ToGrpc(api::FindImage(docker_, options_.images, *request, response));
  }

  grpc::Status GetFiles(grpc::ServerContext* context, const v1::FilesPlace* place,
                        grpc::ServerWriter<v1::Bytes>* writer) override {
    if (auto refused = AuthorizeFiles(*context, *place); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    return ToGrpc(SendFiles(HostVolumes(), *place, *writer));
  }

  grpc::Status PutFiles(grpc::ServerContext* context,
                        grpc::ServerReader<v1::PutFilesRequest>* reader,
                        v1::PutFilesResponse*) override {
    const Callers::ActiveCall call(callers_, *context);
    v1::PutFilesRequest first;
    if (!reader->Read(&first) || !first.has_place()) {
      return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                          "the first message must name the destination");
    }
    if (auto refused = AuthorizeFiles(*context, first.place()); !refused.ok()) return refused;
    return ToGrpc(ReceiveFiles(HostVolumes(), first.place(), *reader));
  }

  grpc::Status RemoveVolume(grpc::ServerContext* context, const v1::RemoveVolumeRequest* request,
                            v1::RemoveVolumeResponse*) override {
    const std::string& name = request->name();
    auto refused = authorizer_.ForVolume(*context, name, AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    absl::Status status = options_.trash.remove({name}).status();
    // An older kvctl has no --purge, and must still be able to relieve a full disk.
    if (absl::IsUnimplemented(status))
      status = options_.trash.remove({.name = name, .purge = true}).status();
    return ToGrpc(status);
  }

  grpc::Status ForeignContainers(grpc::ServerContext* context,
                                 const v1::ForeignContainersRequest* request,
                                 v1::ForeignContainersResponse* response) override {
    auto refused = authorizer_.ForApplication(*context, request->project(), AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    const auto names = api::ForeignContainers(docker_, request->project(), request->remove());
    if (!names.ok()) return ToGrpc(names.status());
    for (const std::string& name : *names) response->add_names(name);
    return grpc::Status::OK;
  }

  grpc::Status PullImage(grpc::ServerContext* context, const v1::PullImageRequest* request,
                         grpc::ServerWriter<v1::PullProgress>* writer) override {
    if (auto refused = authorizer_.ForImages(*context); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    return ToGrpc(api::PullImage(options_.images, *request, *writer));
  }

  grpc::Status PutImage(grpc::ServerContext* context, grpc::ServerReader<v1::Bytes>* reader,
                        v1::PutImageResponse* response) override {
    if (auto refused = authorizer_.ForImages(*context); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    // A tag would decide which image the next deployment of another application gets.
    const auto tags =
        Authorizer::ForAdmins(*context).ok() ? UploadedTags::kKeep : UploadedTags::kDrop;
    const auto id = ReceiveImage(
        docker_, options_.images, *reader, [context] { return context->IsCancelled(); }, tags);
    if (id.ok()) response->set_id(*id);
    return ToGrpc(id.status());
  }

  grpc::Status FindLayers(grpc::ServerContext* context, const v1::FindLayersRequest* request,
                          v1::FindLayersResponse* response) override {
    if (auto refused = authorizer_.ForImages(*context); !refused.ok()) return refused;
    return ToGrpc(api::FindLayers(layers_, *request, response));
  }

  grpc::Status GetLayers(grpc::ServerContext* context, const v1::GetLayersRequest* request,
                         grpc::ServerWriter<v1::GetLayersResponse>* writer) override {
    if (auto refused = Authorizer::ForPeers(*context); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    return ToGrpc(SendLayers(docker_, outgoing_layers_, *request, *writer));
  }

  grpc::Status PutLayers(grpc::ServerContext* context,
                         grpc::ServerReader<v1::PutLayersRequest>* reader,
                         v1::PutImageResponse* response) override {
    if (auto refused = authorizer_.ForImages(*context); !refused.ok()) return refused;
    const Callers::ActiveCall call(callers_, *context);
    const auto id = ReceiveLayers(layers_, outgoing_layers_, options_.images, *reader);
    if (id.ok()) response->set_id(*id);
    return ToGrpc(id.status());
  }

  grpc::Status AwaitNetwork(grpc::ServerContext* context, const v1::AwaitNetworkRequest* request,
                            v1::AwaitNetworkResponse*) override {
    constexpr absl::Duration kPollInterval = absl::Milliseconds(10);
    while (!options_.network_has(request->revision())) {
      if (context->IsCancelled()) return grpc::Status(grpc::StatusCode::CANCELLED, "");
      absl::SleepFor(kPollInterval);
    }
    return grpc::Status::OK;
  }

  grpc::Status ListOpenPorts(grpc::ServerContext* context, const v1::ListOpenPortsRequest* request,
                             v1::ListOpenPortsResponse* response) override {
    auto refused =
        authorizer_.ForApplication(*context, request->application(), AppPermission::kLook);
    if (!refused.ok()) return refused;
    for (const model::ClusterPort& port : options_.open_ports()) {
      v1::OpenPort& message = *response->add_ports();
      message.set_number(port.id.number);
      message.set_protocol(port.id.protocol);
      message.set_address(port.address);
    }
    return grpc::Status::OK;
  }

 private:
  grpc::Status AuthorizeFiles(const grpc::ServerContext& context,
                              const v1::FilesPlace& place) const {
    return place.volume().empty()
               ? authorizer_.ForContainer(context, place.container(), AppPermission::kExec)
               : authorizer_.ForVolume(context, place.volume(), AppPermission::kExec);
  }

  Volumes HostVolumes() const { return {docker_, options_.data_directory, options_.data}; }

  const HostServerOptions options_;
  const engine::Docker& docker_;
  const Authorizer authorizer_;
  const LogCalls logs_{docker_, authorizer_, options_.kept_logs};
  Callers callers_;
  const std::unique_ptr<grpc::Service> data_service_ =
      MakeDataService(docker_, authorizer_, callers_, options_.data);
  LayerStore layers_{docker_};
  OutgoingLayers outgoing_layers_;
  const std::unique_ptr<grpc::Service> containers_ =
      MakeContainerService(docker_, authorizer_, callers_, options_.usage);
  const std::unique_ptr<grpc::Service> moves_ = MakeMoveService(callers_, options_.find_moved_tree);
  const std::unique_ptr<grpc::Service> relay_ = MakeRelayService(callers_, options_.find_agent);
  const std::unique_ptr<grpc::Service> discovery_ =
      MakeDiscoveryService(docker_, authorizer_, callers_, options_.discovery);
  const std::unique_ptr<grpc::Service> trash_ = MakeTrashService(authorizer_, options_.trash);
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
