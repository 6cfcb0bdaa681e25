// The first message of a connection opens a session or resumes one.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/seams/beside.h"
#include "server/zookeeper/context.h"

namespace keelson::server::zookeeper {

struct ConnectRequest {
  int64_t seen_zxid = 0;
  int32_t timeout_ms = 0;
  int64_t session = 0;  // 0: a new one
  std::string password = {};
  std::optional<bool> accepts_read_only = {};  // old clients do not send it
};
std::optional<ConnectRequest> ParseConnectRequest(std::string_view frame);

// The session of a connection.
struct Grant {
  int64_t session = 0;
  std::string password = std::string(16, '\0');
  std::chrono::milliseconds timeout{};
  // The session exists only in this member's memory, and has neither a lease nor a record.
  bool read_only = false;
  int64_t attachment = 0;
  std::optional<uint64_t> granted_after = {};  // as of a Renewal
};

// The whole frame. A default Grant tells the client that its session has expired.
std::string ConnectResponse(const ConnectRequest& request, const Grant& grant);

// `done` is called once, at once or later, unless `owner` has ended. It gets nothing if the session
// has expired. After an error the connection must close without a response, because a client takes
// an expiry as final; the message is for the log, and may be empty.
using HandshakeDone = std::function<void(absl::StatusOr<std::optional<Grant>>)>;
void Handshake(Context& context, const ConnectRequest& request, const Lifetime& owner,
               HandshakeDone done);

}  // namespace keelson::server::zookeeper
