// The calls of HostClient about files, volumes and foreign containers.
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <utility>

#include "base/try.h"
#include "cluster/api/call_status.h"
#include "cluster/api/host_client.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

v1::FilesPlace PlaceOf(const FilesPlace& place) {
  v1::FilesPlace out;
  out.set_container(place.container);
  out.set_volume(place.volume);
  out.set_path(place.path);
  return out;
}

class GrpcSource final : public FileSource {
 public:
  using Stream = std::unique_ptr<grpc::ClientReader<v1::Bytes>>;

  GrpcSource(const std::shared_ptr<grpc::Channel>& channel, HostAddress host,
             const std::function<Stream(v1::Host::Stub&, grpc::ClientContext*)>& begin)
      : host_(std::move(host)),
        stub_(v1::Host::NewStub(channel)),
        stream_(begin(*stub_, &context_)) {}
  ~GrpcSource() override {
    if (ended_) return;
    context_.TryCancel();
    stream_->Finish();
  }

  absl::StatusOr<std::string> Next() override {
    v1::Bytes part;
    if (ended_) return "";
    while (stream_->Read(&part)) {
      if (!part.data().empty()) return std::move(*part.mutable_data());
    }
    ended_ = true;
    KEELSON_TRY(ToStatus(stream_->Finish(), host_));
    return "";
  }

 private:
  const HostAddress host_;
  const std::unique_ptr<v1::Host::Stub> stub_;
  grpc::ClientContext context_;
  const Stream stream_;
  bool ended_ = false;
};

class GrpcSink final : public FileSink {
 public:
  GrpcSink(const std::shared_ptr<grpc::Channel>& channel, HostAddress host, const FilesPlace& place)
      : host_(std::move(host)),
        stub_(v1::Host::NewStub(channel)),
        stream_(stub_->PutFiles(&context_, &response_)) {
    v1::PutFilesRequest first;
    *first.mutable_place() = PlaceOf(place);
    stream_->Write(first);
  }
  ~GrpcSink() override {
    if (ended_) return;
    context_.TryCancel();
    stream_->Finish();
  }

  bool Write(std::string_view bytes) override {
    v1::PutFilesRequest part;
    part.set_data(std::string(bytes));
    return stream_->Write(part);
  }

  absl::Status Finish() override {
    ended_ = true;
    stream_->WritesDone();
    return ToStatus(stream_->Finish(), host_);
  }

 private:
  const HostAddress host_;
  const std::unique_ptr<v1::Host::Stub> stub_;
  grpc::ClientContext context_;
  v1::PutFilesResponse response_;
  const std::unique_ptr<grpc::ClientWriter<v1::PutFilesRequest>> stream_;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<FileSource> HostClient::GetFiles(const HostAddress& host, const FilesPlace& place) {
  return std::make_unique<GrpcSource>(ChannelTo(host), host,
                                      [&place](v1::Host::Stub& stub, grpc::ClientContext* context) {
                                        return stub.GetFiles(context, PlaceOf(place));
                                      });
}

std::unique_ptr<FileSource> HostClient::GetImage(const HostAddress& host, const std::string& name) {
  v1::GetImageRequest request;
  request.set_name(name);
  return std::make_unique<GrpcSource>(
      ChannelTo(host), host, [&request](v1::Host::Stub& stub, grpc::ClientContext* context) {
        return stub.GetImage(context, request);
      });
}

std::unique_ptr<FileSink> HostClient::PutFiles(const HostAddress& host, const FilesPlace& place) {
  return std::make_unique<GrpcSink>(ChannelTo(host), host, place);
}

absl::StatusOr<std::vector<std::string>> HostClient::ForeignContainers(const HostAddress& host,
                                                                       const std::string& project,
                                                                       bool remove) {
  const auto stub = v1::Host::NewStub(ChannelTo(host));
  grpc::ClientContext context;
  v1::ForeignContainersRequest request;
  request.set_project(project);
  request.set_remove(remove);
  v1::ForeignContainersResponse response;
  KEELSON_TRY(ToStatus(stub->ForeignContainers(&context, request, &response), host));
  return std::vector<std::string>(response.names().begin(), response.names().end());
}

absl::Status HostClient::RemoveVolume(const HostAddress& host, const std::string& name) {
  const auto stub = v1::Host::NewStub(ChannelTo(host));
  grpc::ClientContext context;
  v1::RemoveVolumeRequest request;
  request.set_name(name);
  v1::RemoveVolumeResponse response;
  return ToStatus(stub->RemoveVolume(&context, request, &response), host);
}

}  // namespace keelson::api
