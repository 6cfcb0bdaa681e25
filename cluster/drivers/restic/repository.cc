#include "cluster/drivers/restic/repository.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "base/try.h"
#include "cluster/drivers/restic/attributes.h"
#include "cluster/drivers/restic/command.h"
#include "cluster/drivers/restic/errors.h"

namespace keelson::restic {
namespace {

// restic splits tags at commas and trims blanks, so those get C escapes too.
void AddTagFlag(const Tags& tags, std::vector<std::string>* words) {
  std::vector<std::string> texts;
  texts.reserve(tags.size());
  for (const auto& [name, value] : tags) {
    texts.push_back(absl::StrCat(
        name, "=", absl::StrReplaceAll(absl::CEscape(value), {{",", "\\054"}, {" ", "\\040"}})));
  }
  if (!texts.empty()) words->push_back("--tag=" + absl::StrJoin(texts, ","));
}

std::optional<Snapshot> ReadSnapshot(const JsonValue& json) {
  Snapshot snapshot{.id = json.TextOf("id"), .host = json.TextOf("hostname")};
  if (!absl::ParseTime(absl::RFC3339_full, json.TextOf("time"), &snapshot.time, nullptr)) {
    return std::nullopt;
  }
  for (const std::string& tag : json.TextsOf("tags")) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(tag, absl::MaxSplits('=', 1));
    std::string value;
    snapshot.tags[parts.first] = absl::CUnescape(parts.second, &value) ? value : parts.second;
  }
  return snapshot;
}

absl::Status UnknownOutput(const Location& location) {
  return absl::UnknownError(location.ToString() +
                            ": the output of restic is not understood; 0.14 or later is needed");
}

bool HasEntry(const std::string& directory, const std::string& name) {
  std::error_code error;
  return exists(std::filesystem::symlink_status(directory + "/" + name, error));
}

// Reads the lines of `restic backup --json`.
Sink BackupReader(const Control& control, std::optional<Saved>* saved) {
  return JsonLines([&control, saved](const JsonValue& line) {
    const std::string type = line.TextOf("message_type");
    if (type == "summary" && !line.TextOf("snapshot_id").empty()) {
      *saved = Saved{line.TextOf("snapshot_id").substr(0, 8), line.IntOf("total_bytes_processed"),
                     line.IntOf("data_added")};
    } else if (type == "status" && control.progress) {
      Progress progress{.bytes = line.IntOf("bytes_done")};
      if (const int64_t total = line.IntOf("total_bytes")) progress.total_bytes = total;
      control.progress(progress);
    }
    return absl::OkStatus();
  });
}

struct Discarded {
  std::vector<std::string> hidden;
  std::vector<std::string> marks;
};

Discarded TakeDiscarded(std::vector<Snapshot>& snapshots) {
  constexpr size_t kShortId = 8;
  Discarded taken;
  std::set<std::string> marked;
  std::erase_if(snapshots, [&](const Snapshot& one) {
    const auto mark = one.tags.find("mark");
    if (mark == one.tags.end() || mark->second != kDiscardMark || !one.tags.contains("snapshot"))
      return false;
    marked.insert(one.tags.at("snapshot"));
    taken.marks.push_back(one.id);
    return true;
  });
  std::erase_if(snapshots, [&](const Snapshot& one) {
    if (!marked.contains(one.id) && !marked.contains(one.id.substr(0, kShortId))) return false;
    taken.hidden.push_back(one.id);
    return true;
  });
  return taken;
}

absl::StatusOr<Saved> Save(const Access& access, const Options& options, Command command,
                           const NewSnapshot& snapshot, const Control& control) {
  std::vector<std::string> words = {"backup", "--json", "--host=" + snapshot.host};
  AddTagFlag(snapshot.tags, &words);
  if (snapshot.time) {
    words.push_back(absl::FormatTime("--time=%Y-%m-%d %T", *snapshot.time, absl::UTCTimeZone()));
  }
  command.words.insert(command.words.begin(), words.begin(), words.end());
  std::optional<Saved> saved;
  command.output = BackupReader(control, &saved);
  const absl::Status status = RunCommand(access, options, command, control);
  if (saved && absl::IsDataLoss(status) && !Repository(access, options).Discard({saved->id}).ok()) {
    return absl::DataLossError(absl::StrCat(
        status.message(), "; remove the incomplete snapshot with `restic forget ", saved->id, "`"));
  }
  if (!status.ok()) return status;
  if (!saved) return UnknownOutput(access.location);
  return *saved;
}

bool KeepsBinaryLinks(const Access& access, const Options& options) {
  std::string text;
  return RunCommand(access, options, {.words = {"version"}, .output = AppendTo(&text)}, {}).ok() &&
         !text.starts_with("restic 0.14.") && !text.starts_with("restic 0.15.");
}

}  // namespace

