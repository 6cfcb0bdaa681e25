// The messages of one connection on their way to the client, in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "base/output_queue.h"
#include "server/znodes/protocol.h"
#include "server/zookeeper/dispatcher.h"

namespace keelson::server::zookeeper {

struct Response {
  int32_t xid = 0;
  int64_t zxid = 0;
  Error error = Error::kOk;
  std::string_view body = {};
};

class Outbox {
 public:
  enum class Slot : uint64_t {};

  // Messages are gathered in pieces of about `piece_bytes`.
  explicit Outbox(size_t piece_bytes) : piece_bytes_(piece_bytes) {}

  // Adds bytes as they are.
  void AddBytes(std::string_view bytes);
  void Add(const Response& response);
  void Add(const Event& event);

  // Keeps the place of a response that is made beside the loop. Later messages wait behind it.
  Slot Reserve();
  void Fill(Slot slot, const Response& response);

  bool has_output() const { return !pieces_.empty() && pieces_.front().has_value(); }
  bool empty() const { return pieces_.empty(); }
  size_t bytes() const { return bytes_; }
  void MoveTo(OutputQueue& out, size_t budget);

 private:
  std::string& Tail();
  void Append(const Response& response, std::string* piece);

  const size_t piece_bytes_;
  std::deque<std::optional<std::string>> pieces_;  // a reserved one has no value
  uint64_t moved_pieces_ = 0;
  size_t bytes_ = 0;
};

}  // namespace keelson::server::zookeeper
