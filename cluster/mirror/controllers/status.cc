#include "cluster/mirror/controllers/status.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/mirror/controllers/conversions.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/transitions.h"
#include "cluster/model/restore_marks.h"

namespace keelson::mirror {
namespace {

using State = MirrorStatus::State;

// "; h1 can't ...", for each live host that reports an error.
std::string ErrorsOf(const model::ClusterView& view, const std::string& name,
                     const model::Mirror& mirror) {
  std::string text;
  for (const std::string& host : mirror.hosts()) {
    const model::MirrorReport* const report = FindMirrorReport(view, name, host);
    if (report != nullptr && report->error && view.IsLive(host))
      absl::StrAppend(&text, "; ", host, ": ", *report->error);
  }
  return text;
}

std::string AwaitedConnection(const model::Mirror& mirror) {
  return absl::StrCat(mirror.primary, " and ", *mirror.copy, " connect on TCP port ",
                      mirror.port());
}

MirrorStatus StateOf(const model::ClusterView& view, const std::string& name,
                     const model::Mirror& mirror) {
  const model::MirrorReport* const primary = FindMirrorReport(view, name, mirror.primary);
  if (!mirror.store || (!mirror.formatted && !mirror.copy))
    return {State::kUnavailable, mirror.problem.value_or("its record is not valid")};
  if (!mirror.formatted)
    return {State::kCreating, "the images are being created, and " + AwaitedConnection(mirror)};
  const bool current = IsCopyCurrent(view, name, mirror);
  const std::string copy = "the copy on " + mirror.copy.value_or("");
  if (!view.IsLive(mirror.primary) || IsUnfit(primary, mirror)) {
    const std::string cause =
        mirror.primary + (view.IsLive(mirror.primary) ? " cannot use its image" : " is lost");
    if (!mirror.copy) return {State::kUnavailable, cause + ", and there is no second copy"};
    if (!current) return {State::kUnavailable, absl::StrCat(cause, ", and ", copy, " is stale")};
    if (!view.IsLive(*mirror.copy) || IsUnfit(FindMirrorReport(view, name, mirror.copy), mirror))
      return {State::kUnavailable, absl::StrCat(cause, ", and ", copy, " is unavailable")};
    return {State::kSwitching, absl::StrCat(cause, ", and ", copy, " is about to take over")};
  }
  if (mirror.handing_over || primary == nullptr || !primary->mounted ||
      primary->saved.started_term != mirror.term)
    return {State::kSwitching, mirror.host_of_volumes() + " is about to mount the image"};
  if (!mirror.copy) return {State::kSingle, mirror.problem.value_or("there is no second copy yet")};
  if (current) return {State::kCurrent, copy + " is current"};
  if (primary->synced_percent) {
    return {State::kSyncing,
            absl::StrCat(copy, " is catching up, at ", *primary->synced_percent, "%"), std::nullopt,
            primary->synced_percent};
  }
  if (view.IsLive(*mirror.copy))
    return {State::kStale, absl::StrCat(copy, " is stale until ", AwaitedConnection(mirror))};
  return {State::kStale, absl::StrCat(copy, " is stale, because that host is lost",
                                      mirror.problem ? "; " + *mirror.problem : "")};
}

class MirrorWarnings {
 public:
  MirrorWarnings(const model::ClusterView& view, const std::string& name,
                 const std::vector<Conversion>& conversions, std::vector<Warning>& out)
      : view_(view),
        conversions_(conversions),
        name_(name),
        mirror_(*FindMirror(view, name)),
        primary_(FindMirrorReport(view, name, mirror_.primary)),
        out_(out) {
    for (const auto& entry : VolumesOfMirror(view, name)) volumes_.push_back(entry.first);
  }

  void AddAll() {
    if (volumes_.empty()) {
      volumes_.push_back(name_);
      if (!mirror_.kept.empty()) {
        return Add(Kind::kNotice,
                   "this mirror holds no valid volume, but a former copy is kept on " +
                       absl::StrJoin(mirror_.kept, ", "),
                   absl::StrCat("Move its data to the trash with `kvctl volume rm ", name_, "`."));
      }
      if (AwaitsVolumes()) return;
      return Add(Kind::kNotice,
                 absl::StrCat("this mirror on ", mirror_.primary, " holds no valid volume"),
                 absl::StrCat("An empty one is deleted within a minute; `kvctl volume rm ", name_,
                              "` deletes one that has outdated data."));
    }
    AddState();
    if (primary_ != nullptr && primary_->mounted && view_.IsLive(mirror_.primary)) {
      AddDamage();
      AddSize();
    }
    AddNotices();
  }

