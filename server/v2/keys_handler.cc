#include "server/v2/keys_handler.h"

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/try.h"
#include "server/apply/errors.h"
#include "server/lease/lease_rules.h"
#include "server/v2/listing.h"
#include "server/v2/responses.h"
#include "server/v2store/errors.h"
#include "server/v2store/lookup.h"
#include "server/v2store/write.h"

namespace keelson::server::v2 {
namespace {

// Counted against the quota for the file, its record and the event, beside their bytes.
constexpr int64_t kWriteOverhead = 512;

absl::Status StatusOfError(const v1::V2Error& error) {
  const auto code = static_cast<ErrorCode>(error.code());
  // The cause can show a value, which the audit log must not.
  const std::string text = absl::StrCat("v2 error ", error.code());
  if (code == ErrorCode::kUnauthorized) return absl::PermissionDeniedError(text);
  if (code == ErrorCode::kInternal) return absl::UnavailableError(error.cause());
  return code == ErrorCode::kKeyNotFound ? absl::NotFoundError(text)
                                         : absl::FailedPreconditionError(text);
}

const char* CounterOf(v1::V2Event::Action action) {
  constexpr std::array kNames = {"sets",           "create", "update",
                                 "compareAndSwap", "delete", "compareAndDelete"};
  return kNames.at(static_cast<size_t>(action));
}

absl::StatusOr<storage::KeyValuePtr> FirstBelow(const storage::ReadView& view,
                                                std::string_view prefix) {
  KEELSON_TRY_VALUE(cursor, view.Range(storage::KeyRange::Prefix(prefix), {.keys_only = true}));
  std::vector<storage::KeyValuePtr> found;
  for (uint64_t keys = 1; found.empty() && !cursor->done(); keys *= 2) {
    KEELSON_TRY(cursor->Next({.max_keys = keys}, &found));
  }
  return found.empty() ? nullptr : found[0];
}

}  // namespace

void KeysHandler::Refuse(const Exchange& exchange, const v1::V2Error& error, int64_t index) {
  exchange.audit(StatusOfError(error));
  const bool is_denial = error.code() == static_cast<int32_t>(ErrorCode::kUnauthorized);
  exchange.reply->Respond(ErrorResponse(node_, error, is_denial ? 0 : index));
}

void KeysHandler::Handle(KeysRequest request, const ExchangePtr& exchange) {
  if (request.is_write) return Write(std::move(request), exchange);
  if (request.wait) return Wait(request, exchange);
  const auto read = [this, request, exchange](absl::Status status) {
    if (status.ok()) status = Get(request, exchange);
    if (!status.ok()) Refuse(*exchange, ErrorOfStatus(status));
  };
  request.quorum ? node_.WhenReadable(lifetime_.IfAlive(read)) : read(absl::OkStatus());
}

void KeysHandler::Write(KeysRequest request, const ExchangePtr& exchange) {
  v1::V2Write& write = request.write;
  const auto cost =
      static_cast<int64_t>(write.path().size() + write.value().size()) + kWriteOverhead;
  if (write.method() != v1::V2Write::DELETE && !node_.HasSpaceFor(cost)) {
    return Refuse(*exchange, ErrorOfStatus(errors::NoSpace()));
  }
  if (write.has_ttl()) {
    write.set_lease(ChooseLeaseId(node_.random(),
                                  [this](int64_t id) { return node_.lease_table().Contains(id); }));
  }
  const auto respond = [this, exchange, action = ActionOf(write),
                        omits_nodes = request.omits_nodes](const ApplyResult& applied) {
    const auto* const result = static_cast<const v1::V2Result*>(applied.response.get());
    const bool is_done = applied.status.ok() && result->has_event();
    ++counts_[absl::StrCat(CounterOf(action), is_done ? "Success" : "Fail")];
    if (!applied.status.ok()) return Refuse(*exchange, ErrorOfStatus(applied.status));
    if (!is_done) return Refuse(*exchange, result->error(), result->index());
    const v1::V2Event& event = result->event();
    exchange->audit(absl::OkStatus());
    exchange->reply->Respond(KeysResponse(node_, event.has_prev_node() ? 200 : 201, result->index(),
                                          EventJson(event, result->time_ms(), omits_nodes)));
  };
  node_.WriteFor(exchange->caller, nullptr, WriteKind::kV2Write, write.SerializeAsString(),
                 lifetime_.IfAlive(respond));
}

void KeysHandler::Wait(const KeysRequest& request, const ExchangePtr& exchange) {
  if (!MayUse(Judge(node_.access(), exchange->caller), Use::kRead, request.write.path(), nullptr)) {
    return Refuse(*exchange, Unauthorized());
  }
  exchange->audit(absl::OkStatus());
  if (exchange->presence->is_gone) return;
  const uint64_t id = watchers_.Add(request, exchange->caller, exchange->reply);
  exchange->presence->on_gone = lifetime_.IfAlive([this, id] { watchers_.Remove(id); });
}

absl::Status KeysHandler::Get(const KeysRequest& request, const ExchangePtr& exchange) {
  const storage::ReadViewPtr view = node_.View();
  const auto get = [&view](std::string_view key) { return view->Get(key); };
  const auto first_below = [&view](std::string_view prefix) { return FirstBelow(*view, prefix); };
  const std::string& path = request.write.path();
  KEELSON_TRY_VALUE(node, FindNode({get, first_below}, path));
  const bool may =
      MayUse(Judge(node_.access(), exchange->caller), Use::kRead, path, node ? &*node : nullptr);
  ++counts_[may && node ? "getsSuccess" : "getsFail"];
  if (!may) {
    Refuse(*exchange, Unauthorized());
  } else if (!node) {
    KEELSON_TRY_VALUE(error, ExplainMissing({get, first_below}, path));
    Refuse(*exchange, error, view->revision());
  } else if (node->dir()) {
    List(*node, request.write.recursive(), exchange);
  } else {
    std::string json;
    AppendNodeHead(*node, node_.ClusterTimeMs(), &json);
    AppendNodeTail(*node, &json);
    RespondToGet(*exchange, view->revision(), json);
  }
  return absl::OkStatus();
}

void KeysHandler::List(const v1::V2Node& directory, bool recursive, const ExchangePtr& exchange) {
  const storage::ReadViewPtr view = node_.View();
  const auto respond = [this, exchange, index = view->revision()](
                           const absl::StatusOr<std::optional<std::string>>& json) {
    json.ok() ? RespondToGet(*exchange, index, **json)
              : Refuse(*exchange, ErrorOfStatus(json.status()));
  };
  const int64_t now_ms = node_.ClusterTimeMs();
  const auto short_listing = ListDirectory(*view, directory, {recursive, now_ms, /*on_loop=*/true});
  if (!short_listing.ok() || short_listing->has_value()) return respond(short_listing);
  RunBeside(
      node_.runner(), Runner::Lane::kRead, lifetime_,
      [view, directory, recursive, now_ms] {
        return ListDirectory(*view, directory, {recursive, now_ms});
      },
      respond);
}

void KeysHandler::RespondToGet(const Exchange& exchange, int64_t index,
                               const std::string& node_json) {
  exchange.audit(absl::OkStatus());
  exchange.reply->Respond(KeysResponse(
      node_, 200, index, absl::StrCat("{\"action\":\"get\",\"node\":", node_json, "}\n")));
}

std::string KeysHandler::StatsJson() const {
  JsonObject json;
  for (const char* request :
       {"gets", "sets", "delete", "update", "create", "compareAndSwap", "compareAndDelete"}) {
    for (const char* outcome : {"Success", "Fail"}) {
      const std::string name = absl::StrCat(request, outcome);
      json.Uint(name, counts_.contains(name) ? counts_.at(name) : 0);
    }
  }
  return json.Uint("watchers", watchers_.size()).Done();
}

}  // namespace keelson::server::v2
