#include "cluster/api/trash_calls.h"

#include <grpcpp/channel.h>

#include <chrono>
#include <map>

#include "cluster/api/authorizer.h"
#include "cluster/api/call_status.h"
#include "cluster/model/codec.h"
#include "proto/agents/trash.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

class TrashService final : public v1::Trash::Service {
 public:
  TrashService(const Authorizer& authorizer, const TrashHandler& handler)
      : authorizer_(authorizer), handler_(handler) {}

  grpc::Status Remove(grpc::ServerContext* context, const v1::TrashRemoveRequest* request,
                      v1::TrashRemoveResponse* response) override {
    auto refused = authorizer_.ForVolume(*context, request->name(), AppPermission::kDeploy);
    if (!refused.ok()) return refused;
    const auto kept = handler_.remove({request->name(), request->purge()});
    response->set_is_in_trash(kept.value_or(false));
    return ToGrpc(kept.status());
  }

  grpc::Status List(grpc::ServerContext* context, const v1::TrashListRequest*,
                    grpc::ServerWriter<v1::TrashEntry>* writer) override {
    const auto entries = handler_.list();
    if (!entries.ok()) return ToGrpc(entries.status());
    std::map<std::string, grpc::Status> by_app;
    for (const model::DeletedVolume& entry : *entries) {
      if (!by_app.contains(entry.app))
        by_app[entry.app] = Authorize(*context, entry, AppPermission::kLook);
      const grpc::Status& allowed = by_app[entry.app];
      if (allowed.error_code() == grpc::StatusCode::PERMISSION_DENIED) continue;
      if (!allowed.ok()) return allowed;
      v1::TrashEntry message;
      message.set_json(model::EncodeText(entry));
      writer->Write(message);
    }
    return grpc::Status::OK;
  }

  grpc::Status Undelete(grpc::ServerContext* context, const v1::TrashEntryRequest* request,
                        v1::TrashEntryResponse*) override {
    return Change(*context, request->id(), handler_.undelete);
  }

  grpc::Status Purge(grpc::ServerContext* context, const v1::TrashEntryRequest* request,
                     v1::TrashEntryResponse*) override {
    return Change(*context, request->id(), handler_.purge);
  }

 private:
  grpc::Status Authorize(const grpc::ServerContext& context, const model::DeletedVolume& entry,
                         AppPermission permission) const {
    if (!model::AppId::Parse(entry.app)) return Authorizer::ForAdmins(context);
    return authorizer_.ForApplication(context, entry.app, permission);
  }

  grpc::Status Change(const grpc::ServerContext& context, const std::string& id,
                      const TrashHandler::Change& change) const {
    const auto entries = handler_.list();
    if (!entries.ok()) return ToGrpc(entries.status());
    for (const model::DeletedVolume& entry : *entries) {
      if (entry.id() != id) continue;
      grpc::Status allowed = Authorize(context, entry, AppPermission::kDeploy);
      return allowed.ok() ? ToGrpc(change(entry)) : allowed;
    }
    return {grpc::StatusCode::NOT_FOUND, "the trash no longer has " + id};
  }

  const Authorizer& authorizer_;
  const TrashHandler& handler_;
};

absl::Status ChangeTrashEntry(HostClient& hosts, const HostAddress& host, const std::string& id,
                              decltype(&v1::Trash::Stub::Purge) call) {
  grpc::ClientContext context;
  v1::TrashEntryRequest request;
  request.set_id(id);
  v1::TrashEntryResponse response;
  const auto stub = v1::Trash::NewStub(hosts.ChannelTo(host));
  return ToStatus((*stub.*call)(&context, request, &response), host);
}

}  // namespace

std::unique_ptr<grpc::Service> MakeTrashService(const Authorizer& authorizer,
                                                const TrashHandler& handler) {
  return std::make_unique<TrashService>(authorizer, handler);
}

absl::StatusOr<bool> DeleteVolume(HostClient& hosts, const HostAddress& host,
                                  const VolumeDeletion& deletion) {
  grpc::ClientContext context;
  v1::TrashRemoveRequest request;
  request.set_name(deletion.name);
  request.set_purge(deletion.purge);
  v1::TrashRemoveResponse response;
  const auto stub = v1::Trash::NewStub(hosts.ChannelTo(host));
  const absl::Status status = ToStatus(stub->Remove(&context, request, &response), host);
  if (!status.ok()) return status;
  return response.is_in_trash();
}

absl::StatusOr<std::vector<model::DeletedVolume>> ListTrash(HostClient& hosts,
                                                            const HostAddress& host,
                                                            absl::Duration timeout) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
  const auto stub = v1::Trash::NewStub(hosts.ChannelTo(host));
  const auto reader = stub->List(&context, {});
  std::vector<model::DeletedVolume> entries;
  absl::Status status;
  for (v1::TrashEntry message; reader->Read(&message);) {
    const auto entry = model::DecodeText<model::DeletedVolume>(message.json());
    status.Update(entry.status());
    if (entry.ok()) entries.push_back(*entry);
  }
  status.Update(ToStatus(reader->Finish(), host));
  if (!status.ok()) return status;
  return entries;
}

absl::Status Undelete(HostClient& hosts, const HostAddress& host, const std::string& id) {
  return ChangeTrashEntry(hosts, host, id, &v1::Trash::Stub::Undelete);
}

absl::Status Purge(HostClient& hosts, const HostAddress& host, const std::string& id) {
  return ChangeTrashEntry(hosts, host, id, &v1::Trash::Stub::Purge);
}

}  // namespace keelson::api
