#include "client/keelson/recipes/registration.h"

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/recipes/lease_session.h"
#include "proto/keelson/registration.h"

namespace keelson::client::recipes {
namespace {

std::string InstanceId(const ServiceInstance& instance) {
  return instance.id.value_or(absl::StrCat(instance.address, ":", instance.port));
}

std::string InstanceKey(const std::string& service, const std::string& id) {
  return absl::StrCat(registration::kPrefix, service, "/", id);
}

absl::StatusOr<JsonValue> InstanceRecord(const ServiceInstance& instance) {
  JsonValue record = JsonValue::Object({{"address", JsonValue::Text(instance.address)},
                                        {"port", JsonValue::Int(instance.port)},
                                        {"protocol", JsonValue::Text(instance.protocol)},
                                        {"tags", JsonValue::Texts(instance.tags)}});
  JsonValue& meta = record.Set("meta", JsonValue::Object());
  for (const auto& [name, value] : instance.meta) meta.Set(name, JsonValue::Text(value));
  if (instance.check) {
    JsonValue& check = record.Set("check", JsonValue::Object());
    check.Set("interval", JsonValue::Int(instance.check->interval));
    check.Set("timeout", JsonValue::Int(instance.check->timeout));
    if (instance.check->http) check.Set("http", JsonValue::Text(*instance.check->http));
  }
  if (const auto fault = registration::FaultOf(instance.service, instance.id.value_or("-"), record))
    return WithOutcome(absl::InvalidArgumentError(*fault), Outcome::kFailed);
  return record;
}

}  // namespace

absl::Status RegisterService(const Kv& kv, const ServiceInstance& instance,
                             std::optional<int64_t> lease) {
  KEELSON_TRY_VALUE(record, InstanceRecord(instance));
  const std::string key = InstanceKey(instance.service, InstanceId(instance));
  KEELSON_TRY_VALUE(stored, kv.Get(KeyRange::Key(key)));
  const std::string before = stored.kvs.empty() ? "" : stored.kvs[0].value;
  record.Set("order", registration::OrderOf(before, stored.header.revision));
  return kv.Put(key, ToJson(record), {.lease = lease.value_or(0)}).status();
}

absl::Status DeregisterService(const Kv& kv, const std::string& service, const std::string& id) {
  KEELSON_TRY_VALUE(result, kv.Delete(KeyRange::Key(InstanceKey(service, id))));
  if (result.deleted > 0) return absl::OkStatus();
  const auto message = absl::StrCat("no program has registered the instance ", id, " of ", service);
  return WithOutcome(absl::NotFoundError(message), Outcome::kFailed);
}

class Registration::Keeper {
 public:
  Keeper(const Client& client, ServiceInstance instance, int64_t ttl)
      : client_(client), instance_(std::move(instance)), ttl_(ttl) {}

  absl::Status Start() {
    KEELSON_TRY(InstanceRecord(instance_).status());
    KEELSON_TRY(Register());
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
    return absl::OkStatus();
  }

  absl::Status status() const {
    const std::lock_guard lock(mutex_);
    return status_;
  }

 private:
  // The former lease ends only after the key has moved to the new one.
  absl::Status Register() {
    KEELSON_TRY_VALUE(session, LeaseSession::Start(client_, {.ttl = ttl_}));
    KEELSON_TRY(RegisterService(client_.kv(), instance_, session->lease()));
    session_ = std::move(session);
    return absl::OkStatus();
  }

  absl::Status Reconcile() {
    const std::string key = InstanceKey(instance_.service, InstanceId(instance_));
    KEELSON_TRY_VALUE(stored, client_.kv().Get(KeyRange::Key(key)));
    if (!stored.kvs.empty() && stored.kvs[0].lease != session_->lease())
      return absl::AlreadyExistsError("another program has registered " + InstanceId(instance_));
    return stored.kvs.empty() || !session_->Lost().ok() ? Register() : absl::OkStatus();
  }

  void Run(const std::stop_token& stop) {
    std::condition_variable_any stopped;
    std::unique_lock lock(mutex_);
    const std::chrono::milliseconds interval(session_->ttl() * 1000 / 3);
    while (!stopped.wait_for(lock, stop, interval, [&stop] { return stop.stop_requested(); })) {
      lock.unlock();
      const absl::Status status = Reconcile();
      lock.lock();
      status_ = status;
    }
  }

  const Client& client_;
  const ServiceInstance instance_;
  const int64_t ttl_;
  std::unique_ptr<LeaseSession> session_;  // Of the thread, once that runs.
  mutable std::mutex mutex_;               // guards status_
  absl::Status status_;
  std::jthread thread_;  // last: it uses the members above
};

absl::StatusOr<std::unique_ptr<Registration>> Registration::Start(const Client& client,
                                                                  ServiceInstance instance,
                                                                  int64_t ttl) {
  auto keeper = std::make_unique<Keeper>(client, std::move(instance), ttl);
  KEELSON_TRY(keeper->Start());
  return std::unique_ptr<Registration>(new Registration(std::move(keeper)));
}

Registration::Registration(std::unique_ptr<Keeper> keeper) : keeper_(std::move(keeper)) {}
Registration::~Registration() = default;

absl::Status Registration::status() const { return keeper_->status(); }

}  // namespace keelson::client::recipes