 private:
  using Kind = Warning::Kind;

  void Add(Kind kind, const std::string& text, std::string advice,
           std::optional<model::Millis> since = {}) {
    out_.push_back({kind, mirror_.app, absl::StrCat(topic_, " ", name_),
                    absl::StrCat(absl::StrJoin(volumes_, ", "), ": ", text), std::move(advice),
                    since});
  }

  bool AwaitsVolumes() const {
    return absl::c_any_of(conversions_, [this](const Conversion& one) {
      return one.app == mirror_.app && one.into_mirror && !one.error &&
             OpenMirrorOf(view_, one.app, one.host) == name_;
    });
  }

  std::string AdviceIfUnavailable() const {
    std::vector<std::string> commands;
    for (const std::string& host : mirror_.hosts()) {
      const model::MirrorReport* const report = FindMirrorReport(view_, name_, host);
      if (view_.IsLive(host) && report != nullptr && IsCompleteCopy(mirror_, host, *report))
        commands.push_back(absl::StrCat("`kvctl volume use ", volumes_[0], " ", host, " --force`"));
    }
    const bool fenced = absl::c_any_of(
        mirror_.hosts(), [this](const std::string& host) { return model::IsFenced(view_, host); });
    if (commands.empty() && fenced)
      return "No live host has a complete copy. Bring back only one fenced host at a time, and "
             "admit it with `kvctl node add`, or restore a backup.";
    if (commands.empty())
      return "No live host has a complete copy. Bring a host back, or restore a backup.";
    return absl::StrCat(
        fenced ? "Start no other fenced machine, and admit the host again with `kvctl node add`."
               : "Bring the host back.",
        " To continue from a copy and lose the writes that it lacks, run ",
        absl::StrJoin(commands, " or "), ". Without --force, the command only describes the loss.");
  }

  std::string AdviceIfNotCurrent(State state) const {
    if (state == State::kSyncing) return "Wait for the copy; `kvctl volume ls` shows its progress.";
    if (!mirror_.copy || model::IsFenced(view_, *mirror_.copy))
      return "Add or uncordon a host that can hold the second copy.";
    if (!view_.IsLive(*mirror_.copy))
      return "Bring " + *mirror_.copy + " back, or add a host that can hold the second copy.";
    return absl::StrCat("Check that both hosts allow TCP port ", mirror_.port(),
                        ", and read their agents' logs: `journalctl -u kvagent`.");
  }

  void AddState() {
    const MirrorStatus status = StatusOf(view_, name_);
    if (status.state == State::kUnavailable) {
      Add(Kind::kBlocked, status.detail, AdviceIfUnavailable(), status.since);
    } else if (status.state == State::kSwitching && !mirror_.problem) {
      Add(Kind::kUnderWay, status.detail,
          "If this lasts, read the agent's log on both hosts: `journalctl -u kvagent`.",
          status.since);
    } else if (status.state != State::kCurrent) {
      Add(mirror_.problem ? Kind::kBlocked : Kind::kUnderWay, status.detail,
          "The services cannot fail over until a second copy is current. " +
              AdviceIfNotCurrent(status.state),
          status.since);
    } else {
      AddObjectionToCopy();
    }
  }

  void AddObjectionToCopy() {
    const MirrorPlacement placement(view_, name_, mirror_);
    const auto objection = placement.ServiceObjection(*mirror_.copy);
    if (!objection) return;
    const auto obstacle = placement.FailOverObjection(*mirror_.copy);
    const auto host = view_.hosts().find(*mirror_.copy);
    const bool leaves = host != view_.hosts().end() && host->second.drained() && !mirror_.problem;
    Add(leaves ? Kind::kUnderWay : Kind::kNotice,
        absl::StrCat("the copy is current, but ", *mirror_.copy, " ",
                     obstacle.value_or(*objection)),
        obstacle ? "Not every service could start there after a fail-over."
                 : "The services could fail over to that host, but not be updated there.");
  }

