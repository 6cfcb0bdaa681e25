#include "kvctl/apps/cluster_reader.h"

#include <ostream>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "client/keelson/range_reader.h"
#include "cluster/model/keys.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/members/doctor.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::KeyRange;

// Reads all of `range` into `view`, at `*revision`; 0 becomes that of the first read.
absl::Status ReadInto(const client::Client& client, const KeyRange& range, int64_t* revision,
                      model::ClusterView* view) {
  client::RangeReader reader(client.kv(), range, {.revision = *revision},
                             {.read = {.stale_ok = true}});
  while (!reader.done()) {
    const auto page = reader.Next();
    if (!page.ok()) return page.status();
    for (const client::KeyValue& pair : *page)
      view->Apply(pair.key, &pair.value, pair.mod_revision);
  }
  *revision = reader.revision();
  return absl::OkStatus();
}

}  // namespace

absl::Status ClusterReader::ReadPlaces(int64_t* revision, model::ClusterView* view) {
  if (!narrow_) {
    const absl::Status all =
        ReadInto(client_, KeyRange::Prefix(model::kAllocations), revision, view);
    if (!absl::IsPermissionDenied(all)) return all;
    narrow_ = true;
  }
  view->GoByPlaces();
  return ReadInto(client_, KeyRange::Prefix(model::kPlaces), revision, view);
}

absl::Status ClusterReader::ReadApps(int64_t* revision, model::ClusterView* view) {
  if (!narrow_) return ReadInto(client_, KeyRange::Prefix(model::kApps), revision, view);
  std::set<std::string> apps;
  if (!app_.empty()) apps.insert(app_);
  for (const auto& [name, container] : view->containers()) {
    if (container.allocation) apps.insert(container.allocation->app);
  }
  for (const std::string& app : apps) {
    const absl::Status read =
        ReadInto(client_, KeyRange::Prefix(absl::StrCat(model::kApps, app, "/")), revision, view);
    if (!read.ok() && (app == app_ || !absl::IsPermissionDenied(read))) return read;
  }
  return absl::OkStatus();
}

absl::StatusOr<model::ClusterView> ClusterReader::Read() {
  model::ClusterView view;
  int64_t revision = 0;
  // `kvctl role grant-app` gives rights to the same ranges.
  for (const KeyRange& range :
       {KeyRange::Key(model::kElection), KeyRange::Prefix(model::kHosts),
        KeyRange::Prefix(model::kSettings), KeyRange::Prefix(model::kSubnets)}) {
    const absl::Status read = ReadInto(client_, range, &revision, &view);
    if (!read.ok()) return read;
  }
  absl::Status read = ReadPlaces(&revision, &view);
  if (read.ok()) read = ReadApps(&revision, &view);
  if (!read.ok()) return read;
  return view;
}

void TellAge(const Invocation& invocation) {
  const auto known = invocation.client().kv().Get(
      KeyRange::Key(model::kElection), {.count_only = true}, {.read = {.stale_ok = true}});
  if (!known.ok() || known->freshness.linearizable) return;
  const auto& age = known->freshness.age;
  invocation.err() << "the store has no majority: this is "
                   << (age ? "up to " + HumanDuration(*age) + " old" : "of unknown age") << "\n";
}

ExitCode ReportStore(const Invocation& invocation, const absl::Status& status) {
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
    const std::vector<MemberFacts> members = Survey(invocation, {});
    std::vector<std::string> silent;
    for (const MemberFacts& one : members) {
      if (!one.status) silent.push_back(one.name());
    }
    for (const Finding& finding : Diagnose(members, {})) {
      if (finding.level != Finding::Level::kFailure || finding.check != "quorum") continue;
      invocation.err() << "the store takes no changes: " << finding.evidence
                       << "; missing: " << absl::StrJoin(silent, ", ") << "\n"
                       << "What runs goes on. To mend it: " << finding.advice << "\n";
    }
  }
  return invocation.Report(status);
}

absl::StatusOr<std::string> ProjectName(const Invocation& invocation) {
  const std::string& given = invocation.flags().String("project-name");
  if (!given.empty()) return given;
  const auto project = LoadProject(invocation);
  if (project.ok()) return project->name;
  if (!absl::IsNotFound(project.status())) return project.status();
  return absl::NotFoundError(
      "there is no compose file here: say which application, with -p NAME; `kvctl ls` lists them");
}

model::Millis MillisNow() { return absl::ToUnixMillis(absl::Now()); }

std::string AgeOf(model::Millis since) {
  if (since == 0) return "";
  constexpr struct {
    int64_t seconds;
    const char* name;
  } kUnits[] = {{24 * 3600, "day"}, {3600, "h"}, {60, "min"}, {1, "s"}};
  const int64_t seconds = std::max<int64_t>((MillisNow() - since) / 1000, 0);
  for (const auto& unit : kUnits) {
    const int64_t count = seconds / unit.seconds;
    if (count == 0 && unit.seconds > 1) continue;
    return absl::StrCat(count, " ", unit.name, unit.seconds > 3600 && count != 1 ? "s" : "");
  }
  return "";
}

}  // namespace keelson::kvctl
