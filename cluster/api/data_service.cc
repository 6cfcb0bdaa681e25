#include "cluster/api/data_service.h"

#include "absl/algorithm/container.h"
#include "base/try.h"
#include "cluster/api/blob_stream.h"
#include "cluster/api/call_status.h"
#include "cluster/api/volume_creation.h"
#include "proto/agents/data.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

absl::StatusOr<content::Outcome> AnswerOffer(content::Store& store, const v1::OfferRequest& offer) {
  const content::Delivery delivery{
      offer.volume(), offer.service(), {.subpath = offer.subpath(), .manifest = offer.manifest()}};
  if (offer.stage()) return store.Stage(delivery);
  if (offer.preview()) return store.Preview(delivery);
  if (content::IsDigest(offer.released_manifest())) {
    const auto text = store.BlobsOf(offer.volume()).ReadWhole(offer.released_manifest());
    if (absl::IsNotFound(text.status()))
      return content::Outcome{.missing = {offer.released_manifest()}};
    KEELSON_TRY(text.ok() ? store.AssumeDelivered(offer.volume(), *text) : text.status());
  }
  return store.Offer(delivery);
}

void WriteOutcome(const content::Outcome& outcome, grpc::ServerWriter<v1::OfferResponse>& writer) {
  constexpr size_t kItemsPerPart = 500;
  v1::OfferResponse part;
  part.set_changes(outcome.changes);
  part.set_last(outcome.last.value_or(""));
  size_t items = 0;
  const auto add = [&](const std::vector<std::string>& texts, auto* field) {
    for (const std::string& text : texts) {
      *field->Add() = text;
      if (++items % kItemsPerPart != 0) continue;
      writer.Write(part);
      part.Clear();
    }
  };
  add(outcome.missing, part.mutable_missing());
  add(outcome.conflicts, part.mutable_conflicts());
  add(outcome.spared, part.mutable_spared());
  add(outcome.copies, part.mutable_copies());
  writer.Write(part);
}

class DataService final : public v1::Data::Service {
 public:
  DataService(const engine::Docker& docker, const Authorizer& authorizer, Callers& callers,
              const DataHandler& handler)
      : docker_(docker), authorizer_(authorizer), callers_(callers), handler_(handler) {}

  grpc::Status OfferContent(grpc::ServerContext* context, const v1::OfferRequest* request,
                            grpc::ServerWriter<v1::OfferResponse>* writer) override {
    auto refused = AuthorizeContent(*context, request->application(), request->volume());
    if (!refused.ok()) return refused;
    const auto outcome = AnswerOffer(*handler_.store, *request);
    if (outcome.ok()) WriteOutcome(*outcome, *writer);
    return ToGrpc(outcome.status());
  }

  grpc::Status PutBlobs(grpc::ServerContext* context, grpc::ServerReader<v1::BlobPart>* reader,
                        v1::PutBlobsResponse*) override {
    const Callers::ActiveCall call(callers_, *context);
    v1::BlobPart first;
    reader->Read(&first);
    auto refused = AuthorizeContent(*context, first.application(), first.volume());
    if (!refused.ok()) return refused;
    return ToGrpc(ReadBlobs([reader](v1::BlobPart* part) { return reader->Read(part); },
                            handler_.store->BlobsOf(first.volume())));
  }

  grpc::Status GetBlobs(grpc::ServerContext* context, const v1::GetBlobsRequest* request,
                        grpc::ServerWriter<v1::BlobPart>* writer) override {
    if (auto refused = Authorizer::ForPeers(*context); !refused.ok()) return refused;
    if (!content::IsVolumeName(request->volume()) ||
        !absl::c_all_of(request->digests(), content::IsDigest)) {
      return {grpc::StatusCode::INVALID_ARGUMENT, "the request must name a volume and digests"};
    }
    const Callers::ActiveCall call(callers_, *context);
    const content::Blobs blobs = handler_.store->BlobsOf(request->volume());
    for (const std::string& digest : request->digests()) {
      const absl::Status sent = WriteBlob(
          digest, [&](const content::Sink& sink) { return blobs.Read(digest, sink); },
          [writer](const v1::BlobPart& part) { return writer->Write(part); });
      if (!sent.ok() && !absl::IsNotFound(sent)) return ToGrpc(sent);
    }
    return grpc::Status::OK;
  }

  grpc::Status CreateVolume(grpc::ServerContext* context, const v1::CreateVolumeRequest* request,
                            v1::CreateVolumeResponse*) override {
    const auto slot = model::SlotId::Parse(request->slot());
    if (!slot) return {grpc::StatusCode::INVALID_ARGUMENT, "the request must name a slot"};
    auto refused = authorizer_.ForVolumeOf(*context, slot->app().str(), request->name());
    if (!refused.ok()) return refused;
    return ToGrpc(CreateVolumeHere(docker_, handler_, *slot, *request));
  }

  grpc::Status ComposeMounts(grpc::ServerContext* context, const v1::ComposeMountsRequest* request,
                             v1::ComposeMountsResponse* response) override {
    auto refused = authorizer_.ForApplication(*context, request->project(), AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    absl::Status status = FindComposeMounts(docker_, *request, response);
    // The scheduler must know of Compose's named volumes before it places their services.
    for (const auto& mount : response->mounts()) {
      if (status.ok() && request->stop() && mount.is_volume())
        status = handler_.report(mount.source());
    }
    return ToGrpc(status);
  }

 private:
  grpc::Status AuthorizeContent(const grpc::ServerContext& context, const std::string& app,
                                const std::string& volume) const {
    if (app.empty() || !IsDirectoryOf(model::AppId(app), volume)) {
      return {grpc::StatusCode::INVALID_ARGUMENT,
              "the request must name an application and one of its directories"};
    }
    return authorizer_.ForVolumeOf(context, app, volume);
  }

  const engine::Docker& docker_;
  const Authorizer& authorizer_;
  Callers& callers_;
  const DataHandler& handler_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeDataService(const engine::Docker& docker,
                                               const Authorizer& authorizer, Callers& callers,
                                               const DataHandler& handler) {
  return std::make_unique<DataService>(docker, authorizer, callers, handler);
}

}  // namespace keelson::api
