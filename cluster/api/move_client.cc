#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <optional>
#include <utility>

#include "cluster/api/call_status.h"
#include "cluster/api/move_calls.h"
#include "proto/agents/moves.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

v1::MovedTree MessageOfTree(const MovedTree& tree) {
  v1::MovedTree message;
  message.set_move(tree.move);
  message.set_volume(tree.volume);
  message.set_deliveries(tree.deliveries);
  message.set_last_pass(tree.writers == rsync::Writers::kStopped);
  return message;
}

class RemoteSender final : public rsync::Connection {
 public:
  RemoteSender(HostClient& hosts, const HostAddress& host, const MovedTree& tree,
               const rsync::PassOptions& options)
      : host_(host),
        stub_(v1::Moves::NewStub(hosts.NewWatchedChannel(host))),
        stream_(stub_->SendTree(&context_)) {
    v1::TreeRequest first;
    *first.mutable_tree() = MessageOfTree(tree);
    first.set_is_file(options.is_file);
    first.set_sparse(options.sparse);
    first.set_bandwidth(options.bandwidth.value_or(0));
    stream_->Write(first);
  }

  std::string Read() override {
    v1::TreeResponse response;
    if (!stream_->Read(&response)) return "";
    if (response.data().empty())
      result_.emplace(static_cast<absl::StatusCode>(response.code()), response.message());
    return std::move(*response.mutable_data());
  }

  bool Write(std::string_view bytes) override {
    v1::TreeRequest request;
    request.set_data(bytes.data(), bytes.size());
    return stream_->Write(request);
  }

  void Disconnect() override { context_.TryCancel(); }

  absl::Status Wait() override {
    if (result_) Disconnect();
    absl::Status call = ToStatus(stream_->Finish(), host_);
    if (result_) return *result_;
    if (!call.ok() && !absl::IsCancelled(call)) return call;
    return absl::UnavailableError("the connection to " + host_.name + " was lost");
  }

 private:
  const HostAddress host_;
  grpc::ClientContext context_;
  const std::unique_ptr<v1::Moves::Stub> stub_;
  const std::unique_ptr<grpc::ClientReaderWriter<v1::TreeRequest, v1::TreeResponse>> stream_;
  std::optional<absl::Status> result_;
};

absl::StatusOr<std::vector<std::string>> ReadRemoteRanges(
    const std::shared_ptr<grpc::Channel>& channel, const HostAddress& host, const MovedTree& tree,
    const rsync::Ranges& ranges, rsync::Form form) {
  v1::RangesRequest request;
  *request.mutable_tree() = MessageOfTree(tree);
  request.set_checksums(form == rsync::Form::kChecksums);
  for (const rsync::Range& range : ranges) {
    v1::RangesRequest::Range& message = *request.add_ranges();
    message.set_path(range.path);
    message.set_offset(range.offset);
    message.set_length(range.length);
  }
  grpc::ClientContext context;
  v1::RangesResponse response;
  const grpc::Status call = v1::Moves::NewStub(channel)->ReadRanges(&context, request, &response);
  if (call.error_code() == grpc::StatusCode::CANCELLED)
    return absl::UnavailableError("the connection to " + host.name + " was lost");
  if (!call.ok()) return ToStatus(call, host);
  auto& results = *response.mutable_results();
  return std::vector<std::string>(std::make_move_iterator(results.begin()),
                                  std::make_move_iterator(results.end()));
}

}  // namespace

absl::StatusOr<TreeListing> ListTree(HostClient& hosts, const HostAddress& host,
                                     const MovedTree& tree) {
  grpc::ClientContext context;
  const auto stub = v1::Moves::NewStub(hosts.NewWatchedChannel(host));
  const auto stream = stub->ListTree(&context, MessageOfTree(tree));
  TreeListing result{.volume = {.driver = "local"}};
  rsync::Listing& listing = result.listing;
  for (v1::TreeListing part; stream->Read(&part);) {
    for (const auto& file : part.files())
      listing.files[file.path()] = {file.inode(), file.changed(), file.recent(), file.has_holes(),
                                    file.size()};
    listing.bytes = part.bytes();
    listing.inodes = part.inodes();
    if (!part.structure().empty()) listing.structure = part.structure();
    result.volume.labels = {part.labels().begin(), part.labels().end()};
    result.volume.driver_options = {part.driver_options().begin(), part.driver_options().end()};
  }
  if (absl::Status status = ToStatus(stream->Finish(), host); !status.ok()) return status;
  listing.is_file = listing.files.contains("");
  return result;
}

rsync::Source RemoteSource(HostClient& hosts, const HostAddress& host, const MovedTree& tree) {
  const auto with = [tree](rsync::Writers writers) {
    return MovedTree{tree.move, tree.volume, tree.deliveries, writers};
  };
  const auto list = [&hosts, host, with](rsync::Writers writers) -> absl::StatusOr<rsync::Listing> {
    auto listed = ListTree(hosts, host, with(writers));
    if (!listed.ok()) return listed.status();
    return std::move(listed->listing);
  };
  const auto connect = [&hosts, host, with](const rsync::PassOptions& options,
                                            rsync::Writers writers) {
    return std::make_unique<RemoteSender>(hosts, host, with(writers), options);
  };
  const auto reader = [&hosts, host, with](rsync::Writers writers) {
    return std::bind_front(ReadRemoteRanges, hosts.NewWatchedChannel(host), host, with(writers));
  };
  return {list, connect, reader};
}

}  // namespace keelson::api
