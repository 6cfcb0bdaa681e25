// One request of a session, and the way in which it is served.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/seams/seams.h"
#include "server/znodes/protocol.h"

namespace keelson::server::zookeeper {

struct Request {
  enum class Kind : uint8_t {
    kWrite,    // goes through the log
    kRead,     // can be served at any revision, so later writes need not wait for it
    kRefused,  // like a read, but its response is `refusal`
    kBarrier,  // needs the newest revision or changes the connection, so later writes wait
  };

  int32_t xid = 0;
  OpCode opcode = OpCode::kPing;
  std::string body = {};
  Instant received = {};
  Kind kind = Kind::kBarrier;
  Error refusal = Error::kOk;
  size_t operations = 1;  // of a write
  bool grows = false;     // the write may add data

  void Refuse(Error error) {
    kind = Kind::kRefused;
    refusal = error;
  }
};

// Returns nothing if the frame has no complete header.
std::optional<Request> ParseRequest(std::string_view frame, Instant now);

// ZooKeeper's name of a request; empty for an opcode that clients cannot send.
std::string_view NameOf(OpCode opcode);
// Its name in the output of `cons`.
std::string_view ShortNameOf(OpCode opcode);

}  // namespace keelson::server::zookeeper
