// Lets the handlers on the main loop serve the calls and HTTP requests of a client thread. Each
// request gets a stand-in, which the handler uses as it would use the request itself.
#pragma once

#include <memory>
#include <utility>

#include "absl/container/node_hash_map.h"
#include "server/budget/account.h"
#include "server/call/call.h"
#include "server/call/http.h"
#include "server/loop/mailbox.h"
#include "server/rpc/options.h"

namespace keelson::server {

// The two directions between a client thread and the main loop.
struct Relay {
  // A request counts against the limit of `to_main` with this many bytes beside its own.
  static constexpr size_t kRequestOverhead = 1024;

  const std::shared_ptr<Mailbox> to_main;
  const std::shared_ptr<Mailbox> to_thread;
  const FrontEndOptions& options;
  bool closing = false;  // No further request reaches a handler. Main loop only.
};

// Counts a large part of a response while it is between the threads.
inline std::shared_ptr<MemoryHold> HoldRelayed(const AccountPtr& account, size_t bytes) {
  constexpr size_t kLarge = 16 << 10;
  return bytes < kLarge ? nullptr
                        : std::make_shared<MemoryHold>(account, MemoryUse::kUnread, bytes);
}

// The flow control of one response across the threads.
class RelayedBytes {
 public:
  // The main loop calls these three. Confirm returns whether `on_writable` is due.
  size_t pending() const { return pending_; }
  void Add(size_t bytes) { was_full_ |= (pending_ += bytes) >= Call::kHighWater; }
  bool Confirm(size_t bytes) {
    return (pending_ -= bytes) < Call::kLowWater && std::exchange(was_full_, false);
  }

  // The client thread calls this after it has queued `bytes`, and when the stream has room again.
  // Returns the bytes to confirm now. A small rest stays unconfirmed, which saves most messages.
  size_t Queued(size_t bytes, size_t pending_in_stream) {
    unconfirmed_ += bytes;
    const bool is_due = unconfirmed_ >= Call::kLowWater / 2 && pending_in_stream < Call::kHighWater;
    return is_due ? std::exchange(unconfirmed_, 0) : 0;
  }

 private:
  size_t pending_ = 0;
  bool was_full_ = false;
  size_t unconfirmed_ = 0;
};

// Client thread only. REQUIRES: `methods` does not change while clients are served.
class RelayedMethods final : public MethodTable {
 public:
  RelayedMethods(Relay& relay, const MethodTable& methods) : relay_(relay), methods_(methods) {}

  const Method* Find(std::string_view path) const override;
  bool HasService(std::string_view path) const override { return methods_.HasService(path); }

 private:
  Relay& relay_;
  const MethodTable& methods_;
  mutable absl::node_hash_map<const Method*, Method> stand_ins_;
};

// Client thread only.
class RelayedEndpoints final : public HttpEndpoints {
 public:
  RelayedEndpoints(Relay& relay, HttpEndpoints& endpoints) : relay_(relay), endpoints_(endpoints) {}

  void Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) override;

 private:
  Relay& relay_;
  HttpEndpoints& endpoints_;
};

}  // namespace keelson::server
