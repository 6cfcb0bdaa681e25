#include "cluster/api/host_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/keelson/outcome.h"
#include "cluster/api/call_status.h"
#include "cluster/api/host_channels.h"
#include "proto/agents/host.grpc.pb.h"

namespace keelson::api {
namespace {

namespace v1 = agents::v1;

class GrpcProgram final : public RemoteProgram {
 public:
  GrpcProgram(const std::shared_ptr<grpc::Channel>& channel, HostAddress host,
              const ProgramOptions& options)
      : host_(std::move(host)), stub_(v1::Host::NewStub(channel)), stream_(stub_->Exec(&context_)) {
    v1::ExecInput first;
    v1::ExecStart* const start = first.mutable_start();
    start->set_container(options.container);
    for (const std::string& word : options.words) start->add_words(word);
    start->set_terminal(options.terminal);
    start->set_input(options.input);
    start->set_user(options.user);
    start->set_directory(options.directory);
    for (const std::string& one : options.environment) start->add_environment(one);
    start->set_attach(options.attach);
    stream_->Write(first);
  }

  bool Write(std::string_view input) override {
    v1::ExecInput message;
    message.set_input(std::string(input));
    return Send(message);
  }
  void EndInput() override {
    v1::ExecInput message;
    message.set_end(true);
    Send(message);
  }
  void Resize(int rows, int columns) override {
    v1::ExecInput message;
    message.mutable_size()->set_rows(rows);
    message.mutable_size()->set_columns(columns);
    Send(message);
  }

  void Cancel() override { context_.TryCancel(); }

  absl::StatusOr<int> Run(
      const std::function<void(std::string_view text, bool error)>& take) override {
    v1::ExecOutput output;
    int code = 0;
    bool ended = false;
    while (stream_->Read(&output)) {
      if (!output.output().empty()) take(output.output(), false);
      if (!output.error().empty()) take(output.error(), true);
      if (output.ended()) {
        code = output.exit_code();
        ended = true;
        const std::lock_guard lock(mutex_);
        writes_done_ = true;
        stream_->WritesDone();
      }
    }
    const absl::Status status = ToStatus(stream_->Finish(), host_);
    if (ended) return code;
    return status.ok() ? absl::UnavailableError(
                             absl::StrCat("the agent of ", host_.name,
                                          " closed the connection before the exit code arrived"))
                       : status;
  }

 private:
  bool Send(const v1::ExecInput& message) {
    const std::lock_guard lock(mutex_);
    return !writes_done_ && stream_->Write(message);
  }

  const HostAddress host_;
  const std::unique_ptr<v1::Host::Stub> stub_;
  grpc::ClientContext context_;
  std::mutex mutex_;  // of writers
  bool writes_done_ = false;
  const std::unique_ptr<grpc::ClientReaderWriter<v1::ExecInput, v1::ExecOutput>> stream_;
};

}  // namespace

HostClient::HostClient(const client::TlsOptions& tls, GatewayLookup find_gateways)
    : channels_(std::make_unique<HostChannels>(tls, std::move(find_gateways))) {}

HostClient::~HostClient() = default;

std::shared_ptr<grpc::Channel> HostClient::ChannelTo(const HostAddress& host) {
  constexpr absl::Duration kPathTimeout = absl::Seconds(5);
  return channels_->To(host, kPathTimeout);
}

std::shared_ptr<grpc::Channel> HostClient::NewWatchedChannel(const HostAddress& host) const {
  return channels_->NewWatched(host);
}

absl::Status HostClient::Reach(const HostAddress& host, absl::Duration timeout) {
  const auto until = std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout);
  if (channels_->To(host, timeout)->WaitForConnected(until)) return absl::OkStatus();
  return client::WithOutcome(
      absl::UnavailableError(absl::StrCat("the agent of ", host.name, " does not respond")),
      client::Outcome::kFailed);
}

absl::Status HostClient::Logs(const HostAddress& host, const std::string& container,
                              const LogOptions& options,
                              const std::function<bool(const LogEntry&)>& take) {
  const auto stub = v1::Host::NewStub(ChannelTo(host));
  grpc::ClientContext context;
  if (options.timeout) {
    context.set_deadline(std::chrono::system_clock::now() +
                         absl::ToChronoMilliseconds(*options.timeout));
  }
  v1::LogsRequest request;
  request.set_container(container);
  request.set_follow(options.follow);
  request.set_tail(options.tail);
  request.set_since(options.since);
  if (options.access) {
    request.set_access_log_of(options.access->app);
    for (const std::string& service : options.access->services) request.add_services(service);
  }
  const auto stream = stub->Logs(&context, request);
  v1::LogLine line;
  while (stream->Read(&line)) {
    if (take({line.time(), line.text(), line.error()})) continue;
    context.TryCancel();
    stream->Finish();
    return absl::OkStatus();
  }
  const absl::Status status = ToStatus(stream->Finish(), host);
  return status.ok() ? status : client::WithOutcome(status, client::Outcome::kFailed);
}

std::unique_ptr<RemoteProgram> HostClient::Exec(const HostAddress& host,
                                                const ProgramOptions& options) {
  return std::make_unique<GrpcProgram>(ChannelTo(host), host, options);
}

absl::Status HostClient::AwaitNetwork(const HostAddress& host, int64_t revision,
                                      absl::Duration timeout) {
  const auto stub = v1::Host::NewStub(ChannelTo(host));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout));
  v1::AwaitNetworkRequest request;
  request.set_revision(revision);
  v1::AwaitNetworkResponse response;
  return ToStatus(stub->AwaitNetwork(&context, request, &response), host);
}

}  // namespace keelson::api
