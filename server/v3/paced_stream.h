// Answers a call with what is made beside the loop, no faster than the client takes it: a stream of
// messages, or a long one in parts. Clients take turns on the lane (LongRead).
//
//   Open --Begin--> Next on the read lane --> its pieces are sent --last one--> OK
//                     ^                        |
//                     |  the client has taken  v
//                     +------- what waited --- above the high-water mark
//
// A client that goes away, or is too slow (SlowClient), ends its call; the source is let go on the
// lane.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/budget/long_read.h"
#include "server/call/call.h"
#include "server/seams/beside.h"
#include "server/seams/seams.h"
#include "server/v3/slow_client.h"

namespace keelson::server {

// Makes the messages of one call. May be used from any thread, by one at a time.
class MessageSource {
 public:
  struct Piece {
    SharedBody body = {};
    size_t rest = 0;  // bytes of the same message that are still to come
  };
  struct Batch {
    std::vector<Piece> pieces;  // may be empty: there was much to do before the next one
    bool last = false;          // no further ones

    void Add(std::string message) { pieces.push_back({{std::move(message), nullptr}}); }
  };

  virtual ~MessageSource() = default;
  // Works for one slice. Errors are the wire's, and end the stream.
  virtual absl::StatusOr<Batch> Next() = 0;
  // The memory that it holds between two slices.
  virtual size_t held_bytes() const { return 0; }
};

// Loop thread only, but for the source's work. Lives until its call is over.
class PacedStream : public std::enable_shared_from_this<PacedStream> {
 public:
  // Takes the call, which waits. REQUIRES: its events are not set; `loop` and `runner` outlive it.
  static std::shared_ptr<PacedStream> Open(Loop& loop, Runner& runner, std::shared_ptr<Call> call);

  struct Hooks {
    // Hears how long it took until there was something to send.
    std::function<void(Duration took)> on_ready = {};
    SlowClient::Compacted compacted = {};
  };
  // Starts sending, once. Where the call is over already the source is let go.
  void Begin(std::unique_ptr<MessageSource> source, Hooks hooks);
  // Ends the call with an error, instead of Begin.
  void Fail(const absl::Status& error);

 private:
  PacedStream(Loop& loop, Runner& runner, std::shared_ptr<Call> call)
      : runner_(runner), slow_client_(loop), call_(std::move(call)) {}

  void Listen();
  void Make();
  void SendAll(absl::StatusOr<MessageSource::Batch> batch);
  void Send(MessageSource::Piece piece);
  void ReportMemory();
  void OnWritable();
  void End(const absl::Status& status);
  void LetGo();

  Runner& runner_;
  SlowClient slow_client_;
  std::shared_ptr<Call> call_;  // null once it is over
  LongRead read_{runner_, call_->context().account};
  size_t sent_bytes_ = 0;
  std::shared_ptr<MessageSource> source_;
  std::function<void(Duration took)> on_ready_;  // null once there was something
  bool making_ = false;
  bool in_message_ = false;  // a part of one is out
  Lifetime lifetime_;
};

}  // namespace keelson::server
