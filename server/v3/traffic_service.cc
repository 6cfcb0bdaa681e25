#include "server/v3/traffic_service.h"

#include <memory>
#include <string>
#include <utility>

#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/traffic.pb.h"
#include "server/api/methods.h"
#include "server/budget/budget.h"
#include "server/node/node.h"

namespace keelson::server {
namespace {

// Counts the bytes of the response for the prefix of `key`.
class MeasuredCall final : public Call {
 public:
  MeasuredCall(Traffic& traffic, std::shared_ptr<Call> inner, std::string key)
      : traffic_(traffic), inner_(std::move(inner)), key_(std::move(key)) {}

  const CallContext& context() const override { return inner_->context(); }
  void SetEvents(Events events) override { inner_->SetEvents(std::move(events)); }
  void AddMetadata(std::string_view key, std::string_view value) override {
    inner_->AddMetadata(key, value);
  }
  void AddTrailer(std::string_view key, std::string_view value) override {
    inner_->AddTrailer(key, value);
  }
  void Send(SharedBody body) override {
    traffic_.AddResponse(key_, body.size());
    inner_->Send(std::move(body));
  }
  void SendPart(SharedBody part, size_t rest) override {
    traffic_.AddResponse(key_, part.size());
    inner_->SendPart(std::move(part), rest);
  }
  void Finish(const absl::Status& status) override { inner_->Finish(status); }
  size_t pending_bytes() const override { return inner_->pending_bytes(); }
  void PauseReading(bool paused) override { inner_->PauseReading(paused); }

 private:
  Traffic& traffic_;
  const std::shared_ptr<Call> inner_;
  const std::string key_;
};

std::string FirstKeyOf(const etcdserverpb::TxnRequest& txn) {
  for (const etcdserverpb::RequestOp& op : txn.success()) {
    if (op.has_request_put()) return op.request_put().key();
    if (op.has_request_range()) return op.request_range().key();
    if (op.has_request_delete_range()) return op.request_delete_range().key();
  }
  return txn.compare().empty() ? "" : txn.compare(0).key();
}

// Returns "" if the request has no key.
std::string FirstKeyOf(std::string_view method, std::string_view bytes) {
  const auto parse = [bytes](auto request) {
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) request.Clear();
    return request;
  };
  if (method.starts_with("/etcdserverpb.KV/Range"))
    return parse(etcdserverpb::RangeRequest()).key();
  if (method == "/etcdserverpb.KV/Put") return parse(etcdserverpb::PutRequest()).key();
  if (method == "/etcdserverpb.KV/DeleteRange")
    return parse(etcdserverpb::DeleteRangeRequest()).key();
  return method == "/etcdserverpb.KV/Txn" ? FirstKeyOf(parse(etcdserverpb::TxnRequest())) : "";
}

std::shared_ptr<Call> CountCall(Node& node, Traffic& traffic, std::shared_ptr<Call> call,
                                std::string_view request) {
  const CallContext& context = call->context();
  std::string user = node.callers().Recognise(context).value_or(Caller()).user;
  if (user.empty() && context.certificate != nullptr) user = context.certificate->common_name;
  std::string key = FirstKeyOf(context.method, request);
  traffic.AddRequest(context.account, user, key, request.size());
  if (key.empty()) return call;
  return std::make_shared<MeasuredCall>(traffic, std::move(call), std::move(key));
}

void FillTrafficRow(const TrafficRow& row, v1::MeasureTrafficResponse::Row* out) {
  out->set_name(row.name);
  out->set_requests(row.requests);
  out->set_bytes(row.bytes);
  out->set_user(row.user);
  out->set_read_micros(row.read_nanos / 1000);
  out->set_memory_bytes(row.memory_bytes);
}

void MeasureTraffic(const std::shared_ptr<Call>& call, const v1::MeasureTrafficRequest& request,
                    std::string_view /*bytes*/) {
  constexpr size_t kMaxMeasurements = 8, kMaxRows = 5;
  if (request.duration_ms() < 1 || request.duration_ms() > 5000)
    return Answer(*call, absl::InvalidArgumentError("keelson: duration_ms must be from 1 to 5000"));
  if (call->context().account == nullptr) return Answer(*call, v1::MeasureTrafficResponse());
  Budget& budget = call->context().account->budget();
  Traffic& traffic = budget.traffic();
  if (traffic.measurements() >= kMaxMeasurements) {
    return Answer(*call, absl::ResourceExhaustedError(
                             "keelson: too many clients measure the traffic; end a `kvctl top`"));
  }
  budget.loop().After(std::chrono::milliseconds(request.duration_ms()),
                      [&traffic, call, id = traffic.Begin()] {
                        const TrafficReport report = traffic.End(id, kMaxRows);
                        v1::MeasureTrafficResponse response;
                        for (const TrafficRow& row : report.clients)
                          FillTrafficRow(row, response.add_clients());
                        for (const TrafficRow& row : report.prefixes)
                          FillTrafficRow(row, response.add_prefixes());
                        Answer(*call, response);
                      });
}

}  // namespace

void AddTrafficService(Node& node, Methods& methods) {
  for (const Method* const method : methods.All()) {
    methods.Surround(method->path, [&node](std::shared_ptr<Call> call, std::string_view request,
                                           const Methods::Start& go_on) {
      if (Traffic* const traffic = MeasuredTraffic(call->context().account))
        call = CountCall(node, *traffic, std::move(call), request);
      go_on(std::move(call), request);
    });
  }
  methods.AddUnary<v1::MeasureTrafficRequest>("/keelson.v1.Traffic/Measure", MeasureTraffic);
}

}  // namespace keelson::server
