// Handlers that break a rule of their call.
#include "base/call_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/rpc/h2_pair.h"

namespace keelson::server {
namespace {

class CallCheckTest : public ::testing::Test {
 protected:
  std::vector<std::string> rules_;
  int ends_ = 0;
  const uint64_t failures_before_ = CallCheckReporter::failures();
  CallCheckReporter reporter_{[this](const auto& check) { rules_.emplace_back(check.rule); }};
};

TEST_F(CallCheckTest, AFailedCheckResetsOneGrpcCallAndTheNextOneWorks) {
  H2Pair pair;
  AddEcho(pair.server.methods);
  pair.server.methods.Add("/test.S/Wrong", Method::Kind::kUnary,
                          [this](const std::shared_ptr<Call>& call, std::string_view) {
                            Call::Events events;
                            events.on_end = [this] { ++ends_; };
                            call->SetEvents(std::move(events));
                            call->SendPart({"a", nullptr}, 5);
                            call->SendPart({"b", nullptr}, 0);
                            call->Finish(absl::OkStatus());
                          });
  const StreamAnswer& wrong = pair.Unary("/test.S/Wrong", "");
  EXPECT_TRUE(wrong.closed);
  EXPECT_FALSE(wrong.ended);
  EXPECT_EQ(ends_, 1);
  EXPECT_THAT(rules_, ::testing::ElementsAre("the parts make up the message"));
  EXPECT_EQ(CallCheckReporter::failures(), failures_before_ + 1);
  EXPECT_EQ(pair.Unary("/test.S/Echo", "x").GrpcStatus(), "0");
}

TEST_F(CallCheckTest, AFailedCheckClosesAnHttpConnection) {
  Harness server;
  server.endpoints.on_request = [this](const HttpRequest&,
                                       const std::shared_ptr<HttpReply>& reply) {
    reply->SetEvents({.on_end = [this] { ++ends_; }, .on_writable = nullptr});
    reply->Write("a part without a head");
  };
  server.Deliver("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_TRUE(server.hung_up());
  EXPECT_EQ(server.TakeOutput(), "");
  EXPECT_EQ(ends_, 1);
  EXPECT_EQ(rules_.size(), 1u);
}

TEST(CallCheckDeathTest, AFailedCheckAbortsAProgramWithoutAReporter) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH((void)KEELSON_CALL_CHECK(false, "a rule"), "check failed: false: a rule");
}

}  // namespace
}  // namespace keelson::server
