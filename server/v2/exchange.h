// One request of the v2 API on its way from its caller's recognition to its response.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/access/caller.h"
#include "server/call/http.h"

namespace keelson::server::v2 {

// Whether the client is still connected. The reply's events hold it, so it must not hold the reply.
struct Presence {
  bool is_gone = false;
  std::function<void()> on_gone = {};  // may be null

  void End() {
    is_gone = true;
    if (on_gone) on_gone();
  }
};

struct Exchange {
  std::shared_ptr<HttpReply> reply;
  std::shared_ptr<Account> account = nullptr;
  Caller caller = {};
  // Reports the outcome to the audit log. Call it once, before the response.
  std::function<void(const absl::Status&)> audit = {};
  std::shared_ptr<Presence> presence = std::make_shared<Presence>();  // only followed for watchers
};
using ExchangePtr = std::shared_ptr<Exchange>;

}  // namespace keelson::server::v2
