// A store whose answers the test gives, for parts of an agent that write to it.
#pragma once

#include <string>
#include <utility>

#include "client/keelson/client.h"
#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/client/fake_core.h"

namespace keelson::testing {

class PlayedStore {
 public:
  PlayedStore() { core_.scheduler->SetInLoop(true); }

  FakeScheduler& loop() { return *core_.scheduler; }

  // Answers the oldest request of this method that has no answer yet, and returns it.
  template <typename Request>
  Request Answer(const std::string& method, const google::protobuf::MessageLite& answer) {
    core_.scheduler->RunReady();
    for (auto& attempt : core_.transport->attempts) {
      if (attempt.start.method != method || attempt.done == nullptr) continue;
      Request request;
      EXPECT_TRUE(request.ParseFromString(attempt.request));
      const auto done = std::exchange(attempt.done, nullptr);
      done({.reach = client::internal::Reach::kAnswered, .body = answer.SerializeAsString()});
      core_.scheduler->RunReady();
      return request;
    }
    ADD_FAILURE() << "nobody asked for " << method;
    return {};
  }

  // The same of a transaction: `held` tells whether its comparisons did, at `revision`.
  etcdserverpb::TxnRequest AnswerTxn(bool held, int64_t revision) {
    etcdserverpb::TxnResponse answer;
    answer.mutable_header()->set_revision(revision);
    answer.set_succeeded(held);
    return Answer<etcdserverpb::TxnRequest>("/etcdserverpb.KV/Txn", answer);
  }

  // Ends the newest request with an error.
  void Refuse(const absl::Status& error) {
    core_.scheduler->RunReady();
    const auto done = std::exchange(core_.transport->attempts.back().done, nullptr);
    done({.status = error, .reach = client::internal::Reach::kAnswered});
  }

  // How many requests of this method wait for an answer.
  size_t Waiting(const std::string& method) {
    core_.scheduler->RunReady();
    size_t count = 0;
    for (const auto& attempt : core_.transport->attempts) {
      if (attempt.start.method == method && attempt.done != nullptr) ++count;
    }
    return count;
  }

 private:
  FakeCore core_;

 public:
  const client::Client client{core_.core};
};

}  // namespace keelson::testing
