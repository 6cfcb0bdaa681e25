// endpoint status, endpoint health, endpoint hashkv; defrag.
#include <algorithm>
#include <ostream>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "base/json_value.h"
#include "base/try.h"
#include "base/worker_pool.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/cli/settings.h"
#include "kvctl/members/survey.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

FlagSpec ClusterFlag() {
  return {.name = "cluster",
          .help = "every member that the cluster knows, not only --endpoints",
          .fallback = "false"};
}

// Which endpoints are meant: those named, or with --cluster those of all members.
absl::StatusOr<std::vector<std::string>> Endpoints(Invocation& invocation) {
  if (!invocation.flags().Bool("cluster")) return invocation.endpoints();
  KEELSON_TRY_VALUE(members, invocation.client().cluster().List({.linearizable = false}));
  std::vector<std::string> endpoints;
  for (const client::Member& member : members.members) {
    endpoints.insert(endpoints.end(), member.client_urls.begin(), member.client_urls.end());
  }
  return endpoints;
}

// The answers of all endpoints, asked at the same time: who hangs delays nobody else's.
template <typename Answer>
std::vector<Answer> AskTogether(const std::vector<std::string>& endpoints,
                                absl::FunctionRef<Answer(const std::string&)> ask) {
  std::vector<Answer> answers(endpoints.size());
  RunInParallel(endpoints.size(), [&](size_t i) { answers[i] = ask(endpoints[i]); });
  return answers;
}

// Hands each endpoint to `ask` and reports at once which did not answer, and why. Exits with 1 if
// some did not, with 4 if none could be reached.
ExitCode AskEach(Invocation& invocation, const std::vector<std::string>& endpoints,
                 absl::FunctionRef<absl::Status(const std::string&)> ask) {
  size_t failed = 0;
  size_t unreached = 0;
  for (const std::string& endpoint : endpoints) {
    const absl::Status status = ask(endpoint);
    if (status.ok()) continue;
    ++failed;
    if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) ++unreached;
    invocation.err() << "kvctl: " << FailureOf(endpoint, std::string(status.message())) << "\n";
  }
  if (failed == 0) return kOk;
  return unreached == endpoints.size() ? kUnavailable : kFailed;
}

ExitCode RunStatus(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, endpoints, Endpoints(invocation));
  using Answer = absl::StatusOr<client::MemberStatus>;
  const auto answers = AskTogether<Answer>(endpoints, [&](const std::string& endpoint) {
    return invocation.client().maintenance().Status(endpoint);
  });
  std::vector<EndpointStatus> statuses;
  size_t next = 0;
  const ExitCode code = AskEach(invocation, endpoints, [&](const std::string& endpoint) {
    const Answer& status = answers[next++];
    if (status.ok()) statuses.push_back({.endpoint = endpoint, .status = *status});
    return status.status();
  });
  invocation.writer().EndpointStatuses(statuses);
  return code;
}

ExitCode RunHashKv(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, endpoints, Endpoints(invocation));
  const int64_t revision = invocation.flags().Int("rev");
  std::vector<EndpointHash> hashes;
  const ExitCode code = AskEach(invocation, endpoints, [&](const std::string& endpoint) {
    const auto hash = invocation.client().maintenance().HashKv(endpoint, revision);
    if (hash.ok()) hashes.push_back({.endpoint = endpoint, .hash = *hash});
    return hash.status();
  });
  invocation.writer().EndpointHashes(hashes);
  return code;
}

ExitCode RunDefrag(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, endpoints, Endpoints(invocation));
  std::vector<EndpointDefrag> reports;
  const ExitCode code = AskEach(invocation, endpoints, [&](const std::string& endpoint) {
    const absl::Status status = invocation.client().maintenance().Defragment(endpoint);
    reports.push_back({.endpoint = endpoint, .error = std::string(status.message())});
    return status;
  });
  invocation.writer().Defrag(reports);
  return code;
}

