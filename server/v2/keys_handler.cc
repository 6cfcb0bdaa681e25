#include "server/v2/keys_handler.h"

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/try.h"
#include "server/api/write_turn.h"
#include "server/apply/errors.h"
#include "server/budget/long_read.h"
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

struct KeysHandler::LongListing {
  ExchangePtr exchange;
  std::string path;
  int64_t index;
  std::shared_ptr<Listing> listing;
  std::unique_ptr<LongRead> read;
};

void KeysHandler::Refuse(const Exchange& exchange, const v1::V2Error& error, int64_t index) {
  exchange.audit(StatusOfError(error));
  const bool is_denial = error.code() == static_cast<int32_t>(ErrorCode::kUnauthorized);
  exchange.reply->Respond(ErrorResponse(node_, error, is_denial ? 0 : index));
}

void KeysHandler::Handle(KeysRequest request, const ExchangePtr& exchange) {
  if (Traffic* const traffic = MeasuredTraffic(exchange->account)) {
    traffic->AddRequest(exchange->account, exchange->caller.user, request.write.path(),
                        request.write.ByteSizeLong());
  }
  if (request.is_write) return Write(std::move(request), exchange);
  if (request.wait) return Wait(request, exchange);
  const auto read = [this, request, exchange](absl::Status status) {
    if (status.ok() && request.quorum && !node_.facts().follow().is_primary())
      status = errors::NotPrimary();
    status.ok() ? GetInTurn(request, exchange) : Refuse(*exchange, ErrorOfStatus(status));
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
  WriteInTurn(node_, exchange->account, write.SerializeAsString(), /*operations=*/3,
              lifetime_.IfAlive(respond),
              [&node = node_, exchange](std::string_view bytes, Node::WriteDone done) {
                node.WriteFor(exchange->caller, nullptr, WriteKind::kV2Write, bytes,
                              std::move(done));
              });
}

void KeysHandler::Wait(const KeysRequest& request, const ExchangePtr& exchange) {
  if (!MayUse(Judge(node_.access(), exchange->caller), Use::kRead, request.write.path(), nullptr)) {
    return Refuse(*exchange, Unauthorized());
  }
  exchange->audit(absl::OkStatus());
  if (exchange->presence->is_gone) return;
  const uint64_t id = watchers_.Add(request, exchange->caller, exchange->account, exchange->reply);
  exchange->presence->on_gone = lifetime_.IfAlive([this, id] { watchers_.Remove(id); });
}

void KeysHandler::GetInTurn(const KeysRequest& request, const ExchangePtr& exchange) {
  const auto attempt = [this, exchange](const KeysRequest& get, size_t max_bytes) {
    const ReadTimer timer(exchange->account);
    const auto done = Get(get, exchange, max_bytes);
    if (!done.ok()) Refuse(*exchange, ErrorOfStatus(done.status()));
    return done.value_or(true);
  };
  const AccountPtr& account = exchange->account;
  if (MayReadNow(account) && attempt(request, MaxResponseBytes(account))) return;
  account->budget().ReadLater(account, request.write.ByteSizeLong(),
                              std::bind_front(attempt, request));
}

absl::StatusOr<bool> KeysHandler::Get(const KeysRequest& request, const ExchangePtr& exchange,
                                      size_t max_bytes) {
  if (node_.OutOfService()) return errors::Corrupt();
  const storage::ReadViewPtr view = node_.View();
  const auto get = [&view](std::string_view key) { return view->Get(key); };
  const auto first_below = [&view](std::string_view prefix) { return FirstBelow(*view, prefix); };
  const std::string& path = request.write.path();
  KEELSON_TRY_VALUE(node, FindNode({get, first_below}, path));
  const bool may =
      MayUse(Judge(node_.access(), exchange->caller), Use::kRead, path, node ? &*node : nullptr);
  if (!may || !node) ++counts_["getsFail"];
  if (!may) {
    Refuse(*exchange, Unauthorized());
  } else if (!node) {
    KEELSON_TRY_VALUE(error, ExplainMissing({get, first_below}, path));
    Refuse(*exchange, error, view->revision());
  } else if (node->dir()) {
    return List(*node, request.write.recursive(), exchange, max_bytes);
  } else if (node->value().size() > max_bytes) {
    return false;
  } else {
    std::string json = "{\"action\":\"get\",\"node\":";
    AppendNodeHead(*node, node_.ClusterTimeMs(), &json);
    AppendNodeTail(*node, &json);
    RespondToGet(*exchange, path, view->revision(), std::move(json) + "}\n");
  }
  return true;
}

absl::StatusOr<bool> KeysHandler::List(const v1::V2Node& directory, bool recursive,
                                       const ExchangePtr& exchange, size_t max_bytes) {
  const storage::ReadViewPtr view = node_.View();
  const auto listing =
      std::make_shared<Listing>(view, directory, ListingOptions{recursive, node_.ClusterTimeMs()});
  KEELSON_TRY_VALUE(is_complete, listing->Step());
  if ((is_complete ? listing->held_bytes() : Budget::kAnySize) > max_bytes) return false;
  if (is_complete) {
    RespondToGet(*exchange, directory.key(), view->revision(), listing->TakeBody());
  } else {
    ContinueListing(std::make_shared<LongListing>(
        LongListing{exchange, directory.key(), view->revision(), listing,
                    std::make_unique<LongRead>(node_.runner(), exchange->account)}));
  }
  return true;
}

void KeysHandler::ContinueListing(const std::shared_ptr<LongListing>& state) {
  RunBeside(
      *state->read, Runner::Lane::kRead, lifetime_,
      [listing = state->listing] { return listing->Step(); },
      [this, state](absl::StatusOr<bool> is_complete) {
        const Exchange& exchange = *state->exchange;
        if (exchange.account != nullptr && exchange.account->closed())
          is_complete = absl::CancelledError("the connection has closed");
        if (!is_complete.ok()) {
          Refuse(exchange, ErrorOfStatus(is_complete.status()));
          return DestroyBeside(node_.runner(), Runner::Lane::kRead, std::move(state->listing));
        }
        if (*is_complete)
          return RespondToGet(exchange, state->path, state->index, state->listing->TakeBody());
        state->read->SetBuilt(state->listing->held_bytes());
        ContinueListing(state);
      });
}

void KeysHandler::RespondToGet(const Exchange& exchange, std::string_view path, int64_t index,
                               std::string body) {
  ++counts_["getsSuccess"];
  if (Traffic* const traffic = MeasuredTraffic(exchange.account))
    traffic->AddResponse(path, body.size());
  exchange.audit(absl::OkStatus());
  exchange.reply->Respond(KeysResponse(node_, 200, index, std::move(body)));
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
