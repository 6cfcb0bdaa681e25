#include "cluster/api/image_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>

#include "cluster/api/call_status.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

absl::StatusOr<FoundImage> Find(HostClient& hosts, const HostAddress& host,
                                const v1::FindImageRequest& request) {
  constexpr std::chrono::seconds kTimeout(30);
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  v1::FindImageResponse response;
  const absl::Status status = ToStatus(stub->FindImage(&context, request, &response), host);
  if (!status.ok()) return status;
  return FoundImage{.reference = response.reference(),
                    .id = response.id(),
                    .named_at = response.named_at(),
                    .registry = static_cast<FoundImage::Registry>(response.registry()),
                    .registry_error = response.registry_error(),
                    .registry_platforms = {response.registry_platforms().begin(),
                                           response.registry_platforms().end()},
                    .platform = response.platform(),
                    .fingerprint = response.fingerprint(),
                    .layers = {response.layers().begin(), response.layers().end()}};
}

}  // namespace

absl::StatusOr<FoundImage> FindImageOn(HostClient& hosts, const HostAddress& host,
                                       const std::string& name) {
  v1::FindImageRequest request;
  request.set_name(name);
  request.set_here(true);
  return Find(hosts, host, request);
}

absl::StatusOr<FoundImage> FindImageBy(HostClient& hosts, const HostAddress& host,
                                       const std::string& name, const std::string& login,
                                       const std::optional<std::string>& expected_digest) {
  v1::FindImageRequest request;
  request.set_name(name);
  request.set_registry_auth(login);
  request.set_expected_digest(expected_digest.value_or(""));
  return Find(hosts, host, request);
}

absl::Status PullImageOn(HostClient& hosts, const HostAddress& host, const ImagePull& pull,
                         const std::function<bool(int64_t done, int64_t all)>& progress) {
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  v1::PullImageRequest request;
  request.set_name(pull.name);
  request.set_platform(pull.platform);
  request.set_registry_auth(pull.login);
  const auto stream = stub->PullImage(&context, request);
  v1::PullProgress far;
  while (stream->Read(&far)) {
    if (progress(far.done(), far.all())) continue;
    context.TryCancel();
    stream->Finish();
    return absl::OkStatus();
  }
  return ToStatus(stream->Finish(), host);
}

absl::StatusOr<std::string> PutImageOn(HostClient& hosts, const HostAddress& host,
                                       const ImageWriter& image) {
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  v1::PutImageResponse response;
  const auto stream = stub->PutImage(&context, &response);
  bool refused = false;
  const absl::Status written = image([&](std::string_view part) {
    v1::Bytes bytes;
    bytes.set_data(std::string(part));
    refused = !stream->Write(bytes);
    return !refused;
  });
  if (written.ok()) {
    stream->WritesDone();
  } else if (!refused) {
    context.TryCancel();
  }
  const absl::Status taken = ToStatus(stream->Finish(), host);
  if (!written.ok() && !refused) return written;
  if (!taken.ok()) return taken;
  return response.id();
}

}  // namespace keelson::api
