#include "tests/rights/any_call.h"

#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd/v3election.pb.h"
#include "proto/etcd/v3lock.pb.h"
#include "proto/grpc/health.pb.h"
#include "proto/grpc/reflection.pb.h"
#include "proto/grpc/reflection_v1alpha.pb.h"
#include "proto/keelson/access.pb.h"
#include "proto/keelson/authority.pb.h"
#include "proto/keelson/backup.pb.h"
#include "proto/keelson/history.pb.h"
#include "proto/keelson/secrets.pb.h"
#include "tests/differential/http_client.h"

namespace keelson::rights {
namespace {

using google::protobuf::Message;
using google::protobuf::MethodDescriptor;

const MethodDescriptor* MethodOf(std::string rpc) {
  // One message of each file: else the linker leaves out what the file describes.
  static const google::protobuf::Descriptor* const linked[] = {
      etcdserverpb::RangeRequest::descriptor(),
      v3lockpb::LockRequest::descriptor(),
      v3electionpb::LeaderRequest::descriptor(),
      v1::MayRequest::descriptor(),
      v1::TrustRequest::descriptor(),
      v1::ReadLogRequest::descriptor(),
      v1::SealRequest::descriptor(),
      grpc::health::v1::HealthCheckRequest::descriptor(),
      grpc::reflection::v1::ServerReflectionRequest::descriptor(),
      grpc::reflection::v1alpha::ServerReflectionRequest::descriptor()};
  const auto* const pool = linked[0]->file()->pool();
  rpc.erase(0, 1);
  std::replace(rpc.begin(), rpc.end(), '/', '.');
  const MethodDescriptor* const method = pool->FindMethodByName(rpc);
  KEELSON_CHECK(method != nullptr, "each RPC is in a .proto file");
  return method;
}

std::unique_ptr<Message> RequestOf(const MethodDescriptor& method, const std::string& text) {
  auto* const factory = google::protobuf::MessageFactory::generated_factory();
  std::unique_ptr<Message> request(factory->GetPrototype(method.input_type())->New());
  KEELSON_CHECK(google::protobuf::TextFormat::ParseFromString(text, request.get()),
                "the request of a row can be read");
  return request;
}

grpc::ByteBuffer Encoded(const Message& message) {
  const grpc::Slice slice(message.SerializeAsString());
  return grpc::ByteBuffer(&slice, 1);
}

std::string Decoded(const grpc::ByteBuffer& buffer) {
  std::vector<grpc::Slice> slices;
  KEELSON_CHECK(buffer.Dump(&slices).ok(), "what was received can be read");
  std::string bytes;
  for (const grpc::Slice& slice : slices) {
    bytes.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  }
  return bytes;
}

std::shared_ptr<grpc::Channel> ChannelTo(const std::string& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(-1);
  return grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
}

}  // namespace

AnyCaller::AnyCaller(const std::string& endpoint)
    : endpoint_(endpoint), channel_(ChannelTo(endpoint)), stub_(channel_) {}

std::string AnyCaller::Call(const std::string& rpc, const std::string& request,
                            const std::string& token) {
  const MethodDescriptor& method = *MethodOf(rpc);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  if (!token.empty()) context.AddMetadata("token", token);
  grpc::CompletionQueue queue;
  const auto call = stub_.PrepareCall(&context, rpc, &queue);
  const auto done = [&queue] {
    void* tag = nullptr;
    bool ok = false;
    return queue.Next(&tag, &ok) && ok;
  };
  call->StartCall(nullptr);
  done();
  call->Write(Encoded(*RequestOf(method, request)), nullptr);
  done();
  if (!method.client_streaming()) {
    call->WritesDone(nullptr);
    done();
  }
  grpc::ByteBuffer answer;
  call->Read(&answer, nullptr);
  const bool answered = done();
  if (answered) context.TryCancel();
  grpc::Status status;
  call->Finish(&status, nullptr);
  done();
  if (!answered) return status.error_message();
  etcdserverpb::WatchResponse watch;
  const bool is_watch = method.output_type() == etcdserverpb::WatchResponse::descriptor();
  return is_watch && watch.ParseFromString(Decoded(answer)) ? watch.cancel_reason() : "";
}

std::string AnyCaller::Post(const std::string& path, const std::string& rpc,
                            const std::string& request, const std::string& token) {
  std::string json;
  const auto message = RequestOf(*MethodOf(rpc), request);
  KEELSON_CHECK(google::protobuf::util::MessageToJsonString(*message, &json).ok(),
                "every request can be JSON");
  differential::HttpConnection connection(endpoint_);
  if (!token.empty()) connection.SetFields(absl::StrCat("Authorization: ", token, "\r\n"));
  const differential::HttpReply head = connection.Begin(path, json);
  if (head.status == 0) return head.body;
  return connection.ReadLine().value_or("");
}

}  // namespace keelson::rights
