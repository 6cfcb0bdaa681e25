#include "cluster/api/image_calls.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/try.h"
#include "cluster/api/layer_archive.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/logins.h"
#include "cluster/drivers/engine/proxy_login.h"
#include "cluster/drivers/engine/registry.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;
using v1::FindImageResponse;

absl::Status CheckName(const std::string& name) {
  if (engine::IsImageName(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a valid image name"));
}

absl::StatusOr<engine::RegistryLookup> LookUp(const engine::Docker& docker,
                                              const v1::FindImageRequest& request,
                                              const std::string& login) {
  if (!request.expected_digest().empty()) {
    const std::string registry = engine::ReadImageName(request.name()).registry;
    KEELSON_TRY_VALUE(access, docker.Run(engine::InspectRegistryAccess(registry)));
    if (engine::HasMaskedLogin(access.proxy)) {
      access.proxy = engine::UnmaskedProxy(access.proxy, engine::ReadEngineSettings());
    }
    const auto digest = engine::HeadManifest(request.name(), login, access);
    if (digest.ok() && *digest == request.expected_digest()) {
      return engine::RegistryLookup{engine::RegistryLookup::Outcome::kFound, *digest};
    }
  }
  return docker.Run(engine::LookUpInRegistry(request.name(), login));
}

void FindInRegistry(const engine::Docker& docker, const v1::FindImageRequest& request,
                    FindImageResponse* response) {
  using Outcome = engine::RegistryLookup::Outcome;
  std::string login = request.registry_auth();
  if (login.empty())
    login = engine::LoginFor(engine::LoginDirectory(), request.name()).value_or("");
  const auto lookup = LookUp(docker, request, login);
  if (!lookup.ok()) {
    response->set_registry(FindImageResponse::SILENT);
    response->set_registry_error(std::string(lookup.status().message()));
  } else if (lookup->outcome == Outcome::kFound) {
    response->set_registry(FindImageResponse::KNOWS);
    response->set_reference(
        absl::StrCat(engine::ReadImageName(request.name()).repository, "@", lookup->digest));
    for (const std::string& platform : lookup->platforms)
      response->add_registry_platforms(platform);
  } else {
    response->set_registry(lookup->outcome == Outcome::kRefused ? FindImageResponse::REFUSES
                                                                : FindImageResponse::SILENT);
    response->set_registry_error(lookup->error);
  }
}

// Returns the name under which the registry knows a pulled image, or else the image's id.
std::string ReferenceOf(const engine::Image& image, const std::string& name) {
  if (engine::IsImageId(name)) return name;
  const std::string repository = engine::ReadImageName(name).repository;
  for (const std::string& digest : image.digests) {
    if (absl::StartsWith(digest, repository + "@")) return digest;
  }
  return image.id;
}

// Leaves `response` unchanged if the engine lacks the image.
absl::Status FindInEngine(const engine::Docker& docker, const std::string& name,
                          FindImageResponse* response) {
  const auto image = docker.Run(engine::InspectImage(name));
  if (!image.ok()) return engine::IsEngineError(image.status()) ? absl::OkStatus() : image.status();
  response->set_id(image->id);
  if (response->reference().empty()) response->set_reference(ReferenceOf(*image, name));
  response->set_named_at(absl::ToUnixMillis(image->named_at));
  response->set_platform(image->platform);
  response->set_fingerprint(image->fingerprint);
  for (const std::string& layer : image->layers) response->add_layers(layer);
  return absl::OkStatus();
}

// Runs `load`, and tells the agent whether the image that it yields is new.
absl::StatusOr<std::string> LoadAndRecord(
    const engine::Docker& docker, const ImageHandler& images,
    const std::function<absl::StatusOr<std::string>()>& load) {
  KEELSON_TRY_VALUE(before, docker.Run(engine::ListImageIds(engine::ImageSet::kWithIntermediate)));
  auto id = load();
  if (!id.ok()) return id;
  const bool is_new = std::find(before.begin(), before.end(), *id) == before.end();
  images.uploaded(*id, is_new ? ImageOrigin::kNew : ImageOrigin::kPresentBefore);
  return id;
}

}  // namespace

absl::Status FindImage(const engine::Docker& docker, const ImageHandler& images,
                       const v1::FindImageRequest& request, FindImageResponse* response) {
  KEELSON_TRY(CheckName(request.name()));
  if (!request.here() && !engine::IsImageId(request.name())) {
    FindInRegistry(docker, request, response);
  }
  absl::Status found = FindInEngine(docker, request.name(), response);
  if (!found.ok() || !response->id().empty()) return found;
  const auto copy = images.find_copy(request.name()).Get().value_or(std::nullopt);
  if (!copy) return absl::OkStatus();
  if (response->reference().empty()) response->set_reference(request.name());
  // The copy may have been removed since.
  found = FindInEngine(docker, *copy, response);
  response->clear_named_at();  // The copy does not have the name.
  return found;
}

absl::Status PullImage(const ImageHandler& images, const v1::PullImageRequest& request,
                       grpc::ServerWriterInterface<v1::PullProgress>& writer) {
  constexpr absl::Duration kReportInterval = absl::Milliseconds(200);
  KEELSON_TRY(CheckName(request.name()));
  struct Pull {
    std::atomic<int64_t> done = 0;
    std::atomic<int64_t> total = 0;
    absl::StatusOr<std::string> name;
    absl::Notification ended;  // Future::Get would not tell its own timeout from that of the pull.
  };
  // The pull continues if the caller disconnects.
  const auto pull = std::make_shared<Pull>();
  auto name = images.fetch(request.name(),
                           {.platform = request.platform(), .login = request.registry_auth()},
                           [pull](int64_t done, int64_t total) {
                             pull->done = done;
                             pull->total = total;
                           });
  std::move(name).Then([pull](absl::StatusOr<std::string> result) {
    pull->name = std::move(result);
    pull->ended.Notify();
  });
  while (true) {
    const bool has_ended = pull->ended.WaitForNotificationWithTimeout(kReportInterval);
    if (has_ended && !pull->name.ok()) return pull->name.status();
    v1::PullProgress progress;
    progress.set_done(pull->done);
    progress.set_all(pull->total);
    if (has_ended) progress.set_id(*pull->name);
    const bool delivered = writer.Write(progress);
    if (has_ended) return absl::OkStatus();
    if (!delivered) return absl::CancelledError("");
  }
}

absl::StatusOr<std::string> ReceiveImage(const engine::Docker& docker, const ImageHandler& images,
                                         grpc::ServerReaderInterface<v1::Bytes>& reader,
                                         const std::function<bool()>& is_cancelled,
                                         UploadedTags tags) {
  engine::ByteSource source = [&]() -> absl::StatusOr<std::string> {
    v1::Bytes part;
    while (reader.Read(&part)) {
      if (!part.data().empty()) return std::move(*part.mutable_data());
    }
    if (is_cancelled()) return absl::CancelledError("the upload of the image was interrupted");
    return "";
  };
  if (tags == UploadedTags::kDrop) source = WithoutTags(std::move(source));
  return LoadAndRecord(docker, images, [&] { return engine::LoadImage(docker, source); });
}

absl::Status SendImage(const engine::Docker& docker, const std::string& name,
                       const engine::ByteSink& sink) {
  KEELSON_TRY(CheckName(name));
  return engine::SaveImage(docker, name, sink);
}

absl::Status FindLayers(LayerStore& store, const v1::FindLayersRequest& request,
                        v1::FindLayersResponse* response) {
  const auto present = store.CountPresent({request.layers().begin(), request.layers().end()});
  if (present.ok()) response->set_present(static_cast<uint32_t>(*present));
  return present.status();
}

// An interrupted upload lacks its manifest, and so loads nothing.
absl::StatusOr<std::string> ReceiveLayers(
    LayerStore& store, OutgoingLayers& outgoing, const ImageHandler& images,
    grpc::ServerReaderInterface<v1::PutLayersRequest>& reader) {
  v1::PutLayersRequest first;
  if (!reader.Read(&first) || !first.data().empty()) {
    return absl::InvalidArgumentError("the first message must only list the omitted layers");
  }
  const auto packed = [&reader]() -> absl::StatusOr<std::string> {
    v1::PutLayersRequest part;
    while (reader.Read(&part)) {
      if (!part.data().empty()) return std::move(*part.mutable_data());
    }
    return "";
  };
  const std::vector<std::string> omitted(first.omitted().begin(), first.omitted().end());
  const auto load = [&](const engine::ByteSource& source) { return store.Load(omitted, source); };
  return LoadAndRecord(store.docker(), images,
                       [&] { return outgoing.LoadAndKeep(omitted.size(), packed, load); });
}

absl::Status SendLayers(const engine::Docker& docker, OutgoingLayers& outgoing,
                        const v1::GetLayersRequest& request,
                        grpc::ServerWriterInterface<v1::GetLayersResponse>& writer) {
  v1::GetLayersResponse message;
  const auto packed = outgoing.Open(
      request.name(), request.omitted(),
      [&](const engine::ByteSink& sink) { return SendImage(docker, request.name(), sink); },
      [&message](int64_t done, int64_t all) {
        message.set_done(done);
        message.set_all(all);
      });
  if (!packed.ok()) return packed.status();
  while (true) {
    auto part = (*packed)();
    if (!part.ok() || part->empty()) return part.status();
    message.set_data(*std::move(part));
    if (!writer.Write(message)) return absl::CancelledError("the other host has disconnected");
  }
}

}  // namespace keelson::api
