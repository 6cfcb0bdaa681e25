#include "cluster/agent/store/host_report.h"

#include "cluster/agent/tasks/hooks.h"
#include "gtest/gtest.h"
#include "tests/cluster/played_store.h"

namespace keelson {
namespace {

class HostReportTest : public ::testing::Test {
 protected:
  // Acknowledges the pending write, and returns the description in it.
  model::HostInfo Published() {
    const auto txn = store_.AnswerTxn(true, ++revision_);
    return model::ReadHostInfo(txn.success(0).request_put().value()).value();
  }
  size_t PendingWrites() { return store_.Waiting("/etcdserverpb.KV/Txn"); }
  void SetEngine(const absl::Status& result) {
    ++now_;
    report_.SetCondition(&model::HostConditions::engine, result);
  }

  testing::PlayedStore store_;
  int64_t now_ = 0;
  int64_t revision_ = 0;
  agent::Publisher publisher_{store_.client};
  const agent::LocalState local_ = {};
  agent::HostReport report_{
      publisher_,
      local_,
      {.host = "h1", .now = [this] { return now_; }, .mtu = [] { return 1500; }}};
};

TEST_F(HostReportTest, AConditionAloneDoesNotReplaceTheStoredDescription) {
  SetEngine(absl::UnavailableError("down"));
  EXPECT_EQ(PendingWrites(), 0);
  report_.UpdateInfo([](model::HostInfo& info) { info.subnet = 3; });
  EXPECT_EQ(Published().conditions.engine, (model::Condition{false, "down", 1}));
}

TEST_F(HostReportTest, AConditionIsWrittenWhenItChangesAndKeepsTheTimeOfItsOutcome) {
  report_.UpdateInfo([](model::HostInfo&) {});
  SetEngine(absl::OkStatus());
  EXPECT_EQ(Published().conditions.engine, (model::Condition{true, "", 1}));
  SetEngine(absl::OkStatus());
  EXPECT_EQ(PendingWrites(), 0);
  SetEngine(absl::UnavailableError("down"));
  EXPECT_EQ(Published().conditions.engine, (model::Condition{false, "down", 3}));
  SetEngine(absl::DeadlineExceededError("hangs"));
  EXPECT_EQ(Published().conditions.engine, (model::Condition{false, "hangs", 3}));
}

TEST_F(HostReportTest, ManyPortsOfAnotherHostsAddressDoNotHideABlockedPort) {
  std::vector<model::FailedPort> ports;
  for (int64_t port = 1000; port < 1100; ++port) ports.push_back({port, "tcp", "192.0.2.1", "no"});
  ports.push_back({8080, "tcp", "", "held by nginx"});
  report_.SetFailedPorts(ports);
  EXPECT_EQ(report_.info().conditions.ports->message, "8080/tcp: held by nginx");
}

TEST_F(HostReportTest, OnlyAViewThatReadsTheApplicationHasTheOutputOfAHook) {
  const model::TaskId task{"h1", model::AllocationId("a")};
  for (const char* hook : {"post_start \"login secret\"", "pre_start[0]"}) {
    const std::string text(agent::HookFailure(hook, 1, "secret").message());
    report_.SetStatus(task.allocation, model::TaskStatus{.slot = model::SlotId::Parse("shop/web/1"),
                                                         .message = text,
                                                         .warning = text});
    const auto output = store_.AnswerTxn(true, ++revision_).success(0).request_put();
    const auto status = store_.AnswerTxn(true, ++revision_).success(0).request_put();
    EXPECT_EQ(output.key(), "/keelson/apps/shop/outputs/h1/a");
    EXPECT_EQ(status.value().find("secret"), std::string::npos);
    for (const auto& order : {std::vector{output, status}, std::vector{status, output}}) {
      model::ClusterView view;
      for (const auto& put : order) ASSERT_TRUE(view.Apply(put.key(), &put.value(), 1).ok());
      EXPECT_EQ(view.tasks().at(task).status, report_.statuses().at(task.allocation));
    }
  }
}

TEST_F(HostReportTest, OnlyAViewThatReadsTheApplicationHasTheResultsOfStopHooks) {
  const model::TaskId task{"h1", model::AllocationId("a")};
  report_.SetStatus(
      task.allocation,
      model::TaskStatus{.slot = model::SlotId::Parse("shop/web/1"),
                        .pre_stop_output = "secret",
                        .pre_stop_failure = "pre_stop \"dump secret\": web hook exited"});
  const auto output = store_.AnswerTxn(true, ++revision_).success(0).request_put();
  const auto status = store_.AnswerTxn(true, ++revision_).success(0).request_put();
  EXPECT_EQ(status.value().find("secret"), std::string::npos);
  for (const auto& order : {std::vector{output, status}, std::vector{status, output}}) {
    model::ClusterView view;
    for (const auto& put : order) ASSERT_TRUE(view.Apply(put.key(), &put.value(), 1).ok());
    EXPECT_EQ(view.tasks().at(task).status, report_.statuses().at(task.allocation));
  }
}

}  // namespace
}  // namespace keelson
