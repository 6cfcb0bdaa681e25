// The programs that the network process runs.
#include "cluster/net/commands.h"

#include <gtest/gtest.h>

namespace keelson::net {
namespace {

TEST(SystemCommandsTest, AProgramThatExceedsItsTimeoutIsEndedAndTheErrorNamesThatTimeout) {
  const auto result = SystemCommands(absl::Milliseconds(1)).Run({"tail", "-f", "/dev/null"}, "");
  EXPECT_EQ(result.status().message(), "tail -f /dev/null: ended after 1ms");
}

}  // namespace
}  // namespace keelson::net
