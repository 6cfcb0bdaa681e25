#include "cluster/ingress/access_log.h"

#include <chrono>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "tests/edge/view.h"
#include "tests/harness/temp_dir.h"

namespace keelson::edge {
namespace {

class AccessLogTest : public ::testing::Test {
 protected:
  static constexpr ingress::AccessLogLimits kLimits{.file_bytes = 1000, .total_bytes = 10'000};

  void Request(const std::string& app, const std::string& text, int64_t second = 1,
               const std::string& service = "web") {
    const std::string owner = ingress::LogOwnerOf({model::AppId(app), service});
    EXPECT_EQ(log_.Append(absl::StrCat(owner, " ", second, "000000 ", text, "\n")),
              absl::OkStatus());
  }

  std::vector<std::string> Lines(
      const std::string& app, const engine::LogQuery& query = {},
      const std::vector<std::string>& services = {},
      const std::function<bool()>& is_cancelled = [] { return true; }) {
    std::vector<std::string> lines;
    std::string last;
    const auto take = [&](const engine::LogLine& line) {
      EXPECT_GT(line.time, last);
      last = line.time;
      lines.emplace_back(line.text);
      return true;
    };
    EXPECT_EQ(log_.Read(model::AppId(app), services, query, take, is_cancelled), absl::OkStatus());
    return lines;
  }

  std::filesystem::directory_iterator Files() const {
    return std::filesystem::directory_iterator(directory_.path());
  }

  keelson::testing::TempDir directory_;
  ingress::AccessLog log_{directory_.path(), kLimits};
};

TEST_F(AccessLogTest, AnApplicationGetsOnlyItsOwnRequests) {
  Request("shop", "a");
  Request("blog", "b");
  Request("shop", "c", 1, "api");
  EXPECT_EQ(log_.Append("- 1000000 no route\n../x 1 y\n"), absl::OkStatus());
  EXPECT_THAT(Lines("shop"), ElementsAre("a", "c"));
  EXPECT_THAT(Lines("shop", {}, {"api"}), ElementsAre("c"));
  EXPECT_THAT(Lines("other"), IsEmpty());
  EXPECT_EQ(std::distance(Files(), {}), 2);
}

TEST_F(AccessLogTest, TailAndSinceReachAcrossBothFiles) {
  for (int i = 1; i <= 25; ++i) Request("shop", absl::StrCat(i), i);
  EXPECT_EQ(std::distance(Files(), {}), 2);
  EXPECT_THAT(Lines("shop", {.tail = 4}), ElementsAre("22", "23", "24", "25"));
  EXPECT_THAT(Lines("shop", {.since = 23}), ElementsAre("23", "24", "25"));
}

TEST_F(AccessLogTest, AFollowerGetsEachLineOnceWhileTheFilesRotate) {
  std::vector<std::string> sent;
  int polls = 0;
  const auto send = [&] {
    if (sent.size() < 4)
      Request("shop", sent.emplace_back(400, static_cast<char>('a' + sent.size())));
    return ++polls > 6;
  };
  const std::vector<std::string> lines = Lines("shop", {.follow = true}, {}, send);
  EXPECT_EQ(lines, sent);
}

TEST_F(AccessLogTest, AVisitorCannotSendCommandsToATerminal) {
  Request("shop", "\x1b[2J\r\xff");
  EXPECT_THAT(Lines("shop"), ElementsAre("\\x1b[2J\\x0d\\xff"));
}

TEST_F(AccessLogTest, BusyApplicationsStayWithinTheLimitAndSpareAQuietOne) {
  Request("quiet", "a");
  for (int i = 0; i < 500; ++i) {
    Request(absl::StrCat("busy", i % 20), std::string(100, 'x'));
    uintmax_t total = 0;
    for (const auto& file : Files()) total += file.file_size();
    ASSERT_LE(total, static_cast<uintmax_t>(kLimits.total_bytes));
  }
  EXPECT_THAT(Lines("quiet"), ElementsAre("a"));
}

TEST_F(AccessLogTest, ALogEndsThreeDaysAfterItsLastLine) {
  Request("gone", "a");
  for (const auto& file : Files())
    last_write_time(file.path(), file.last_write_time() - std::chrono::hours(73));
  Request("shop", "b");
  log_.Sweep();
  EXPECT_THAT(Lines("gone"), IsEmpty());
  EXPECT_THAT(Lines("shop"), ElementsAre("b"));
}

}  // namespace
}  // namespace keelson::edge
