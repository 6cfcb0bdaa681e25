// Lets a client's write wait for its turn at the log, in all three protocols.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "server/api/caller_waits.h"
#include "server/apply/errors.h"
#include "server/budget/budget.h"
#include "server/node/node.h"

namespace keelson::server {

// Returns an error if a write that has waited so long must not be proposed any more.
inline absl::Status CheckWaitedWrite(Node& node, Instant since, const Call* call) {
  const Instant now = node.loop().Now();
  if (call != nullptr) KEELSON_TRY(CheckCallerWaits(call->context(), now));
  const Duration waited = now - since;
  // The node waits three more seconds for a leader, and clients expect the error within four.
  if (waited > std::chrono::milliseconds(500) && !node.HasLeader()) return errors::NoLeader();
  return waited > std::chrono::seconds(30) ? errors::TooManyRequests() : absl::OkStatus();
}

// Calls `propose(request, done)` now or later, or `done` with a refusal. `account` may be null.
// `operations` estimates the keys that the write touches. If `call` is given, a write that has
// waited is dropped once its caller has given up.
template <typename Propose>
void WriteInTurn(Node& node, const AccountPtr& account, std::string_view request, size_t operations,
                 Node::WriteDone done, Propose propose,
                 const std::shared_ptr<Call>& call = nullptr) {
  if (account == nullptr) return propose(request, std::move(done));
  WriteWindow& window = account->budget().writes();
  const uint64_t cost = window.CostOf(request.size(), operations);
  Node::WriteDone leave = [&window, account, cost, done = std::move(done)](ApplyResult result) {
    window.Leave(*account, cost);
    done(std::move(result));
  };
  if (window.TryEnter(*account, cost)) return propose(request, std::move(leave));
  window.Wait(account, cost,
              [&node, call, since = node.loop().Now(), hold = HoldRequest(account, request.size()),
               bytes = std::string(request), leave = std::move(leave),
               propose = std::move(propose)]() mutable {
                ApplyResult refusal;
                refusal.status = CheckWaitedWrite(node, since, call.get());
                refusal.status.ok() ? propose(bytes, std::move(leave)) : leave(std::move(refusal));
              });
}

}  // namespace keelson::server
