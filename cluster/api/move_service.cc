#include <future>
#include <thread>
#include <utility>

#include "client/keelson/host_credentials.h"
#include "cluster/api/call_status.h"
#include "cluster/api/move_calls.h"
#include "proto/agents/moves.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

class MoveService final : public v1::Moves::Service {
 public:
  using Stream = grpc::ServerReaderWriter<v1::TreeResponse, v1::TreeRequest>;

  MoveService(Callers& callers, TreeLookup find_tree)
      : callers_(callers), find_tree_(std::move(find_tree)) {}

  grpc::Status ListTree(grpc::ServerContext* context, const v1::MovedTree* request,
                        grpc::ServerWriter<v1::TreeListing>* writer) override {
    constexpr int kFilesPerPart = 500;
    const auto tree = Find(*context, *request);
    const auto listing = tree.ok() ? rsync::List(tree->path, WritersOf(*request)) : tree.status();
    if (!listing.ok()) return ToGrpc(listing.status());
    v1::TreeListing part;
    for (const auto& [path, stamp] : listing->files) {
      v1::TreeListing::File& file = *part.add_files();
      file.set_path(path);
      file.set_inode(stamp.inode);
      file.set_changed(stamp.changed);
      file.set_recent(stamp.recent);
      file.set_has_holes(stamp.has_holes);
      file.set_size(stamp.size);
      if (part.files_size() == kFilesPerPart) writer->Write(std::exchange(part, {}));
    }
    part.set_bytes(listing->bytes);
    part.set_inodes(listing->inodes);
    part.set_structure(listing->structure.value_or(""));
    part.mutable_labels()->insert(tree->labels.begin(), tree->labels.end());
    part.mutable_driver_options()->insert(tree->driver_options.begin(), tree->driver_options.end());
    writer->Write(part);
    return grpc::Status::OK;
  }

  grpc::Status SendTree(grpc::ServerContext* context, Stream* stream) override {
    const Callers::ActiveCall call(callers_, *context);
    v1::TreeRequest first;
    stream->Read(&first);
    const auto tree = Find(*context, first.tree());
    rsync::PassOptions options{first.is_file(), first.sparse()};
    if (first.bandwidth() > 0) options.bandwidth = first.bandwidth();
    const auto sender =
        tree.ok() ? rsync::Process::StartSender(tree->path, options) : tree.status();
    if (!sender.ok()) return ToGrpc(sender.status());
    const auto relay = std::async(std::launch::async, [&] { Relay(**sender, *stream); });
    // A target that has lost its power never ends the call.
    while (relay.wait_for(std::chrono::seconds(5)) != std::future_status::ready) {
      if (!Find(*context, first.tree()).ok()) context->TryCancel();
    }
    return grpc::Status::OK;
  }

  grpc::Status ReadRanges(grpc::ServerContext* context, const v1::RangesRequest* request,
                          v1::RangesResponse* response) override {
    const auto tree = Find(*context, request->tree());
    if (!tree.ok()) return ToGrpc(tree.status());
    rsync::Ranges ranges;
    ranges.reserve(static_cast<size_t>(request->ranges_size()));
    for (const auto& range : request->ranges())
      ranges.push_back({range.path(), range.offset(), range.length()});
    auto results = rsync::ReadRanges(
        tree->path, ranges, request->checksums() ? rsync::Form::kChecksums : rsync::Form::kBytes);
    if (!results.ok()) return ToGrpc(results.status());
    for (std::string& result : *results) response->add_results(std::move(result));
    return grpc::Status::OK;
  }

 private:
  static rsync::Writers WritersOf(const v1::MovedTree& tree) {
    return tree.last_pass() ? rsync::Writers::kStopped : rsync::Writers::kRunning;
  }

  static void Relay(rsync::Process& sender, Stream& stream) {
    std::thread requests([&] {
      for (v1::TreeRequest request; stream.Read(&request);) sender.Write(request.data());
      sender.Disconnect();
    });
    v1::TreeResponse response;
    while (!(*response.mutable_data() = sender.Read()).empty()) {
      if (!stream.Write(response)) sender.Disconnect();
    }
    const absl::Status result = sender.Wait();
    response.set_code(static_cast<int>(result.code()));
    response.set_message(std::string(result.message()));
    stream.Write(response);
    requests.join();
  }

  absl::StatusOr<engine::Volume> Find(const grpc::ServerContext& context,
                                      const v1::MovedTree& tree) const {
    const client::HostCaller caller = client::CallerOf(*context.auth_context());
    if (caller.role != "host" && caller.role != "manager")
      return absl::PermissionDeniedError("only the target of a move may read its volumes");
    return find_tree_(caller.name,
                      {tree.move(), tree.volume(), tree.deliveries(), WritersOf(tree)});
  }

  Callers& callers_;
  const TreeLookup find_tree_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeMoveService(Callers& callers, TreeLookup find_tree) {
  return std::make_unique<MoveService>(callers, std::move(find_tree));
}

}  // namespace keelson::api
