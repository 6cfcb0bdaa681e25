// Serves the requests of one session in the order in which they arrived.
//
// At most one log entry of a connection is on its way, so the node can neither reorder its writes
// nor lose one in the middle. That entry takes all writes that wait, also those behind reads:
//
//   queue    W1 R W2 W3 R | sync W4          entry    W1 W2 W3
//
// When the entry is applied, R is served at the revision of W1, between the events of W1 and W2.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "server/budget/long_read.h"
#include "server/seams/beside.h"
#include "server/zookeeper/context.h"
#include "server/zookeeper/credentials.h"
#include "server/zookeeper/handshake.h"
#include "server/zookeeper/outbox.h"
#include "server/zookeeper/reads.h"
#include "server/zookeeper/request.h"
#include "server/zookeeper/watch_requests.h"

namespace keelson::server::zookeeper {

// Loop thread only.
class Pipeline {
 public:
  // The connection. None of these calls destroys the pipeline.
  class Owner {
   public:
    // The outbox has a new response.
    virtual void OnResponse() = 0;
    // Run is to be called again in a later turn.
    virtual void Yield() = 0;
    // The connection is to close after it has sent what is in the outbox.
    virtual void Finish() = 0;
    virtual void Close(std::string_view reason) = 0;

   protected:
    ~Owner() = default;
  };

  // All of these outlive the pipeline.
  struct Parts {
    Context& context;
    Owner& owner;
    ConnectionId connection;
    const std::string& peer;
    ClientInfo& client;
    Credentials& credentials;
    Outbox& outbox;
    AccountPtr account;  // May be null.
  };

  explicit Pipeline(const Parts& parts) : parts_(parts), node_(parts.context.node) {}
  ~Pipeline() { Stop(); }

  // Requests can be added before the handshake has ended.
  void Add(Request request);
  void Start(const Grant& grant) { grant_ = grant; }
  // Nothing is served any more.
  void Stop();

  // Serves requests until one has to wait. Returns whether it has asked the node for something.
  bool Run();

  bool is_idle() const { return queue_.empty() && long_reads_ == 0; }
  bool is_full() const;
  // The entry that is on its way ends the session.
  bool is_closing_session() const {
    return proposed_ > 0 && queue_.front().opcode == OpCode::kClose;
  }

 private:
  bool MayGoOn() const;
  bool TakeReadTurn();
  bool PassesSaslCheck();
  void RefuseIfImpossible(Request& write);
  void Propose();
  void OnApplied(const ApplyResult& applied);
  void ReadBesideLoop(const std::shared_ptr<SlicedRead>& read,
                      const std::shared_ptr<LongRead>& runner, Outbox::Slot slot);
  void ServeEntry(const v1::ZooKeeperResult& result);

  // These serve the request at the front of the queue.
  void ServeRead(int64_t revision);
  void ServeBeforeLongSlice(int64_t revision);
  void ServeBarrier();
  void ServeSync();
  void ServeLogin();
  void ServeSetWatches();
  void Respond(Error error, std::string_view body = {});
  void Respond(const Response& response, Error cause);
  Request TakeFront();
  void Note(const Request& request, Error cause, size_t response_bytes);
  void Fail(const absl::Status& status);

  const Parts parts_;
  Node& node_;
  std::optional<Grant> grant_;
  std::deque<Request> queue_;
  size_t queued_bytes_ = 0;
  size_t proposed_ = 0;  // so many requests at the front belong to the entry that is on its way
  MemoryHold queue_memory_{parts_.account, MemoryUse::kQueued};
  bool waits_for_turn_ = false;
  bool has_turn_ = false;
  bool syncing_ = false;
  size_t long_reads_ = 0;
  std::optional<WatchRestorer> restorer_;  // of the request at the front
  Lifetime lifetime_;
};

}  // namespace keelson::server::zookeeper