absl::Status Repository::Open(const Control& control) const {
  return RunCommand(access_, options_,
                    {.words = {"cat", "--no-lock", "config"}, .short_timeout = true}, control);
}

absl::Status Repository::Init(const Control& control) const {
  if (absl::Status opened = Open(control); !absl::IsNotFound(opened)) return opened;
  return RunCommand(access_, options_, {.words = {"init"}}, control);
}

absl::StatusOr<Saved> Repository::Backup(const std::string& directory,
                                         const std::vector<std::string>& names,
                                         const NewSnapshot& snapshot,
                                         const Control& control) const {
  Command command{.words = {"--"}, .directory = directory};
  int64_t attributes = 0;
  int64_t binary_links = 0;
  for (const std::string& name : names) {
    // restic would skip it, and exit with 0.
    if (!HasEntry(directory, name)) {
      return absl::DataLossError(absl::StrCat(directory, "/", name, " does not exist"));
    }
    command.words.push_back(name);
    const TreeSurvey survey = SurveyTree(absl::StrCat(directory, "/", name));
    attributes += survey.attributes;
    binary_links += survey.binary_links;
  }
  NewSnapshot counted = snapshot;
  if (attributes > 0) counted.tags[kAttributesTag] = absl::StrCat(attributes);
  auto saved = Save(access_, options_, command, counted, control);
  if (absl::IsDataLoss(saved.status())) {
    // restic also fails if it compares the files with a snapshot that has lost some of its data.
    command.words.insert(command.words.begin(), "--force");
    saved = Save(access_, options_, std::move(command), counted, control);
  }
  if (saved.ok() && binary_links > 0 && !KeepsBinaryLinks(access_, options_))
    saved->altered_links = binary_links;
  return saved;
}

absl::StatusOr<Saved> Repository::BackupStream(const std::string& name, const Source& source,
                                               const NewSnapshot& snapshot,
                                               const Control& control) const {
  const Source checked = [&](const Sink& sink) {
    bool empty = true;
    absl::Status status = source([&](std::string_view part) {
      empty = empty && part.empty();
      return sink(part);
    });
    if (empty) status.Update(absl::FailedPreconditionError(name + " is empty, and was not saved"));
    return status;
  };
  return Save(access_, options_,
              {.words = {"--force", "--stdin", "--stdin-filename=" + name}, .input = checked},
              snapshot, control);
}

absl::StatusOr<std::vector<Snapshot>> Repository::ListAll(const Tags& tags, const Control& control,
                                                          absl::Status* skipped) const {
  std::string text;
  std::string messages;
  Command command{.words = {"snapshots", "--no-lock", "--json"},
                  .output = AppendTo(&text),
                  .messages = &messages};
  AddTagFlag(tags, &command.words);
  if (!tags.empty()) AddTagFlag({{"mark", kDiscardMark}}, &command.words);
  if (absl::Status ran = RunCommand(access_, options_, command, control); !ran.ok()) return ran;
  if (skipped != nullptr) *skipped = FindSkippedSnapshot(location(), messages);
  const auto json = ParseJson(text);
  if (!json.ok()) return UnknownOutput(location());
  std::vector<Snapshot> snapshots;
  for (const JsonValue& item : json->items) {
    auto snapshot = ReadSnapshot(item);
    if (!snapshot) return UnknownOutput(location());
    snapshots.push_back(*std::move(snapshot));
  }
  return snapshots;
}

