#include "cluster/api/data_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <filesystem>
#include <map>

#include "absl/strings/str_cat.h"
#include "cluster/api/blob_stream.h"
#include "cluster/api/call_status.h"
#include "cluster/model/codec.h"
#include "proto/agents/data.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

class ContentSender {
 public:
  using Progress = std::function<void(int64_t, int64_t)>;

  ContentSender(HostClient& hosts, const HostAddress& host, const ContentOffer& offer)
      : stub_(v1::Data::NewStub(hosts.ChannelTo(host))), host_(host), offer_(offer) {
    request_.set_application(offer.app.str());
    request_.set_volume(offer.delivery.volume);
    request_.set_service(offer.delivery.service);
    request_.set_subpath(offer.delivery.content.subpath);
    request_.set_stage(offer.stage);
    request_.set_preview(offer.preview);
    request_.set_manifest(AddManifest(*offer.files));
    if (offer.released) request_.set_released_manifest(AddManifest(*offer.released));
    for (const auto& file : *offer.files) {
      if (file.second.is_file()) files_.emplace(file.second.value, &file);
    }
  }

  absl::StatusOr<content::Outcome> Offer() {
    grpc::ClientContext context;
    const auto stream = stub_->OfferContent(&context, request_);
    content::Outcome outcome;
    for (v1::OfferResponse part; stream->Read(&part);) {
      outcome.changes += part.changes();
      if (!part.last().empty()) outcome.last = part.last();
      for (const std::string& digest : part.missing()) outcome.missing.push_back(digest);
      for (const std::string& path : part.conflicts()) outcome.conflicts.push_back(path);
      for (const std::string& path : part.spared()) outcome.spared.push_back(path);
      for (const std::string& path : part.copies()) outcome.copies.push_back(path);
    }
    if (absl::Status status = ToStatus(stream->Finish(), host_); !status.ok()) return status;
    return outcome;
  }

  absl::Status Upload(const std::vector<std::string>& digests, const Progress& progress) {
    int64_t total = 0;
    for (const std::string& digest : digests) {
      if (files_.contains(digest)) total += static_cast<int64_t>(files_.at(digest)->second.size);
    }
    grpc::ClientContext context;
    v1::PutBlobsResponse response;
    const auto stream = stub_->PutBlobs(&context, &response);
    v1::BlobPart first;
    first.set_application(request_.application());
    first.set_volume(request_.volume());
    stream->Write(first);
    int64_t done = 0;
    const auto write = [&](const v1::BlobPart& part) {
      done += static_cast<int64_t>(part.data().size());
      if (total > 0) progress(std::min(done, total), total);
      return stream->Write(part);
    };
    absl::Status sent;
    for (const std::string& digest : digests) {
      const auto source = [&](const content::Sink& sink) { return Read(digest, sink); };
      if (sent.ok()) sent = WriteBlob(digest, source, write);
    }
    stream->WritesDone();
    const absl::Status finished = ToStatus(stream->Finish(), host_);
    return finished.ok() ? sent : finished;
  }

 private:
  std::string AddManifest(const content::Manifest& manifest) {
    std::string text = content::ToText(manifest);
    return manifests_.emplace(content::DigestOf(text), std::move(text)).first->first;
  }

  absl::Status Read(const std::string& digest, const content::Sink& sink) const {
    if (manifests_.contains(digest)) return sink(manifests_.at(digest));
    if (!files_.contains(digest))
      return absl::InternalError(host_.name + " asks for a file that the manifest lacks");
    const std::string& inner = files_.at(digest)->first;
    std::error_code error;
    const std::filesystem::path real = std::filesystem::canonical(offer_.path, error);
    const auto found =
        content::Directory(real.parent_path()).Look(content::Join(real.filename(), inner), sink);
    if (!found.ok() || (*found && (*found)->entry.value == digest)) return found.status();
    return absl::AbortedError(absl::StrCat(content::Join(offer_.path, inner),
                                           ": the file changed during the deployment; try again"));
  }

