// The calls of Repository that check the index or delete files.
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/drivers/restic/child.h"
#include "cluster/drivers/restic/command.h"
#include "cluster/drivers/restic/errors.h"
#include "cluster/drivers/restic/repository.h"

namespace keelson::restic {

absl::Status Repository::RepairIndex(absl::Status* loss, const Control& control) const {
  if (is_append_only()) return CheckIndex(loss, control);
  std::string messages;
  // Since 0.16 this is another name of `repair index`.
  const absl::Status ran =
      RunCommand(access_, options_, {.words = {"rebuild-index"}, .messages = &messages}, control);
  loss->Update(FindLostPack(location(), messages));
  return absl::IsFailedPrecondition(ran) ? CheckIndex(loss, control) : ran;
}

absl::Status Repository::CheckIndex(absl::Status* loss, const Control& control) const {
  std::string printed;
  std::string messages;
  // The rest of the check reads all earlier snapshots, on which a new one does not depend.
  const Sink until_snapshots = [&printed](std::string_view part) {
    const bool is_done = absl::StrContains(printed.append(part), "check snapshots, trees");
    return is_done ? absl::OutOfRangeError("the index is checked") : absl::OkStatus();
  };
  const Command command{.words = {"check", "--no-lock", "--with-cache"},
                        .output = until_snapshots,
                        .messages = &messages};
  const absl::Status ran = RunCommand(access_, options_, command, control);
  const absl::Status lost = FindLostPack(location(), messages);
  if (lost.ok()) return absl::IsOutOfRange(ran) ? absl::OkStatus() : ran;
  loss->Update(lost);
  return absl::DataLossError(
      absl::StrCat(lost.message(),
                   "; new backups need `restic rebuild-index`, with credentials that may delete"));
}

absl::Status Repository::Discard(const std::vector<std::string>& ids,
                                 const Control& control) const {
  if (!is_append_only() && Remove(ids, control).ok()) return absl::OkStatus();
  const auto all = ListAll({}, control, nullptr).value_or(std::vector<Snapshot>());
  for (const std::string& id : ids) {
    // Release d3e5289 and `restic restore latest` know no marks. They choose the newest snapshot
    // with the right tags, so they get the mark, and find no data instead of invalid data.
    NewSnapshot mark;
    for (const Snapshot& one : all) {
      if (one.id.starts_with(id)) mark = {one.host, one.tags, one.time + absl::Seconds(1)};
    }
    mark.tags["mark"] = kDiscardMark;
    mark.tags["snapshot"] = id;
    const Source content = [&id](const Sink& sink) { return sink(id); };
    KEELSON_TRY(BackupStream("discarded-by-keelson", content, mark, control).status());
  }
  return absl::OkStatus();
}

absl::Status Repository::Retag(const std::vector<std::string>& ids, const std::string& from,
                               const std::string& to, const Control& control) const {
  // Without ids, restic would change all snapshots.
  if (ids.empty()) return absl::OkStatus();
  std::string messages;
  Command command{.words = {"tag", "--remove=" + from, "--add=" + to}, .messages = &messages};
  for (const std::string& id : ids) {
    KEELSON_TRY(CheckId(id));
    command.words.push_back(id);
  }
  KEELSON_TRY(RunCommand(access_, options_, command, control));
  // restic exits with 0 even if a snapshot keeps its tags.
  return absl::StrContains(messages, "unable to modify") ? Diagnose(location(), 1, messages)
                                                         : absl::OkStatus();
}

absl::Status Repository::Remove(const std::vector<std::string>& ids, const Control& control) const {
  if (ids.empty()) return absl::OkStatus();
  std::string messages;
  Command command{.words = {"forget"}, .messages = &messages};
  for (const std::string& id : ids) {
    KEELSON_TRY(CheckId(id));
    command.words.push_back(id);
  }
  KEELSON_TRY(RunCommand(access_, options_, command, control));
  // 0.18 exits with 0 even if a snapshot stays.
  return absl::StrContains(messages, "unable to remove") ? Diagnose(location(), 1, messages)
                                                         : absl::OkStatus();
}

absl::Status Repository::Prune(const Control& control) const {
  return RunCommand(access_, options_, {.words = {"prune"}}, control);
}

absl::Status Repository::Unlock(Locks locks, const Control& control) const {
  const auto run = [&](const Command& command) {
    return RunCommand(access_, options_, command, control);
  };
  KEELSON_TRY(run({.words = {"unlock"}}));
  if (locks == Locks::kStale) return absl::OkStatus();

  std::string listed;
  KEELSON_TRY(
      run({.words = {"list", "--quiet", "--no-lock", "locks"}, .output = AppendTo(&listed)}));
  const std::vector<std::string> ids = absl::StrSplit(listed, '\n', absl::SkipEmpty());
  // restic cannot remove a single lock. One that cannot be read may be a user's that was just
  // renewed.
  for (const std::string& id : ids) {
    KEELSON_TRY(CheckId(id));
    std::string text;
    run({.words = {"cat", "--quiet", "--no-lock", "lock", id}, .output = AppendTo(&text)})
        .IgnoreError();
    const auto lock = ParseJson(text);
    if (!lock.ok() || !lock->TextOf("hostname").starts_with(kOwnHostPrefix))
      return absl::OkStatus();
  }
  return ids.empty() ? absl::OkStatus() : run({.words = {"unlock", "--remove-all"}});
}

absl::Status Repository::DespiteOwnLocks(const std::function<absl::Status()>& work,
                                         const Control& control) const {
  if (absl::Status first = work(); !absl::IsAborted(first)) return first;
  KEELSON_TRY(Unlock(Locks::kOwn, control));
  return work();
}

}  // namespace keelson::restic
