// The problems of volumes and of their second copies.
#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/model/backup_records.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/inventory.h"
#include "cluster/model/restore_marks.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

std::string AdviceOnBackup(const model::ClusterView& view, const model::AppId& app,
                           const std::string& volume) {
  const std::string words = absl::StrCat("-p ", ShellWord(app.str()), " ", ShellWord(volume));
  const auto* const backups = view.records().Find<model::BackupStatus>({.scope = app.str()});
  if (backups != nullptr && backups->newest.contains(volume)) {
    return "To continue from a backup and lose later writes, run `kvctl volume restore " + words +
           "`.";
  }
  if (view.records().Of<model::BackupTarget>().empty()) return "No backup of it is known.";
  // A target may have backups from before a `down` or a recovery.
  return "No backup of it is known; `kvctl volume backups " + words + "` searches the target.";
}

void AddIfUnavailable(const model::ClusterView& view, const model::VolumeCopy& copy,
                      Problems& out) {
  using State = model::VolumeCopy::State;
  if (!copy.record) return;
  const model::Volume& record = *copy.record;
  const bool is_missing = copy.state == State::kMissing;
  const bool is_out_of_reach = copy.state == State::kValid && !view.IsLive(copy.host) &&
                               !record.mirror && !record.removed && !record.owner.is_global();
  if (!is_missing && !is_out_of_reach) return;
  std::string advice = model::IsFenced(view, copy.host)
                           ? "If the fenced host still has the data, start it while all other "
                             "fenced machines are off, and admit it with `kvctl node add`. "
                           : "Bring the host or its disk back. ";
  advice += AdviceOnBackup(view, record.owner.app(), copy.name);
  if (is_missing)
    absl::StrAppend(&advice, " To give the data up, run `kvctl volume rm ", ShellWord(copy.name),
                    "`.");
  out.push_back({.kind = Kind::kVolumeUnavailable,
                 .app = record.owner.app(),
                 .host = copy.host,
                 .subject = "volume " + copy.name,
                 .cause = is_missing ? absl::StrCat("the valid copy of ", copy.name,
                                                    " is missing from ", copy.host)
                                     : absl::StrCat("the only copy of ", copy.name,
                                                    " is on the lost host ", copy.host),
                 .advice = advice,
                 .severity = is_missing ? Severity::kFailure : Severity::kWarning,
                 .group = "volumes on " + copy.host});
}

}  // namespace

void AddVolumeProblems(const model::ClusterView& view, const Observations& observed,
                       Problems& out) {
  using Urgency = mirror::Warning::Kind;
  for (const model::VolumeCopy& copy : VolumesIn(view)) AddIfUnavailable(view, copy, out);
  for (const mirror::Warning& warning : mirror::WarningsIn(view)) {
    out.push_back(
        {.kind = warning.since ? Kind::kCopyStale : Kind::kMirrorProblem,
         .app = warning.app,
         .subject = warning.subject,
         .cause = warning.text,
         .advice = warning.advice,
         .since = warning.since,
         .severity = warning.kind == Urgency::kBlocked ? Severity::kFailure : Severity::kWarning});
    // A switch, growth or conversion gets as much time as a copy that catches up.
    if (warning.kind == Urgency::kUnderWay)
      out.back().alert_after = InfoOf(Kind::kCopyStale).alert_after;
  }
  for (const auto& [service, reason] : observed.blocked_failovers) {
    out.push_back({.kind = Kind::kFailoverBlocked,
                   .app = service.app,
                   .service = service.name,
                   .subject = service.ToString(),
                   .cause = service.ToString() + " could not start after a fail-over: " + reason,
                   .advice = "Make room for it on the host of its second copy.",
                   .why = reason});
  }
}

}  // namespace keelson::status
