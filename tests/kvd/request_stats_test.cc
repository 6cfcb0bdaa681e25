// What is told of unary calls that take longer than somebody wants.
#include "server/kvd/request_stats.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/etcd/rpc.pb.h"
#include "tests/fakes/fakes.h"

namespace keelson::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class RequestStatsTest : public ::testing::Test {
 protected:
  // Lets a method answer `response` after `took`, and looks at it.
  template <typename Request, typename Response>
  void Run(std::string_view path, const Request& request, const Response& response, Duration took) {
    Methods methods([](const CallContext&, Right) { return absl::OkStatus(); });
    methods.AddUnary<Request>(
        path, [&](const std::shared_ptr<Call>& call, const Request&, std::string_view) {
          now_ = now_ + took;
          Answer(*call, response);
        });
    stats_.Extend(methods);
    std::string answered;
    const auto call = std::make_shared<FakeCall>(
        std::string(path), [&answered](const std::string& bytes) { answered = bytes; },
        [](const absl::Status& status) { EXPECT_TRUE(status.ok()) << status; });
    methods.Find(path)->start(call, request.SerializeAsString());
    EXPECT_EQ(answered, response.SerializeAsString());
  }

  Instant now_;
  std::vector<std::string> lines_;
  Logger logger_{LogLevel::kInfo, [this](std::string_view line) { lines_.emplace_back(line); },
                 [] { return std::string("now"); }};
  RequestStats stats_{logger_, std::chrono::milliseconds(300), [this] { return now_; }};
};

TEST_F(RequestStatsTest, ASlowPutIsToldWithoutItsValue) {
  etcdserverpb::PutRequest put;
  put.set_key("k");
  put.set_value("secret");
  Run("/etcdserverpb.KV/Put", put, etcdserverpb::PutResponse(), std::chrono::milliseconds(300));
  EXPECT_THAT(lines_, IsEmpty());
  Run("/etcdserverpb.KV/Put", put, etcdserverpb::PutResponse(), std::chrono::milliseconds(1500));
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_THAT(lines_[0],
              AllOf(HasSubstr("\"msg\":\"request stats\""), HasSubstr("\"time spent\":\"1.5s\""),
                    HasSubstr("\"response type\":\"/etcdserverpb.KV/Put\""),
                    HasSubstr("\"request count\":1,\"request size\":11,\"response count\":0"),
                    HasSubstr("value_size:6"), Not(HasSubstr("secret"))));
}

TEST_F(RequestStatsTest, ATransactionCountsTheBranchThatRan) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_value("secret");
  txn.add_success()->mutable_request_put()->set_value("secret");
  txn.add_failure()->mutable_request_range()->set_key("a");
  txn.add_failure()->mutable_request_range()->set_key("b");
  Run("/etcdserverpb.KV/Txn", txn, etcdserverpb::TxnResponse(), std::chrono::seconds(1));
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_THAT(lines_[0], AllOf(HasSubstr("\"request count\":2"), Not(HasSubstr("secret"))));
}

TEST_F(RequestStatsTest, WhatTouchesNoKeysIsNotCounted) {
  Run("/etcdserverpb.Maintenance/Status", etcdserverpb::StatusRequest(),
      etcdserverpb::StatusResponse(), std::chrono::seconds(1));
  ASSERT_EQ(lines_.size(), 1u);
  EXPECT_THAT(lines_[0], HasSubstr("\"request count\":-1,\"request size\":-1"));
}

}  // namespace
}  // namespace keelson::server