  const std::unique_ptr<v1::Data::Stub> stub_;
  const HostAddress& host_;
  const ContentOffer& offer_;
  v1::OfferRequest request_;
  std::map<std::string, std::string> manifests_;                            // by digest
  std::map<std::string_view, const content::Manifest::value_type*> files_;  // by digest
};

}  // namespace

absl::StatusOr<content::Outcome> SendContent(
    HostClient& hosts, const HostAddress& host, const ContentOffer& offer,
    const std::function<void(int64_t done, int64_t total)>& progress) {
  // The host asks for the two manifests, and then for the files.
  constexpr int kMaxRounds = 6;
  ContentSender sender(hosts, host, offer);
  for (int round = 0; round < kMaxRounds; ++round) {
    auto outcome = sender.Offer();
    if (!outcome.ok() || outcome->missing.empty()) return outcome;
    if (offer.preview && outcome->changes > 0) return outcome;
    if (absl::Status sent = sender.Upload(outcome->missing, progress); !sent.ok()) return sent;
  }
  return absl::AbortedError(
      absl::StrCat(offer.delivery.volume, " keeps changing on ", host.name, "; try again"));
}

absl::Status FetchBlobs(HostClient& hosts, const HostAddress& host, const std::string& volume,
                        const std::vector<std::string>& digests, const content::Blobs& blobs) {
  constexpr size_t kDigestsPerCall = 10'000;
  const auto stub = v1::Data::NewStub(hosts.ChannelTo(host));
  for (size_t next = 0; next < digests.size();) {
    v1::GetBlobsRequest request;
    request.set_volume(volume);
    for (const size_t end = std::min(next + kDigestsPerCall, digests.size()); next < end; ++next)
      request.add_digests(digests[next]);
    grpc::ClientContext context;
    const auto stream = stub->GetBlobs(&context, request);
    absl::Status status = ReadBlobs([&](v1::BlobPart* part) { return stream->Read(part); }, blobs);
    if (!status.ok()) context.TryCancel();
    status.Update(ToStatus(stream->Finish(), host));
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<ComposeMount>> ListComposeMounts(HostClient& hosts,
                                                            const HostAddress& host,
                                                            const model::AppId& app,
                                                            ComposeAction action) {
  grpc::ClientContext context;
  v1::ComposeMountsRequest request;
  request.set_project(app.str());
  request.set_stop(action == ComposeAction::kStop);
  v1::ComposeMountsResponse response;
  const auto stub = v1::Data::NewStub(hosts.ChannelTo(host));
  const absl::Status status = ToStatus(stub->ComposeMounts(&context, request, &response), host);
  if (!status.ok()) return status;
  std::vector<ComposeMount> mounts;
  for (const auto& mount : response.mounts()) {
    mounts.push_back({mount.container(), mount.service(), mount.number(), mount.target(),
                      mount.is_volume(), mount.source()});
  }
  return mounts;
}

absl::Status CreateVolume(HostClient& hosts, const HostAddress& host,
                          const VolumeCreation& volume) {
  const model::DataMount& mount = volume.mount;
  v1::CreateVolumeRequest request;
  request.set_slot(volume.slot.ToString());
  request.set_name(mount.name);
  request.set_kind(std::string(NamesOf(mount.kind)[static_cast<size_t>(mount.kind)]));
  request.set_path(mount.path);
  request.set_spec(model::EncodeText(volume.spec));
  request.set_is_spare(volume.is_spare);
  if (volume.source) {
    request.mutable_source()->set_container(volume.source->container);
    request.mutable_source()->set_target(volume.source->target);
    request.mutable_source()->set_subpath(volume.subpath);
  }
  grpc::ClientContext context;
  v1::CreateVolumeResponse response;
  const auto stub = v1::Data::NewStub(hosts.ChannelTo(host));
  return ToStatus(stub->CreateVolume(&context, request, &response), host);
}

}  // namespace keelson::api