absl::Status Repository::RemoveDiscarded(const Control& control) const {
  absl::Status skipped;
  KEELSON_TRY_VALUE(snapshots, ListAll({}, control, &skipped));
  const Discarded discarded = TakeDiscarded(snapshots);
  KEELSON_TRY(Remove(discarded.hidden, control));
  // A mark may be that of a snapshot which cannot be read just now.
  return skipped.ok() ? Remove(discarded.marks, control) : absl::OkStatus();
}

absl::StatusOr<std::vector<Snapshot>> Repository::Snapshots(const Tags& tags,
                                                            const Control& control,
                                                            absl::Status* skipped) const {
  auto snapshots = ListAll(tags, control, skipped);
  if (!snapshots.ok()) return snapshots;
  TakeDiscarded(*snapshots);
  std::sort(snapshots->begin(), snapshots->end(), [](const Snapshot& a, const Snapshot& b) {
    return a.time != b.time ? a.time < b.time : a.id < b.id;
  });
  return snapshots;
}

absl::StatusOr<Repository::Size> Repository::RestoredSize(const std::string& id,
                                                          const Control& control) const {
  if (absl::Status valid = CheckId(id); !valid.ok()) return valid;
  absl::StatusOr<Size> size = UnknownOutput(location());
  // 0.19.0 also prints its progress.
  const Sink read = JsonLines([&size](const JsonValue& line) {
    if (line.Find("total_size") != nullptr)
      size = Size{line.IntOf("total_size"), line.IntOf("total_file_count")};
    return absl::OkStatus();
  });
  const Command command{.words = {"stats", "--no-lock", "--json", "--mode=restore-size", id},
                        .output = read};
  if (absl::Status ran = RunCommand(access_, options_, command, control); !ran.ok()) return ran;
  return size;
}

bool Repository::RestoresHoles() const {
  std::string help;
  const Command command{.words = {"restore", "--help"}, .output = AppendTo(&help)};
  return RunCommand(access_, options_, command, {}).ok() &&
         help.find("--sparse") != std::string::npos;
}

absl::Status Repository::Restore(const std::string& id, const std::string& directory,
                                 const std::optional<std::string>& only, const Control& control,
                                 Zeros zeros) const {
  if (absl::Status valid = CheckId(id); !valid.ok()) return valid;
  Command command{.words = {"restore", "--no-lock", "--target=" + directory, id},
                  .directory = ".",
                  .report_writes = true};
  if (zeros == Zeros::kHoles) command.words.emplace_back("--sparse");
  if (only) {
    command.words.push_back(
        "--include=/" +
        absl::StrReplaceAll(*only, {{"\\", "\\\\"}, {"*", "\\*"}, {"?", "\\?"}, {"[", "\\["}}));
  }
  const auto run = [&](const Command& one) { return RunCommand(access_, options_, one, control); };
  if (absl::Status status = run(command); !status.ok() || !only) return status;
  if (HasEntry(directory, *only)) return CheckAttributesAlong({run, id, directory}, *only);
  return absl::NotFoundError(
      absl::StrCat(location().ToString(), ": the snapshot ", id, " does not contain ", *only));
}

absl::Status Repository::Dump(const std::string& id, const std::string& name, const Sink& sink,
                              const Control& control) const {
  if (absl::Status valid = CheckId(id); !valid.ok()) return valid;
  return RunCommand(
      access_, options_,
      {.words = {"dump", "--no-lock", id, "/" + name}, .output = sink, .report_writes = true},
      control);
}

}  // namespace keelson::restic
