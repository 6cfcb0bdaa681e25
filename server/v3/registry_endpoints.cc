#include "server/v3/registry_endpoints.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text_file.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/registration.h"
#include "server/v3/gateway_errors.h"

namespace keelson::server {
namespace {

absl::StatusOr<JsonValue> ReadRegistration(const std::string& service, const std::string& id,
                                           std::string_view body) {
  if (body.size() > 65536) return absl::InvalidArgumentError("a registration has at most 64 KiB");
  KEELSON_TRY_VALUE(text, TextOfFile(std::string(body)));
  KEELSON_TRY_VALUE(record, ParseJson(text));
  auto fault = registration::FaultOfFields(
      record, {"address", "port", "protocol", "tags", "meta", "check", "ttl"});
  if (!fault) fault = registration::FaultOf(service, id, record);
  if (record.Find("ttl") != nullptr && (record.IntOf("ttl") < 2 || record.IntOf("ttl") > 86400))
    fault = "the ttl must be a whole number of seconds from 2 to 86400";
  if (fault) return absl::InvalidArgumentError(*fault);
  return record;
}

// One request. The callback of its current call owns it.
class RegistryExchange : public std::enable_shared_from_this<RegistryExchange> {
 public:
  RegistryExchange(LocalClient& client, const HttpRequest& request, std::string key,
                   std::shared_ptr<HttpReply> reply)
      : client_(client),
        caller_{std::string(request.peer), {}, request.certificate},
        key_(std::move(key)),
        reply_(std::move(reply)) {
    if (const std::string_view token = request.Find("authorization"); !token.empty())
      caller_.metadata.emplace_back("authorization", token);
  }

  void Get() {
    Read([this](const etcdserverpb::RangeResponse& found) {
      found.kvs().empty() ? FailAsUnknown() : Respond(found.kvs(0).value());
    });
  }

  void Delete() {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(key_);
    Call<etcdserverpb::DeleteRangeResponse>(
        "/etcdserverpb.KV/DeleteRange", request,
        [this](const auto& done) { done.deleted() == 0 ? FailAsUnknown() : Respond("{}"); });
  }

  // A repeated request only renews the lease, so that heartbeats wake no watcher.
  void Put(JsonValue record) {
    record_ = std::move(record);
    Read([this](const etcdserverpb::RangeResponse& found) {
      const mvccpb::KeyValue stored = found.kvs().empty() ? mvccpb::KeyValue() : found.kvs(0);
      record_.Set("order", registration::OrderOf(stored.value(), found.header().revision()));
      if (record_.Find("ttl") == nullptr) return Store(0);
      stored.lease() != 0 && stored.value() == ToJson(record_) ? Renew(stored.lease()) : Grant();
    });
  }

  void Fail(const absl::Status& error) { reply_->Respond(ErrorResponse(error, /*stream=*/false)); }

 private:
  template <typename Response, typename Next>
  void Call(std::string_view path, const google::protobuf::MessageLite& request, const Next& next) {
    client_.Call<Response>(
        caller_, path, request,
        [self = shared_from_this(), next](const absl::Status& status, const Response& response) {
          status.ok() ? next(response) : self->Fail(status);
        });
  }

  void Read(const std::function<void(const etcdserverpb::RangeResponse&)>& next) {
    etcdserverpb::RangeRequest request;
    request.set_key(key_);
    Call<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request, next);
  }

  void Renew(int64_t lease) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lease);
    const auto renewed = [self = shared_from_this()](const std::string& bytes) {
      if (const auto call = self->renewal_.lock()) call->Cancel();
      etcdserverpb::LeaseKeepAliveResponse response;
      const bool lives = response.ParseFromString(bytes) && response.ttl() > 0;
      lives ? self->Respond(ToJson(self->record_)) : self->Grant();
    };
    renewal_ = client_.Open(caller_, "/etcdserverpb.Lease/LeaseKeepAlive", request, renewed,
                            [self = shared_from_this()](const absl::Status&) { self->Grant(); });
  }

  void Grant() {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(record_.IntOf("ttl"));
    Call<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request,
                                           [this](const auto& lease) { Store(lease.id()); });
  }

  void Store(int64_t lease) {
    etcdserverpb::PutRequest request;
    request.set_key(key_);
    request.set_value(ToJson(record_));
    request.set_lease(lease);
    Call<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", request,
                                    [this](const auto&) { Respond(ToJson(record_)); });
  }

  void FailAsUnknown() { Fail(absl::NotFoundError("no program has registered this instance")); }
  void Respond(const std::string& json) {
    reply_->Respond({.content_type = "application/json", .body = json + "\n", .headers = {}});
  }

  LocalClient& client_;
  LocalClient::Caller caller_;
  const std::string key_;
  const std::shared_ptr<HttpReply> reply_;
  JsonValue record_;
  std::weak_ptr<LocalCall> renewal_;
};

}  // namespace

void RegistryEndpoints::Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) {
  constexpr std::string_view kRoot = "/registry/";
  if (!request.path.starts_with(kRoot)) return rest_.Handle(request, std::move(reply));
  const absl::string_view name = ToAbsl(request.path.substr(kRoot.size()));
  const std::vector<std::string> parts = absl::StrSplit(name, '/');
  const auto exchange = std::make_shared<RegistryExchange>(
      client_, request, absl::StrCat(registration::kPrefix, name), reply);
  if (parts.size() != 2 || !request.query.empty()) {
    return exchange->Fail(
        absl::InvalidArgumentError("the path must be /registry/SERVICE/ID, without a query"));
  }
  if (request.method == "GET") return exchange->Get();
  if (request.method == "DELETE") return exchange->Delete();
  if (request.method != "PUT") {
    return reply->Respond({.status = 405,
                           .body = "use PUT, GET or DELETE\n",
                           .headers = {{"Allow", "PUT, GET, DELETE"}}});
  }
  auto record = ReadRegistration(parts[0], parts[1], request.body);
  record.ok() ? exchange->Put(*std::move(record)) : exchange->Fail(record.status());
}

}  // namespace keelson::server