// What the member's own /health says against it, such as "ALARM NOSPACE"; "" for nothing, and for a
// member that does not serve that page here.
std::string HealthPageProblem(const std::string& endpoint, const ParsedFlags& flags) {
  const auto page = HttpGet(endpoint, "/health", flags.Duration("command-timeout"), TlsOf(flags));
  if (!page.ok()) return "";
  const auto json = ParseJson(page->body);
  const JsonValue* health = json.ok() ? json->Find("health") : nullptr;
  if (health == nullptr || health->text != "false") return "";
  const JsonValue* reason = json->Find("reason");  // since etcd 3.5
  const bool told = reason != nullptr && !reason->text.empty();
  return told ? reason->text : "its /health reports a problem";
}

client::MemberHealth HealthOf(const Invocation& invocation, const std::string& endpoint) {
  client::MemberHealth health = invocation.client().maintenance().Health(endpoint);
  if (health.healthy) {
    health.error = HealthPageProblem(endpoint, invocation.flags());
    health.healthy = health.error.empty();
  } else {
    health.error = FailureBeside(endpoint, health.error);
  }
  // A stalled member sends its clients away with this error, although it may know a leader.
  if (absl::StrContains(health.error, "no leader")) {
    const auto status = invocation.client().maintenance().Status(endpoint);
    if (const auto cause = status.ok() ? StallCause(*status) : std::nullopt)
      health.error += " (the member is stalled: " + *cause + ")";
  }
  return health;
}

ExitCode RunHealth(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, endpoints, Endpoints(invocation));
  const auto reports = AskTogether<client::MemberHealth>(
      endpoints, [&](const std::string& endpoint) { return HealthOf(invocation, endpoint); });
  invocation.writer().EndpointHealth(reports);
  const bool all = std::all_of(reports.begin(), reports.end(),
                               [](const client::MemberHealth& report) { return report.healthy; });
  return all ? kOk : kFailed;
}

}  // namespace

std::vector<Command> EndpointCommands() {
  return {
      {.name = "endpoint status",
       .summary = "Show the status of each member",
       .details =
           R"(The status has the version, size, role, term and log position, and needs no quorum.
The exit code is 1 if some members do not respond, and 4 if none does.
)",
       .examples = R"(  kvctl endpoint status --cluster
  kvctl endpoint status --endpoints 127.0.0.1:2379,127.0.0.1:22379 -o json
)",
       .flags = {ClusterFlag()},
       .default_output = OutputFormat::kTable,
       .run = RunStatus},
      {.name = "endpoint health",
       .summary = "Check the health of each member",
       .details =
           R"(A member is healthy if it serves a linearizable read, which needs a quorum, and its
/health page reports no alarm, such as a full store. The exit code is 1 if any member is unhealthy.
)",
       .examples = "  kvctl endpoint health --cluster\n",
       .flags = {ClusterFlag()},
       .default_output = OutputFormat::kTable,
       .run = RunHealth},
      {.name = "endpoint hashkv",
       .summary = "Show each member's hash of the keys and their history",
       .details =
           R"(If members have the same REVISION and COMPACTED but different hashes, one of them
is damaged. Use --rev while clients write, because the members are asked in turn. The exit code is
1 if some members do not respond, and 4 if none does.
)",
       .examples = R"(  kvctl endpoint hashkv --cluster
  kvctl endpoint hashkv --cluster --rev 1200 -o json
)",
       .flags = {{.name = "rev",
                  .kind = FlagSpec::Kind::kInt,
                  .value_name = "N",
                  .help = "up to revision N, not the newest of each",
                  .fallback = "0"},
                 ClusterFlag()},
       .default_output = OutputFormat::kTable,
       .run = RunHashKv},
      {.name = "defrag",
       .summary = "Return unused space to the members' disks",
       .details =
           R"(A Keelson member does this automatically, and responds at once. An etcd member
serves no requests until it has finished. The exit code is 1 if some members do not respond, and 4
if none does.
)",
       .examples = "  kvctl defrag --cluster\n",
       .flags = {ClusterFlag(),
                 RefusedFlag("data-dir", "a data directory of kvd needs no defragmenting")},
       .run = RunDefrag}};
}

}  // namespace keelson::kvctl
