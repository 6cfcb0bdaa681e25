// doctor: adds the problems of the cluster to the checks of the store.
#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/mirror/controllers/survival.h"
#include "cluster/model/mirror.h"
#include "cluster/setup/inventory.h"
#include "cluster/status/problem.h"
#include "cluster/status/restore.h"
#include "kvctl/apps/backup_output.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/session.h"
#include "kvctl/members/doctor.h"

namespace keelson::kvctl {
namespace {

std::vector<Finding> FindingsOf(const status::Problems& problems) {
  std::vector<Finding> findings;
  for (const status::Problem& problem : problems) {
    const bool fails = problem.severity == status::Severity::kFailure;
    const std::string app = problem.app.value_or(model::AppId()).str();
    findings.push_back({.level = fails ? Finding::Level::kFailure : Finding::Level::kWarning,
                        .check = problem.check,
                        .member = problem.IsOfBackup() ? app : problem.host,
                        .evidence = WithAge(problem.cause, problem.since.value_or(0)),
                        .advice = problem.advice,
                        .kind = InfoOf(problem.kind).name,
                        .subject = problem.subject,
                        .application = app,
                        .host = problem.host});
  }
  return findings;
}

// Adds a finding unless a check whose name begins with `prefix` has one.
void AddIfPassed(const char* prefix, Finding passed, std::vector<Finding>* findings) {
  if (absl::c_none_of(*findings,
                      [prefix](const auto& one) { return one.check.starts_with(prefix); }))
    findings->push_back(std::move(passed));
}

std::vector<status::MemberHealth> SilentMembers(Invocation& invocation) {
  std::vector<status::MemberHealth> silent;
  for (const MemberFacts& member : Survey(invocation, {})) {
    if (!member.status) silent.push_back({.name = member.name(), .error = "it does not respond"});
  }
  return silent;
}

absl::StatusOr<status::Problems> FindUnlistedMembers(const client::Client& store) {
  KEELSON_TRY_VALUE(fleet, setup::ReadInventory(store));
  std::set<std::string> machines;
  for (const setup::Machine& machine : fleet) machines.insert(machine.peer_url());

  KEELSON_TRY_VALUE(list, store.cluster().List());
  std::vector<std::string> members;
  for (const client::Member& member : list.members)
    members.insert(members.end(), member.peer_urls.begin(), member.peer_urls.end());
  return status::UnlistedMembersOf(members, machines);
}

std::vector<Finding> DiagnoseCluster(Invocation& invocation) {
  const Session session(invocation);
  const model::Millis now = session.context().now();
  control::ClusterReader reader(session.context());
  const auto view = reader.Read().Get();
  if (!view.ok()) {
    const std::string error(view.status().message());
    // A user of the store alone needs no permission for the cluster's records.
    if (absl::IsPermissionDenied(view.status()) || absl::IsUnauthenticated(view.status()) ||
        absl::StrContains(error, "user name is empty"))
      return {{Finding::Level::kHint, "hosts", "",
               "hosts and applications were not checked: " + error,
               "Log in as a user who may read them."}};
    return FindingsOf(status::ProblemsOf(model::ClusterView(), now, {.failed_reads = {error}}));
  }
  if (view->hosts().empty() && view->apps().empty() && view->unreadable().empty()) return {};

  status::Observations observed{.partial = reader.is_restricted()};
  // A forecast needs the reservations of all applications.
  if (!observed.partial) observed.blocked_failovers = mirror::FindBlockedFailovers(*view, now);
  const auto access = invocation.client().access().Status();
  observed.access_control = access.ok() && access->enabled;

  // A member that is down explains failed pings. The checks of the store have reported it.
  if (view->has_failed_probes()) observed.members = SilentMembers(invocation);
  const auto unlisted = FindUnlistedMembers(invocation.client());
  if (!unlisted.ok() && !absl::IsPermissionDenied(unlisted.status()))
    observed.failed_reads.emplace_back(unlisted.status().message());
  status::Problems problems = status::ProblemsOf(*view, now, observed);
  if (unlisted.ok()) problems.insert(problems.end(), unlisted->begin(), unlisted->end());
  std::erase_if(problems, [](const auto& one) { return one.kind == status::Kind::kMemberDown; });

  std::vector<Finding> findings = FindingsOf(problems);
  AddIfPassed("host",
              {.check = "hosts",
               .evidence = "no host reports a problem of its engine, network, ports or disk"},
              &findings);
  if (!view->records().Of<model::Mirror>().empty() && !observed.partial)
    AddIfPassed("copies",
                {.check = "copies", .evidence = "every mirrored volume has a current copy"},
                &findings);
  AddBackupAges(*view, &findings);
  return findings;
}

}  // namespace

std::vector<Command> DoctorCommands() {
  return {
      DoctorCommand([](Invocation& invocation) { return RunDoctor(invocation, DiagnoseCluster); })};
}

}  // namespace keelson::kvctl
