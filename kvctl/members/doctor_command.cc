// doctor.
#include <algorithm>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "kvctl/cli/command.h"
#include "kvctl/members/doctor.h"
#include "kvctl/members/finalize.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using Level = Finding::Level;

const char* LevelName(Level level) {
  switch (level) {
    case Level::kFailure:
      return "FAILURE";
    case Level::kWarning:
      return "warning";
    case Level::kHint:
      return "hint";
    case Level::kOk:
      break;
  }
  return "ok";
}

// The checks of the store also work without agents, which report the same under these names.
void SetKinds(const std::vector<MemberFacts>& members, std::vector<Finding>& findings) {
  const bool has_leader = std::ranges::any_of(
      members, [](const MemberFacts& one) { return one.status && one.status->leader != 0; });
  // The store accepts writes while it is below its quota, and a majority of the disks has space.
  const bool is_full =
      2 * std::ranges::count(findings, "NOSPACE", &Finding::evidence) >= std::ssize(members) ||
      std::ranges::any_of(findings, [](const Finding& one) {
        return one.check == "quota" && one.level != Level::kOk;
      });
  for (Finding& one : findings) {
    if (one.check == "errors" && has_leader && !absl::StrContains(one.evidence, " alarm:"))
      one.kind = "member-down";
    if (one.level != Level::kFailure) continue;
    if (one.check == "quorum" || (one.check == "leader" && !has_leader)) one.kind = "no-quorum";
    if (one.check == "reach" || one.check == "alarm")
      one.kind = one.evidence == "NOSPACE" && is_full ? "store-full" : "member-down";
  }
}

// The survey has fallen back on --endpoints for these members.
void AddWrongAddresses(const std::vector<MemberFacts>& members, std::vector<Finding>& findings) {
  for (const MemberFacts& one : members) {
    const std::vector<std::string>& urls = one.member.client_urls;
    if (!one.status || urls.empty() || urls[0].ends_with(one.endpoint)) continue;
    const bool has_leader = one.status->leader != 0;
    findings.push_back(
        {Level::kWarning, "address", one.name(),
         absl::StrCat("it responds at ", one.endpoint, ", but not at its client URL ", urls[0]),
         has_leader
             ? "Check its --advertise-client-urls, unless you reach it through a forwarded port."
             : "If most members have new addresses, they cannot find each other. Restore the old "
               "addresses, or stop all members, start the one with the newest data once with "
               "--force-new-cluster, and add the others again."});
  }
}

double MetricOf(const MemberFacts& one, const char* name) {
  return one.metrics ? one.metrics->Sum(name).value_or(0) : 0;
}

// Single members with the same settings have the same ids, so only the processes differ.
bool AreSeparateStores(const MemberFacts& a, const MemberFacts& b, bool is_single) {
  if (!a.status || !b.status) return false;
  // Clients may know both a primary and its standby.
  if (MetricOf(a, "keelson_follow_mode") != 0 || MetricOf(b, "keelson_follow_mode") != 0)
    return false;
  if (a.status->header.cluster_id != b.status->header.cluster_id) return true;
  constexpr char kStart[] = "process_start_time_seconds";
  // A load balancer may take the status and the metrics from different members.
  return is_single && a.status->header.member_id == b.status->header.member_id && a.metrics &&
         b.metrics && MetricOf(a, kStart) != MetricOf(b, kStart);
}

// The other checks see only the cluster of the first endpoint that responds.
void AddSeparateStores(const Invocation& invocation, const std::vector<MemberFacts>& members,
                       std::vector<Finding>& findings) {
  if (invocation.endpoints().size() < 2) return;
  for (const MemberFacts& other : SurveyOtherEndpoints(invocation, {}, members)) {
    const auto member = std::ranges::find_if(members, [&](const MemberFacts& one) {
      return AreSeparateStores(one, other, members.size() == 1);
    });
    if (member == members.end()) continue;
    findings.push_back(
        {Level::kFailure, "endpoints", "",
         absl::StrCat(other.endpoint, " and ", member->endpoint,
                      " belong to different clusters, so their clients see different data"),
         "Correct --endpoints. If these members should form one cluster, restore one backup on all "
         "of them, with the same --initial-cluster."});
  }
}