  std::string MoveCommand(const std::string& host) const {
    return absl::StrCat("`kvctl volume move ", volumes_[0], " ", host, "`");
  }

  void AddDamage() {
    topic_ = "file system of mirror";
    if (!primary_->damaged) return;
    Add(Kind::kBlocked,
        absl::StrCat("the file system on ", mirror_.primary,
                     " has errors, and is read-only; `dmesg` there has the cause"),
        absl::StrCat("The next mount checks and repairs it: ",
                     mirror_.copy ? "run " + MoveCommand(*mirror_.copy) + ", or " : "",
                     "reboot the host."));
  }

  void AddSize() {
    constexpr int64_t kAlmostFull = 80;
    topic_ = "size of mirror";
    const auto app = view_.apps().find(mirror_.app);
    const bool is_deployed = app != view_.apps().end() && app->second.desired;
    const int64_t wanted =
        std::max(mirror_.bytes, is_deployed ? app->second.desired->mirror_bytes.value_or(0) : 0);
    const model::MirrorReport* const copy = FindMirrorReport(view_, name_, mirror_.copy);
    const int64_t size = std::max(primary_->saved.filesystem_bytes,
                                  copy != nullptr ? copy->saved.filesystem_bytes : 0);
    if (size > 0 && size < wanted) {
      Add(Kind::kUnderWay, "growing to " + SizeText(wanted) + ErrorsOf(view_, name_, mirror_),
          "Growth needs a current copy, and free space on both hosts.");
    }
    if (primary_->used_percent < kAlmostFull) return;
    if (primary_->few_inodes) {
      return Add(Kind::kNotice, absl::StrCat(*primary_->used_percent, "% of the inodes are used"),
                 "Delete files, or raise `x-size` by at least 128 MiB and run `kvctl up`.");
    }
    Add(Kind::kNotice,
        absl::StrCat(*primary_->used_percent, "% of ", SizeText(size > 0 ? size : wanted),
                     " are used"),
        "Raise `x-size` in the compose file, and run `kvctl up`.");
  }

  void AddNotices() {
    topic_ = "copy of mirror";
    for (const std::string& host : mirror_.kept) {
      Add(Kind::kNotice,
          host + " keeps a former copy, which may have writes that the valid one lacks",
          absl::StrCat("Read it with `kvctl volume cp --host ", host, " ", volumes_[0],
                       ":. saved/`, and discard it with `kvctl volume rm ", volumes_[0], " --host ",
                       host, "`."));
    }
    if (mirror_.move_error) {
      Add(Kind::kNotice, "the last move has failed: " + *mirror_.move_error,
          "Repeat the move. To dismiss this message, run " + MoveCommand(mirror_.primary) + ".");
    }
    const auto verified = LastVerification(view_, name_);
    if (!verified || verified->differing_bytes == 0) return;
    Add(Kind::kNotice,
        absl::StrCat("the copies differed in ", verified->differing_bytes,
                     " bytes at the last verification, and the primary's data was copied again"),
        "Check the disks of both hosts, and run `kvctl volume verify " + volumes_[0] + "`.");
  }

