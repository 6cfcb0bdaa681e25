#include "cluster/agent/monitors/agent_metrics.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string Ask(const std::string& head) {
  return agent::AnswerHttp(head, [] {
    return agent::AgentMetrics{.containers = {{model::Phase::kRunning, 3}},
                               .engine = true,
                               .store_age = absl::Milliseconds(1500),
                               .calls = 7};
  });
}

TEST(AgentMetricsTest, PrometheusReadsThem) {
  const std::string page = Ask("GET /metrics HTTP/1.1\r\nHost: h1\r\n\r\n");
  EXPECT_THAT(page, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_containers{phase=\"running\"} 3\n"));
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_engine_up 1\n"));
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_store_last_answer_seconds 1.5\n"));
  EXPECT_THAT(page, EndsWith("# TYPE keelson_agent_calls_total counter\n"
                             "keelson_agent_calls_total 7\n"));
}

TEST(AgentMetricsTest, AProblemHasItsAgeAndAnAbsentOneIsZero) {
  const std::string page = agent::ToText(
      {.problems = {{.kind = model::HostProblem::Kind::kDisk, .since = 1000}}, .now = 4000});
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_problem{kind=\"disk full\"} 1\n"));
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_problem_age_seconds{kind=\"disk full\"} 3\n"));
  EXPECT_THAT(page, HasSubstr("\nkeelson_agent_problem{kind=\"engine down\"} 0\n"));
}

TEST(AgentMetricsTest, OtherRequestsAreRefused) {
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(Ask("POST /metrics HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 405 "));
  EXPECT_THAT(Ask(""), StartsWith("HTTP/1.1 400 "));
}

}  // namespace
}  // namespace keelson
