// The end of every read: a short answer leaves at once, a long one goes on beside the loop.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "proto/etcd/rpc.pb.h"
#include "server/api/caller_waits.h"
#include "server/api/methods.h"
#include "server/apply/errors.h"
#include "server/budget/budget.h"
#include "server/call/call.h"
#include "server/node/node.h"
#include "server/v3/long_answer.h"

namespace keelson::server {

// What a read may take on the loop before it moves to the read lane.
inline constexpr storage::SliceBudget kReadOnLoop{
    .max_keys = 256, .max_bytes = 128 << 10, .max_micros = 500};

// Whether `revision` is compacted by the time of the call.
inline SlowClient::Compacted IsCompactedSince(Node& node, int64_t revision) {
  return [&node, revision] { return node.store().compact_revision() > revision; };
}

// Calls `attempt(call, request, max_bytes)` in the client's turn, as a Budget::ReadAttempt. It may
// move from `request`.
template <typename Request, typename Attempt>
void ReadInTurn(Node& node, const std::shared_ptr<Call>& call, Request& request,
                const Attempt& attempt) {
  const AccountPtr& account = call->context().account;
  if (MayReadNow(account) && attempt(call, request, MaxResponseBytes(account))) return;
  const size_t bytes = request.ByteSizeLong();
  account->budget().ReadLater(
      account, bytes, [&node, call, kept = std::move(request), attempt](size_t max_bytes) mutable {
        if (auto gone = CheckCallerWaits(call->context(), node.loop().Now()); !gone.ok()) {
          Answer(*call, gone);
        } else if (node.OutOfService()) {
          Answer(*call, errors::Corrupt());
        } else {
          return attempt(call, kept, max_bytes);
        }
        return true;
      });
}

// Answers `call` from `reader`, which reads the node's View() of now. Returns false instead if the
// answer may exceed `max_bytes`. REQUIRES: the call's events are not set.
inline bool AnswerRead(Node& node, const std::shared_ptr<Call>& call,
                       std::unique_ptr<AnswerSource> reader, size_t max_bytes = Budget::kAnySize) {
  const ReadTimer timer(call->context().account);
  etcdserverpb::ResponseHeader header;
  node.FillHeader(&header);
  const auto done = reader->Measure(kReadOnLoop);
  if (done.ok() && (*done ? reader->size() : Budget::kAnySize) > max_bytes) return false;
  if (!done.ok()) {
    Answer(*call, done.status());
  } else if (!*done) {
    auto tell_if_slow = [&node, method = std::string(call->context().method)](Duration took) {
      if (node.slow_log().IsSlow(took)) node.slow_log().Range(took, method, node.loop().Now());
    };
    PacedStream::Open(node.loop(), node.runner(), call)
        ->Begin(std::make_unique<LongAnswer>(std::move(reader), header),
                {.on_ready = std::move(tell_if_slow),
                 .compacted = IsCompactedSince(node, header.revision())});
  } else if (auto whole = WholeAnswer(*reader, header); whole.ok()) {
    call->Send(*std::move(whole));
    call->Finish(absl::OkStatus());
  } else {
    Answer(*call, whole.status());
  }
  return true;
}

}  // namespace keelson::server
