#include "cluster/agent/monitors/agent_metrics.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/metrics_text.h"

namespace keelson::agent {
namespace {

double Seconds(absl::Duration duration) {
  return absl::ToDoubleSeconds(absl::Trunc(duration, absl::Milliseconds(1)));
}

// Each kind of problem has a series, so that an alert also sees its end.
void AddProblems(const AgentMetrics& metrics, MetricsPage& page) {
  using Kind = model::HostProblem::Kind;
  std::map<Kind, std::optional<model::Millis>> starts;
  for (int kind = 0; kind <= static_cast<int>(Kind::kPeer); ++kind) starts[static_cast<Kind>(kind)];
  for (const model::HostProblem& problem : metrics.problems) {
    starts[problem.kind] = std::min(starts[problem.kind].value_or(problem.since), problem.since);
  }
  for (const auto& [kind, since] : starts) {
    page.Gauge("keelson_agent_problem", since ? 1 : 0, MetricLabel("kind", ProblemName(kind)));
  }
  for (const auto& [kind, since] : starts) {
    const model::Millis age = std::max<model::Millis>(metrics.now - since.value_or(metrics.now), 0);
    page.Gauge("keelson_agent_problem_age_seconds", Seconds(absl::Milliseconds(age)),
               MetricLabel("kind", ProblemName(kind)));
  }
}

}  // namespace

std::string ToText(const AgentMetrics& metrics) {
  MetricsPage page;
  for (int number = 0; number <= static_cast<int>(model::Phase::kFailed); ++number) {
    const auto phase = static_cast<model::Phase>(number);
    const auto found = metrics.containers.find(phase);
    page.Gauge("keelson_agent_containers", found != metrics.containers.end() ? found->second : 0,
               MetricLabel("phase", model::PhaseName(phase)));
  }
  page.Gauge("keelson_agent_container_restarts", metrics.restarts);
  page.Gauge("keelson_agent_engine_up", metrics.engine ? 1 : 0);
  page.Gauge("keelson_agent_engine_last_answer_seconds", Seconds(metrics.engine_age));
  page.Gauge("keelson_agent_store_up", metrics.store ? 1 : 0);
  page.Gauge("keelson_agent_store_last_answer_seconds", Seconds(metrics.store_age));
  page.Gauge("keelson_agent_is_scheduler", metrics.places ? 1 : 0);
  AddProblems(metrics, page);
  if (const auto& problems = metrics.cluster_problems) {
    for (const status::KindInfo& info : status::AllKinds()) {
      // Other hosts see only a part of the cluster, but they alone can report that all managers are
      // down.
      if (!metrics.is_manager && info.kind != status::Kind::kNoScheduler) continue;
      page.Gauge("keelson_cluster_problems",
                 std::ranges::count(*problems, info.kind, &status::Problem::kind),
                 MetricLabel("kind", info.name));
    }
  }
  page.Counter("keelson_agent_calls_total", metrics.calls);
  return page.Take() + metrics.backups;
}

std::string AnswerHttp(std::string_view head, const std::function<AgentMetrics()>& metrics) {
  const auto answer = [](const char* status, const std::string& body) {
    return absl::StrCat("HTTP/1.1 ", status,
                        "\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: ",
                        body.size(), "\r\nConnection: close\r\n\r\n", body);
  };
  const size_t method_end = head.find(' ');
  const size_t path_end =
      method_end == std::string_view::npos ? method_end : head.find(' ', method_end + 1);
  if (path_end == std::string_view::npos) return answer("400 Bad Request", "no HTTP request\n");
  if (head.substr(0, method_end) != "GET") return answer("405 Method Not Allowed", "only GET\n");
  const std::string_view target = head.substr(method_end + 1, path_end - method_end - 1);
  if (target.substr(0, target.find('?')) != "/metrics") {
    return answer("404 Not Found",
                  "the paths are /metrics, /services[/NAME] and /targets[/NAME]\n");
  }
  return answer("200 OK", ToText(metrics()));
}

}  // namespace keelson::agent
