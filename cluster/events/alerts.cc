#include "cluster/events/alerts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace keelson::events {
namespace {

// A member's status has its lag and its quota. The other figures come from its /metrics.
bool HasFigureFor(const model::StoredEvent& alert, const status::MemberHealth& member) {
  if (!member.figures) return false;
  return alert.subject.starts_with("lag ") || alert.subject.starts_with("quota ") ||
         member.figures->sync_seconds.has_value();
}

// Whether the absence of the alert's problem proves nothing.
bool MayStillHold(const model::StoredEvent& alert, const model::ClusterView& view,
                  const status::Observations& observed) {
  constexpr std::string_view kHostSubject = "host ";
  if (!observed.failed_reads.empty() || observed.no_quorum) return true;
  if (alert.alert == InfoOf(status::Kind::kMemberDown).name) return !observed.members;
  if (alert.alert == InfoOf(status::Kind::kMemberSlow).name ||
      alert.alert == InfoOf(status::Kind::kMemberProblem).name) {
    return !observed.members || absl::c_any_of(*observed.members, [&alert](const auto& member) {
      return alert.subject.ends_with(" member " + member.name) && !HasFigureFor(alert, member);
    });
  }
  if (alert.subject.starts_with(kHostSubject)) {
    const auto host = view.hosts().find(alert.subject.substr(kHostSubject.size()));
    const bool outlasts_drain = alert.alert == InfoOf(status::Kind::kDiskLow).name ||
                                alert.alert == InfoOf(status::Kind::kProxyDown).name;
    if (host == view.hosts().end() || (host->second.drained() && !outlasts_drain)) return false;
    return !host->second.unreadable.empty() || (host->second.info && !host->second.live);
  }
  const auto app = view.apps().find(alert.app.value_or(model::AppId()));
  return app != view.apps().end() && !app->second.unreadable.empty();
}

// No leader can store these alerts, so the agents send them by themselves.
bool StopsTheLeader(status::Kind kind) {
  return kind == status::Kind::kNoQuorum || kind == status::Kind::kStoreFull ||
         kind == status::Kind::kNoScheduler;
}

// After an outage of the store, old failures of probes arrive before a dead host's lease expires.
std::optional<model::Millis> TrustedStartOf(const status::Problem& problem) {
  const bool may_be_probe =
      problem.kind == status::Kind::kHostProblem || problem.kind == status::Kind::kServiceDown;
  return may_be_probe ? std::nullopt : problem.since;
}

// Replaces the problems of each large group by one, so that the loss of a host causes few messages.
// A group with an open alert stays folded when it shrinks.
status::Problems FoldGroups(const status::Problems& problems, const Alerts& open) {
  constexpr size_t kMaxSingle = 3;
  constexpr size_t kMaxNamed = 20;
  status::Problems folded;
  std::map<std::pair<status::Kind, std::optional<std::string>>, status::Problems> groups;
  for (const status::Problem& problem : problems) {
    if (!problem.quiet && !StopsTheLeader(problem.kind))
      groups[{problem.kind, problem.group}].push_back(problem);
  }
  for (const auto& [key, members] : groups) {
    const std::string id =
        status::Problem{.kind = key.first, .subject = key.second.value_or("")}.id();
    if (!key.second || (members.size() <= kMaxSingle && !open.contains(id))) {
      folded.insert(folded.end(), members.begin(), members.end());
      continue;
    }
    status::Problem all{
        .kind = key.first,
        .subject = *key.second,
        .advice = "`kvctl doctor` lists each of them with the next step.",
        .occurrence = std::ssize(members),
        .what = absl::StrCat("each of ", members.size(), " ", InfoOf(key.first).what),
        .alert_after = std::ranges::min(members, {}, &status::Problem::alert_after).alert_after};
    for (size_t i = 0; i < std::min(members.size(), kMaxNamed); ++i)
      absl::StrAppend(&all.why, i == 0 ? "including " : ", ", members[i].subject);
    folded.push_back(std::move(all));
  }
  return folded;
}

// The ids of the alerts that these problems keep open.
std::set<std::string> LastingAlerts(const status::Problems& problems) {
  using status::Kind;
  constexpr Kind kOfServices[] = {Kind::kServiceFailing, Kind::kServiceUnplaced,
                                  Kind::kServiceDown};
  std::set<std::string> ids;
  for (const status::Problem& problem : problems) {
    if (!problem.quiet) ids.insert(problem.id());
    // A service has not recovered if only the kind of its problem has changed.
    if (!absl::c_linear_search(kOfServices, problem.kind)) continue;
    for (const Kind kind : kOfServices)
      ids.insert(status::Problem{.kind = kind, .subject = problem.subject}.id());
  }
  return ids;
}

}  // namespace

model::StoredEvent AlertOf(const status::Problem& problem, model::Millis now) {
  return {.time = now,
          .app = problem.app,
          .subject = problem.subject,
          .what = problem.what,
          .why = problem.why,
          .alert = InfoOf(problem.kind).name,
          .occurrence = absl::StrCat(problem.occurrence),
          .advice = problem.advice};
}

Alerts AlertTracker::Changes(const Alerts& open, const model::ClusterView& view, model::Millis now,
                             const status::Observations& observed) {
  constexpr model::Millis kQuietBeforeEnd = 60'000;  // A crash loop has calm moments.
  constexpr model::Millis kRepeatAfter = 3'600'000;
  Alerts changes;
  auto was_present = std::exchange(present_since_, {});
  const status::Problems problems = status::ProblemsOf(view, now, observed);
  for (const status::Problem& problem : FoldGroups(problems, open)) {
    const std::string id = problem.id();
    const model::Millis seen = present_since_[id] = was_present.try_emplace(id, now).first->second;
    const model::Millis age = now - std::min({now, seen, TrustedStartOf(problem).value_or(now)});
    const model::StoredEvent event = AlertOf(problem, now);
    const auto known = open.find(id);
    const bool begins = known == open.end() && age >= problem.alert_after;
    const bool repeats = known != open.end() && problem.occurrence != 0 &&
                         event.occurrence != known->second.occurrence &&
                         now - known->second.time >= kRepeatAfter;
    if (begins || repeats) changes.emplace(id, event);
  }

  const std::set<std::string> lasting = LastingAlerts(problems);
  auto was_absent = std::exchange(absent_since_, {});
  for (const auto& [id, alert] : open) {
    if (present_since_.contains(id) || lasting.contains(id) || MayStillHold(alert, view, observed))
      continue;
    const model::Millis since = absent_since_[id] = was_absent.try_emplace(id, now).first->second;
    if (now - since >= kQuietBeforeEnd)
      changes[id] = {now, alert.app, alert.subject, "the alert has ended", "", alert.alert, true};
  }
  return changes;
}

}  // namespace keelson::events
