// Writes a decision of the scheduler to the store, as long as this agent is the scheduler leader.
//
//   Write --> transactions in flight, up to a limit --the last one ends--> Outcome
//                | all are sent: `more` is asked for further actions
//                | one fails, or the decision is too old: the rest is dropped
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"
#include "cluster/agent/store/view_cache.h"
#include "cluster/schedule/action.h"

namespace keelson::agent {

// Loop thread only.
class FencedWriter {
 public:
  enum class Outcome {
    kWritten,  // every action that was sent; dropped actions have to be decided again
    kFenced,   // another agent holds the election key
    kUnknown,  // the watch will show which actions were applied
  };
  // Returns further actions, or none to end the write.
  using More = std::function<std::vector<schedule::Action>()>;

  // Both outlive it. Written actions are applied to `cache` at once.
  FencedWriter(const client::Client& client, ViewCache& cache)
      : client_(client), loop_(client), cache_(cache) {}

  // Each transaction succeeds only while the election key has the create revision `fence`. `more`
  // may be null. The future never fails.
  // REQUIRES: `actions` is not empty, and no other write is in progress.
  client::Future<Outcome> Write(std::vector<schedule::Action> actions, int64_t fence, More more);

 private:
  void SendQueued();
  Background AskForMore();
  Background Commit(std::vector<schedule::Action> actions, client::Txn txn);

  const client::Client& client_;
  const client::EventLoop loop_;
  ViewCache& cache_;
  std::deque<schedule::Action> queued_;
  More more_;  // null once it has returned nothing
  bool asking_ = false;
  size_t in_flight_ = 0;  // transactions
  int64_t fence_ = 0;
  client::EventLoop::Instant deadline_;  // nothing is sent afterwards
  Outcome outcome_ = Outcome::kWritten;
  std::optional<client::Promise<Outcome>> done_;  // set while a write is in progress
  Scope scope_;
};

}  // namespace keelson::agent