  const model::ClusterView& view_;
  const std::vector<Conversion>& conversions_;
  const std::string& name_;
  const model::Mirror& mirror_;
  const model::MirrorReport* const primary_;
  std::vector<Warning>& out_;
  std::vector<std::string> volumes_;
  const char* topic_ = "mirror";  // Of the next warning. Each topic has an alert of its own.
};

Warning WarningOf(const model::ClusterView& view, Conversion conversion) {
  std::string text = absl::StrJoin(conversion.volumes, ", ");
  const char* const goal = conversion.into_mirror ? "two copies" : "one copy";
  std::string progress;
  if (const auto id = FindMoveOf(view, *conversion.volumes.begin())) {
    const auto* const report = view.records().Find<model::MoveReport>({*id, conversion.host});
    if (report != nullptr && report->total >= (1 << 20))
      progress = absl::StrCat(": ", SizeText(report->bytes), " of ", SizeText(report->total));
  } else if (const auto name = OpenMirrorOf(view, conversion.app, conversion.host)) {
    const MirrorStatus status = StatusOf(view, *name);
    if (status.state == State::kCreating) progress = ": " + status.detail;
    if (status.state == State::kUnavailable) conversion.error = status.detail;
  }
  if (!conversion.error) {
    return {Warning::Kind::kUnderWay, conversion.app, "conversion of " + text,
            absl::StrCat(text, ": converting to ", goal, progress),
            "The conversion needs a ready application, and restarts its services once."};
  }
  return {Warning::Kind::kBlocked, conversion.app, "conversion of " + text,
          absl::StrCat(text, ": not converted to ", goal, ": ", *conversion.error),
          "Remove the cause, and run `kvctl up` again."};
}

void AddUnmirrored(const model::ClusterView& view, const model::AppId& app,
                   std::vector<Warning>& out) {
  std::set<std::string> names;
  for (const model::Allocation& slot : DesiredSlotsOf(view, app)) {
    for (const model::DataMount& mount : DataOf(slot)) {
      const auto record = view.resources().volumes().find(mount.name);
      if (mount.ephemeral || record == view.resources().volumes().end() || record->second.mirror)
        continue;
      if (record->second.owner.app() != app ||
          !GetsSecondCopy(mount, slot.volumes, &record->second))
        names.insert(mount.name);
    }
  }
  if (names.empty()) return;
  out.push_back({Warning::Kind::kNotice, app, "data of " + app.str(),
                 absl::StrJoin(names, ", ") + ": only one host has this data",
                 "Paths of a host, external volumes and volumes with driver_opts are not mirrored; "
                 "use a plain named volume."});
}

}  // namespace

const char* NameOf(MirrorStatus::State state) {
  constexpr const char* kNames[] = {"creating", "current",   "syncing",    "stale",
                                    "single",   "switching", "unavailable"};
  return kNames[static_cast<size_t>(state)];
}

MirrorStatus StatusOf(const model::ClusterView& view, const std::string& name) {
  const model::Mirror* const mirror = FindMirror(view, name);
  if (mirror == nullptr) return {State::kUnavailable, "the store has no record of the mirror"};
  MirrorStatus status = StateOf(view, name, *mirror);
  status.detail += ErrorsOf(view, name, *mirror);
  const auto* const copy = view.records().Find<model::CopyState>({name, mirror->primary});
  if (copy != nullptr && !copy->current && copy->term == mirror->term) status.since = copy->since;
  return status;
}

bool IsCompleteCopy(const model::Mirror& mirror, const std::string& host,
                    const model::MirrorReport& report) {
  // The damage of a disk error can be repaired. An unfinished resync leaves nothing to repair.
  const bool is_repairable = report.image == model::MirrorReport::Image::kBroken &&
                             (report.saved.WasPrimaryLast() ||
                              (host == mirror.primary && report.saved.started_term == mirror.term));
  return (report.image >= model::MirrorReport::Image::kOutdated || is_repairable) &&
         mirror.hosts().contains(host) &&
         (host != mirror.copy || report.saved.pairing == mirror.pairing);
}

std::optional<model::Verification> LastVerification(const model::ClusterView& view,
                                                    const std::string& name) {
  std::optional<model::Verification> last;
  const model::Mirror* const mirror = FindMirror(view, name);
  if (mirror == nullptr) return last;
  for (const std::string& host : mirror->hosts()) {
    const model::MirrorReport* const report = FindMirrorReport(view, name, host);
    if (report != nullptr && report->saved.verified &&
        (!last || report->saved.verified->at > last->at))
      last = report->saved.verified;
  }
  return last;
}

std::vector<Warning> WarningsIn(const model::ClusterView& view) {
  std::vector<Warning> warnings;
  const std::vector<Conversion> conversions = PendingConversions(view);
  for (const auto& [key, mirror] : view.records().Of<model::Mirror>()) {
    if (mirror.formatted && !mirror.removed)
      MirrorWarnings(view, key.name, conversions, warnings).AddAll();
  }
  for (const Conversion& conversion : conversions) warnings.push_back(WarningOf(view, conversion));
  for (const auto& [id, app] : view.apps()) {
    if (app.desired && app.desired->copies == 2) AddUnmirrored(view, id, warnings);
  }
  return warnings;
}

}  // namespace keelson::mirror
