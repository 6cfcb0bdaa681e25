// Everything that is wrong with a cluster. Commands, the console, alerts and metrics only filter
// and print this list.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/status/member_figures.h"

namespace keelson::status {

// docs/applications/health.md describes each kind.
enum class Kind {
  kNoQuorum,
  kStoreFull,
  kMemberDown,
  kMemberSlow,
  kMemberProblem,
  kNoScheduler,
  kUnreadable,
  kHostLost,
  kHostProblem,
  kDiskLow,
  kProxyDown,
  kTunnel,
  kReleaseFailed,
  kServiceFailing,
  kServiceUnplaced,
  kServiceDown,  // A replica does not serve. That may be a slow start, so no wait gives up.
  kJobFailed,
  kVolumeUnavailable,
  kCopyStale,
  kMirrorProblem,
  kFailoverBlocked,
  kBackupFailed,
  kBackupLate,
  kRouteBroken,
  kCertificate,
  kRegistry,
  kWebhookFailing,
};

// Only a failure changes the exit code of `doctor`.
enum class Severity { kWarning, kFailure };

struct KindInfo {
  Kind kind;
  const char* name;   // Of the alert, in JSON and in metrics: "host-lost".
  const char* check;  // Of `doctor`.
  Severity severity;
  model::Millis alert_after;  // A problem that ends sooner causes no alert.
  const char* what;           // Follows the subject in an alert: "is lost".
};
std::span<const KindInfo> AllKinds();
const KindInfo& InfoOf(Kind kind);

struct Problem {
  Kind kind = Kind::kUnreadable;
  std::optional<model::AppId> app = {};
  std::string service = {};  // Of `app`. Empty if the problem concerns no single service.
  std::string host = {};     // Or a member of the store. Empty if it concerns no single one.
  std::string subject = {};  // "host h3". It stays the same while the problem lasts.
  std::string cause = {};    // A whole sentence that names its object.
  std::string advice = {};   // The next step. Commands stand in backticks.
  std::optional<model::Millis> since = {};  // Absent if no record has the time.
  int64_t occurrence = 0;                   // Distinguishes one failure of a job from the next.
  // It causes no alert, since a user has asked for this state or another problem reports it.
  bool quiet = false;

  Severity severity = InfoOf(kind).severity;
  std::string check = InfoOf(kind).check;
  // An alert reads "SUBJECT: WHAT, WHY".
  std::string what = InfoOf(kind).what;
  std::string why = cause;
  model::Millis alert_after = InfoOf(kind).alert_after;
  // Set if the fault of a host is the cause: "services on h3". If a group has many problems of one
  // kind, they share an alert with this subject.
  std::optional<std::string> group = {};

  // The key of its alert. Problems with equal ids share one alert.
  std::string id() const;
  bool IsOfBackup() const { return kind == Kind::kBackupFailed || kind == Kind::kBackupLate; }
};
using Problems = std::vector<Problem>;

struct MemberHealth {
  std::string name = {};
  std::optional<std::string> error = {};  // Set if the member is down.
  std::optional<model::Millis> since = {};
  std::optional<MemberFigures> figures = {};  // Absent if it does not respond.
};

// The facts that the view does not hold.
struct Observations {
  std::optional<std::vector<MemberHealth>> members = {};  // Absent if their health is unknown.
  std::optional<std::string> no_quorum = {};              // The evidence, if the store has none.
  std::optional<std::string> store_full = {};             // The evidence, if it refuses writes.
  std::vector<std::string> failed_reads = {};             // The error of each.
  // The reader may read only some applications, so the absence of other records proves nothing.
  bool partial = false;
  bool access_control = false;  // The store checks permissions.
  // The result of mirror::FindBlockedFailovers, which runs the scheduler and is therefore slow.
  std::map<model::ServiceId, std::string> blocked_failovers = {};
  std::string observer = {};  // The host that has measured `members`.
};

// Sorted by kind.
Problems ProblemsOf(const model::ClusterView& view, model::Millis now,
                    const Observations& observed = {});

// The part of that list that concerns the release and the services of `app`. It needs only the
// records of the hosts and of this application.
Problems ServiceProblemsOf(const model::ClusterView& view, const model::AppId& app,
                           model::Millis now);

// The part of that list that follows from the members' figures. It needs no record, so `doctor`
// also reports it for a store without agents or without a quorum.
Problems MemberProblemsOf(const std::vector<MemberHealth>& members, const std::string& observer);

}  // namespace keelson::status