Answer ToAnswer(const std::vector<Finding>& findings) {
  Answer answer{.columns = {"RESULT", "CHECK", "MEMBER", "WHAT WAS SEEN", "WHAT TO DO"}};
  JsonArray array;
  for (const Finding& finding : findings) {
    const std::string level = LevelName(finding.level);
    answer.rows.push_back({level, finding.check, finding.member, finding.evidence, finding.advice});
    const bool needs_name =
        !finding.member.empty() && !finding.evidence.starts_with(finding.member + " ");
    absl::StrAppend(&answer.plain, level, " ", finding.check, ": ",
                    needs_name ? finding.member + ": " : "", finding.evidence, "\n");
    if (!finding.advice.empty()) absl::StrAppend(&answer.plain, "    ", finding.advice, "\n");
    array.Raw(JsonObject()
                  .Text("result", finding.level == Level::kFailure ? "failure" : level)
                  .Text("check", finding.check)
                  .SomeText("member", finding.member)
                  .Text("evidence", finding.evidence)
                  .SomeText("advice", finding.advice)
                  .SomeText("kind", finding.kind)
                  .SomeText("subject", finding.subject)
                  .SomeText("application", finding.application)
                  .SomeText("host", finding.host)
                  .Done());
  }
  answer.json = JsonObject().Raw("findings", array.Done()).Done();
  return answer;
}

}  // namespace

void ShowUnreachable(const ParsedFlags& flags, const std::string& evidence,
                     const std::string& advice, Writer& writer) {
  if (flags.String("output") != "json" && flags.String("output") != "yaml") return;
  writer.Show(ToAnswer({Finding{Level::kFailure, "reach", "", evidence, advice}}));
}

ExitCode RunDoctor(Invocation& invocation, std::vector<Finding> (*more)(Invocation&)) {
  const std::vector<MemberFacts> members = Survey(invocation, {.health = true});
  const bool any = std::any_of(members.begin(), members.end(),
                               [](const MemberFacts& one) { return one.status.has_value(); });
  if (!any) {
    for (const MemberFacts& one : members) {
      invocation.err() << "kvctl: " << FailureOf(one.name(), one.error) << "\n";
    }
    ShowUnreachable(invocation.flags(), "no member could be reached",
                    "Check that kvd runs, and that --endpoints names the members.",
                    invocation.writer());
    return invocation.Report(client::WithOutcome(
        absl::UnavailableError("no member could be reached"), client::Outcome::kFailed));
  }
  const auto alarms = invocation.client().maintenance().Alarms();
  std::vector<Finding> findings =
      Diagnose(members, alarms.ok() ? alarms->alarms : std::vector<client::Alarm>{});
  for (Finding& finding : findings) {
    if (alarms.ok() || finding.check != "alarm" || finding.level != Level::kOk) continue;
    finding = {Level::kWarning, "alarm", "",
               absl::StrCat("the alarms are unknown: ", alarms.status().message()),
               "Try again with `kvctl alarm list`."};
  }
  AddWrongAddresses(members, findings);
  AddSeparateStores(invocation, members, findings);
  SetKinds(members, findings);
  const bool has_majority = std::none_of(findings.begin(), findings.end(), [](const Finding& one) {
    return one.check == "quorum" && one.level == Level::kFailure;
  });
  if (has_majority) {
    if (auto held = FindHeldUpgrade(invocation.client())) findings.push_back(*std::move(held));
    for (Finding& finding : more(invocation)) findings.push_back(std::move(finding));
  }
  std::ranges::stable_sort(findings, std::greater(), &Finding::level);
  invocation.writer().Show(ToAnswer(findings));
  const bool failed = std::any_of(findings.begin(), findings.end(), [](const Finding& finding) {
    return finding.level == Level::kFailure;
  });
  return failed ? kFailed : kOk;
}

Command DoctorCommand(ExitCode (*run)(Invocation&)) {
  return {.name = "doctor",
          .summary = "Diagnose the cluster, and print the evidence for each problem",
          .details =
              R"(The command requests the status, the metrics and a linearizable read from every
member. It checks the quorum, the leader, lag, disks, the quota, alarms, versions, clocks and
elections. It also lists the problems of hosts, applications, volumes, backups and routes.
The exit code is 1 for a failure, 0 for warnings and hints, and 4 if no member responds.
)",
          .examples = R"(  kvctl doctor
  kvctl doctor -o json                        for a monitoring script
)",
          .run = run};
}

}  // namespace keelson::kvctl
