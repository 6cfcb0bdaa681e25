#include "cluster/status/problem.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cluster/status/restore.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

constexpr Severity kWarns = Severity::kWarning;
constexpr Severity kFails = Severity::kFailure;

// Names and checks are released: scripts and stored alerts depend on them.
constexpr KindInfo kKinds[] = {
    {Kind::kNoQuorum, "no-quorum", "quorum", kFails, 0, "has no quorum in reach"},
    {Kind::kStoreFull, "store-full", "alarm", kFails, 0, "is full"},
    {Kind::kMemberDown, "member-down", "reach", kFails, 30'000, "is down"},
    {Kind::kMemberSlow, "member-slow", "disk", kWarns, 60'000, "needs attention"},
    {Kind::kMemberProblem, "member-problem", "quota", kWarns, 60'000, "needs attention"},
    {Kind::kNoScheduler, "no-scheduler", "scheduler", kWarns, 30'000, "has no scheduler"},
    {Kind::kUnreadable, "unreadable", "records", kWarns, 30'000, "cannot be read"},
    {Kind::kHostLost, "host-lost", "hosts", kWarns, 0, "is lost"},
    {Kind::kHostProblem, "host-problem", "host network", kFails, 60'000, "has a problem"},
    {Kind::kDiskLow, "disk-low", "host disk", kWarns, 30'000, "is low on disk space"},
    {Kind::kProxyDown, "proxy-down", "routes", kWarns, 30'000, "cannot start its proxy"},
    {Kind::kTunnel, "tunnel", "tunnel", kWarns, 60'000, "has a problem of the tunnel"},
    {Kind::kReleaseFailed, "release-failed", "applications", kWarns, 0, "has failed"},
    {Kind::kServiceFailing, "service-failing", "applications", kWarns, 0, "fails"},
    {Kind::kServiceUnplaced, "service-unplaced", "applications", kWarns, 30'000, "fits on no host"},
    {Kind::kServiceDown, "service-down", "applications", kWarns, 60'000, "is not ready"},
    {Kind::kJobFailed, "job-failed", "jobs", kWarns, 0, "has failed"},
    {Kind::kVolumeUnavailable, "volume-unavailable", "volumes", kFails, 30'000, "is unavailable"},
    {Kind::kCopyStale, "copy-stale", "copies", kWarns, 300'000, "has no current second copy"},
    {Kind::kMirrorProblem, "mirror-problem", "copies", kWarns, 60'000, "needs attention"},
    {Kind::kFailoverBlocked, "failover-blocked", "copies", kWarns, 0,
     "could not start after a fail-over"},
    {Kind::kBackupFailed, "backup-failed", "volume backups", kFails, 0, "has failed"},
    {Kind::kBackupLate, "backup-late", "volume backups", kFails, 60'000, "is late"},
    {Kind::kRouteBroken, "route-broken", "routes", kFails, 60'000, "does not work"},
    {Kind::kCertificate, "certificate", "routes", kWarns, 0, "needs attention"},
    {Kind::kRegistry, "registry", "registry", kWarns, 60'000, "needs attention"},
    {Kind::kWebhookFailing, "webhook-failing", "webhooks", kWarns, 60'000, "fails"},
};
static_assert(std::size(kKinds) == static_cast<size_t>(Kind::kWebhookFailing) + 1);
static_assert(std::ranges::is_sorted(kKinds, {}, &KindInfo::kind));

}  // namespace

std::span<const KindInfo> AllKinds() { return kKinds; }

const KindInfo& InfoOf(Kind kind) { return kKinds[static_cast<size_t>(kind)]; }

std::string Problem::id() const { return absl::StrCat(InfoOf(kind).name, "/", subject); }

std::string ShellWord(const std::string& text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("_-./:", c);
  };
  if (std::ranges::all_of(text, is_plain)) return text;
  return absl::StrCat("'", absl::StrReplaceAll(text, {{"'", "'\\''"}}), "'");
}

Problems ProblemsOf(const model::ClusterView& view, model::Millis now,
                    const Observations& observed) {
  Problems problems;
  AddStoreProblems(view, observed, problems);
  AddHostProblems(view, now, problems);
  AddApplicationProblems(view, now, problems);
  AddVolumeProblems(view, observed, problems);
  AddUnfinishedRestore(view, problems);
  AddBackupProblems(view, now, problems);
  AddRouteProblems(view, now, problems);
  AddRegistryProblems(view, observed, problems);
  if (observed.partial) {
    // A certificate has no application. The reader's own routes report theirs.
    std::erase_if(problems, [&view](const Problem& one) {
      return one.kind == Kind::kCertificate || (one.app && !view.apps().contains(*one.app));
    });
  }
  std::ranges::stable_sort(problems, {}, &Problem::kind);
  return problems;
}

}  // namespace keelson::status
