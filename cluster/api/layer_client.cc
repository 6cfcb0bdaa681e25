#include "cluster/api/layer_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "base/try.h"
#include "cluster/api/call_status.h"
#include "cluster/api/image_client.h"
#include "cluster/api/layer_archive.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

bool NeedsWholeImage(const absl::Status& status) {
  return absl::IsUnimplemented(status) || absl::IsResourceExhausted(status);
}

absl::StatusOr<size_t> CountLayersOn(HostClient& hosts, const HostAddress& host,
                                     const std::vector<std::string>& layers) {
  constexpr std::chrono::minutes kTimeout(2);
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  v1::FindLayersRequest request;
  for (const std::string& layer : layers) request.add_layers(layer);
  v1::FindLayersResponse response;
  KEELSON_TRY(ToStatus(stub->FindLayers(&context, request, &response), host));
  return std::min<size_t>(response.present(), layers.size());
}

absl::StatusOr<std::string> PutLayersOn(HostClient& hosts, const HostAddress& host,
                                        const SavedImage& image, size_t omitted,
                                        const engine::ImageProgress& progress) {
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  v1::PutImageResponse response;
  const auto stream = stub->PutLayers(&context, &response);
  v1::PutLayersRequest message;
  for (const std::string& layer : std::span(image.digests()).first(omitted)) {
    message.add_omitted(layer);
  }
  const engine::ByteSource packed = PackLayers(image, omitted, progress);
  while (stream->Write(message)) {
    auto part = packed();
    if (!part.ok()) {
      context.TryCancel();
      stream->Finish();
      return part.status();
    }
    if (part->empty()) break;
    message.Clear();
    message.set_data(*std::move(part));
  }
  stream->WritesDone();
  KEELSON_TRY(ToStatus(stream->Finish(), host));
  return response.id();
}

absl::StatusOr<std::string> SendMissingLayers(HostClient& hosts, const HostAddress& host,
                                              const ImageSaver& save,
                                              const engine::ImageProgress& progress) {
  KEELSON_TRY_VALUE(image, SavedImage::Save(save));
  KEELSON_TRY_VALUE(present, CountLayersOn(hosts, host, image.digests()));
  auto id = PutLayersOn(hosts, host, image, present, progress);
  if (absl::IsAborted(id.status())) return PutLayersOn(hosts, host, image, 0, progress);
  return id;
}

absl::StatusOr<std::string> GetLayersFrom(HostClient& hosts, const HostAddress& host,
                                          const std::string& name,
                                          const std::vector<std::string>& omitted,
                                          LayerStore& store,
                                          const engine::ImageProgress& progress) {
  const auto stub = v1::Host::NewStub(hosts.ChannelTo(host));
  grpc::ClientContext context;
  v1::GetLayersRequest request;
  request.set_name(name);
  request.set_omitted(static_cast<uint32_t>(omitted.size()));
  const auto stream = stub->GetLayers(&context, request);
  std::optional<absl::Status> end;
  auto id = store.Load(omitted, [&]() -> absl::StatusOr<std::string> {
    v1::GetLayersResponse part;
    while (!end && stream->Read(&part)) {
      if (progress) progress(part.done(), part.all());
      if (!part.data().empty()) return std::move(*part.mutable_data());
    }
    if (!end) end = ToStatus(stream->Finish(), host);
    if (!end->ok()) return *end;
    return "";
  });
  if (!end) {
    context.TryCancel();
    stream->Finish();
  }
  return id;
}

absl::StatusOr<std::string> FetchMissingLayers(HostClient& hosts, const HostAddress& host,
                                               const std::string& name, LayerStore& store,
                                               const engine::ImageProgress& progress) {
  KEELSON_TRY_VALUE(found, FindImageOn(hosts, host, name));
  if (found.layers.empty()) return absl::UnimplementedError("the agent lists no layers");
  KEELSON_TRY_VALUE(present, store.CountPresent(found.layers));
  found.layers.resize(present);
  auto id = GetLayersFrom(hosts, host, name, found.layers, store, progress);
  if (absl::IsAborted(id.status())) return GetLayersFrom(hosts, host, name, {}, store, progress);
  return id;
}

}  // namespace

absl::StatusOr<std::string> SendImageTo(HostClient& hosts, const HostAddress& host,
                                        const ImageSaver& save,
                                        const engine::ImageProgress& progress) {
  auto id = SendMissingLayers(hosts, host, save, progress);
  if (!NeedsWholeImage(id.status())) return id;
  int64_t sent = 0;
  return PutImageOn(hosts, host, [&](const engine::ByteSink& sink) {
    return save([&](std::string_view part) {
      if (progress) progress(sent += static_cast<int64_t>(part.size()), 0);
      return sink(part);
    });
  });
}

absl::StatusOr<std::string> FetchImageFrom(HostClient& hosts, const HostAddress& host,
                                           const std::string& name, LayerStore& store,
                                           const engine::ImageProgress& progress) {
  auto id = FetchMissingLayers(hosts, host, name, store, progress);
  if (!NeedsWholeImage(id.status())) return id;
  const auto source = hosts.GetImage(host, name);
  int64_t received = 0;
  return engine::LoadImage(store.docker(), [&] {
    auto part = source->Next();
    if (part.ok() && progress) progress(received += static_cast<int64_t>(part->size()), 0);
    return part;
  });
}

}  // namespace keelson::api
