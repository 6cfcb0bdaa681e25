// The agent tells a slow network process from one that is frozen, stuck or gone.
#include "cluster/agent/network/net_call.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <future>
#include <optional>
#include <string>

#include "cluster/net/process/hand_over.h"
#include "tests/harness/temp_dir.h"

namespace keelson::agent {
namespace {

class NetCallTest : public ::testing::Test {
 protected:
  using Response = absl::StatusOr<std::optional<std::string>>;

  void SetUp() override {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path_.copy(address.sun_path, sizeof(address.sun_path) - 1);
    ASSERT_EQ(bind(listener_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    ASSERT_EQ(listen(listener_.get(), 8), 0);
  }

  OwnedFd Accept(const std::string& expected_line) const {
    OwnedFd connection(accept(listener_.get(), nullptr, nullptr));
    std::string line(expected_line.size(), ' ');
    recv(connection.get(), line.data(), line.size(), MSG_WAITALL);
    EXPECT_EQ(line, expected_line);
    return connection;
  }

  // The process takes the state, and responds only to the liveness check.
  Response AwaitBusyProcess(NetCall& call) {
    auto response = std::async(std::launch::async, [&call] { return call.Await(); });
    if (!state_.ok()) state_ = Accept("state\n");
    EXPECT_TRUE(Accept(std::string(net::kWho) + "\n").WriteAll("{}\n"));
    return response.get();
  }

  const testing::TempDir directory_;
  const std::string path_ = directory_.path() + "/net.sock";
  const OwnedFd listener_{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  OwnedFd state_;
};

// The test's own thread must respond within this time, also on a busy machine.
constexpr NetCall::Timeouts kTimeouts{.response = absl::Milliseconds(1),
                                      .liveness = absl::Minutes(1)};

TEST_F(NetCallTest, ASlowProcessHasNotFailedAndItsLateResponseCounts) {
  NetCall call(path_, "state\n", kTimeouts);
  for (int round = 0; round < 3; ++round) {
    const Response response = AwaitBusyProcess(call);
    ASSERT_TRUE(response.ok()) << response.status();
    EXPECT_EQ(*response, std::nullopt);
  }
  ASSERT_TRUE(state_.WriteAll("applied\n"));
  EXPECT_EQ(call.Await().value_or(std::nullopt), "applied");
}

TEST_F(NetCallTest, AProcessThatNeverAppliesTheStateHasFailed) {
  NetCall call(path_, "state\n", kTimeouts);
  for (int round = 1; round < NetCall::kMaxTimeouts; ++round) {
    ASSERT_TRUE(AwaitBusyProcess(call).ok());
  }
  EXPECT_THAT(call.Await().status().ToString(), ::testing::HasSubstr("has not applied a change"));
}

TEST_F(NetCallTest, AFrozenProcessHasFailedAtOnce) {
  NetCall call(path_, "state\n", {absl::Milliseconds(1), absl::Milliseconds(1)});
  EXPECT_THAT(call.Await().status().ToString(), ::testing::HasSubstr("timed out"));
}

TEST_F(NetCallTest, AProcessThatExitsDuringItsWorkHasFailed) {
  NetCall call(path_, "state\n", kTimeouts);
  ASSERT_TRUE(AwaitBusyProcess(call).ok());
  state_ = OwnedFd();
  EXPECT_TRUE(absl::IsUnavailable(call.Await().status()));
}

}  // namespace
}  // namespace keelson::agent
