#include "storage/wal/rebuild.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "storage/wal/set_aside.h"

namespace keelson::storage {
namespace {

constexpr char kEvidenceSuffix[] = ".damaged";
constexpr size_t kMaxEvidenceFiles = 2;
constexpr size_t kRebuiltGroupBytes = 64 << 10;

// Returns the message without the advice that follows it.
std::string CauseOf(const absl::Status& status) {
  return std::string(status.message().substr(0, status.message().find("; ")));
}

// Appends a group with the entries from position `next` on, and returns the position after them.
size_t AppendRebuiltGroup(const SalvagedLog& log, size_t next, GroupFrame frame, uint64_t salt,
                          std::string* file) {
  std::string records;
  frame.prev = log.entries[next - 1].entry.id();
  for (; next < log.entries.size() && records.size() < kRebuiltGroupBytes; ++next) {
    const raft::Entry& entry = log.entries[next].entry;
    KEELSON_CHECK(raft::ContentChecksum(entry) == entry.checksum, "only intact entries are kept");
    const auto bytes = static_cast<uint32_t>(entry.bytes().size());
    AppendEntryHead({entry.id(), entry.type, bytes, entry.checksum},
                    {salt, frame.number, file->size() + kFrameBytes + records.size()}, &records);
    records.append(entry.bytes());
    ++frame.entries;
  }
  frame.bytes += static_cast<uint32_t>(records.size());
  AppendFrame(frame, {.salt = salt, .offset = file->size()}, file);
  file->append(records);
  file->resize(PadToSector(file->size()));
  return next;
}

// The first group follows no other one, so recovery takes this segment for the whole log. The last
// group is empty and proves the others durable.
std::string EncodeRebuiltSegment(const SalvagedLog& log, SegmentHeader header) {
  GroupFrame frame;
  frame.number = log.highest_group + 1;
  frame.hard = log.hard;
  std::string file(kStampOffset, '\0');
  AppendStampSector(header.salt, frame.number, &file);
  for (size_t next = 1, before = 0; next != before;
       frame.durable = frame.follows = frame.number++) {
    before = std::exchange(next, AppendRebuiltGroup(log, next, frame, header.salt, &file));
  }
  header.area_bytes = file.size() - kAreaOffset;
  file.replace(0, kStampOffset, EncodeHeaderPage(header), 0, kStampOffset);
  return file;
}

absl::Status WriteRebuiltSegment(FileSystem& fs, const std::string& path, std::string_view bytes) {
  const std::string unfinished = path + std::string(kUnfinishedSuffix);
  auto file = fs.Open(unfinished, OpenMode::kCreateOrTruncate);
  if (!file.ok()) return file.status();
  absl::Status status = (*file)->WriteAt(0, bytes);
  if (status.ok()) status = (*file)->Sync();
  if (status.ok()) status = fs.Rename(unfinished, path);
  return status.ok() ? fs.SyncDirectory(ParentDirectory(path)) : status;
}

// Moves the entries from the first damaged one on out of `log`, together with what an unfinished
// earlier repair has set aside. `commit` is the highest commit index that the member has known.
absl::Status SetEndAside(FileSystem& fs, const std::string& dir, WalIdentity identity,
                         const std::string& cause, raft::Index commit, SalvagedLog* log) {
  auto earlier = ReadSetAside(fs, dir, identity);
  if (!earlier.ok()) return earlier.status();
  const raft::EntryId last = log->entries.back().entry.id();
  // A lost group may have replaced uncommitted entries.
  const auto is_doubtful = [log](const SalvagedEntry& kept) {
    return !kept.intact || (log->end_is_lost && kept.entry.index > log->hard.commit);
  };
  const auto damaged = std::find_if(log->entries.begin() + 1, log->entries.end(), is_doubtful);
  SetAside aside{.promised = {last.term.IsNone() ? log->hard.term : last.term, last.index},
                 .commit = log->end_is_lost ? commit : std::min(commit, last.index),
                 .cause = cause,
                 .entries = {damaged - 1, log->entries.end()}};
  if (log->end_is_lost) aside.promised = kUnknownEnd;
  log->entries.erase(damaged, log->entries.end());
  if (earlier->has_value()) {
    SetAside& before = **earlier;
    aside.promised = std::max(aside.promised, before.promised);
    aside.commit = std::max(aside.commit, before.commit);
    const SalvagedEntry* kept = before.Find(last.index);
    if (kept != nullptr && !last.term.IsNone() && kept->entry.id() == last) {
      while ((kept = before.Find(kept->entry.index.Next())) != nullptr) {
        aside.entries.push_back(*kept);
      }
    }
  }
  return WriteSetAside(fs, dir, identity, aside);
}

// Removes the old segments, but keeps the newest damaged ones under other names.
absl::Status RemoveOldSegments(FileSystem& fs, const std::string& dir,
                               const std::vector<std::string>& names, const SalvagedLog& log) {
  std::vector<std::string> evidence;
  for (const std::string& name : names) {
    const std::string path = JoinPath(dir, name);
    absl::Status status;
    uint64_t sequence = 0;
    if (log.damaged_files.contains(path)) {
      status = fs.Rename(path, evidence.emplace_back(path + kEvidenceSuffix));
    } else if (ParseSegmentFileName(name, &sequence)) {
      status = fs.Remove(path);
    } else if (name.ends_with(kEvidenceSuffix)) {
      evidence.push_back(path);
    }
    if (!status.ok()) return status;
  }
  for (size_t i = 0; i + kMaxEvidenceFiles < evidence.size(); ++i) {
    if (auto status = fs.Remove(evidence[i]); !status.ok()) return status;
  }
  return fs.SyncDirectory(dir);
}

}  // namespace

absl::Status RebuildLog(FileSystem& fs, const std::string& dir, const WalOptions& options,
                        const RebuildOptions& rebuild) {
  const auto names = fs.List(dir);
  if (!names.ok()) return names.status();
  std::vector<std::string> segments;
  uint64_t sequence = 0;
  for (const std::string& name : *names) {
    if (ParseSegmentFileName(name, &sequence)) segments.push_back(name);
  }
  std::vector<std::string> notes;
  const auto commit = CommitFile::OpenExisting(&fs, dir, options.identity, &notes);
  if (!commit.ok()) return commit.status();
  DurableEvidence evidence = options.known;
  if (*commit != nullptr) evidence.group = std::max(evidence.group, (*commit)->durable());
  SegmentPlan plan;
  plan.fs = &fs;
  plan.dir = dir;
  plan.identity = options.identity;
  auto log = SalvageLog(plan, segments, evidence, rebuild.applied);
  if (!log.ok()) return log.status();
  if (log->damaged_files.empty()) {
    return absl::DataLossError(absl::StrCat("the log in '", dir, "' has no damaged record"));
  }
  if (log->entries.front().entry.index > rebuild.applied.index ||
      !(log->IsComplete() || (rebuild.may_fetch && rebuild.may_fetch(*log)))) {
    return absl::DataLossError(
        absl::StrCat("the log in '", dir, "' has lost entries that the store does not hold"));
  }
  const raft::Index committed =
      std::max(log->hard.commit, *commit != nullptr ? (*commit)->commit() : raft::Index());
  if (!log->IsComplete()) {
    absl::Status kept = SetEndAside(fs, dir, options.identity, rebuild.cause, committed, &*log);
    if (!kept.ok()) return kept;
  }
  log->hard.commit = std::min(committed, log->entries.back().entry.index);
  SegmentHeader header;
  header.identity = options.identity;
  header.sequence = log->highest_sequence + 1;
  header.salt = options.random();
  const absl::Status status = WriteRebuiltSegment(
      fs, JoinPath(dir, SegmentFileName(header.sequence)), EncodeRebuiltSegment(*log, header));
  return status.ok() ? RemoveOldSegments(fs, dir, *names, *log) : status;
}

absl::StatusOr<std::unique_ptr<Wal>> OpenOrRebuildLog(FileSystem* fs, const std::string& dir,
                                                      const WalOptions& options,
                                                      RebuildOptions rebuild, WalRecovery* found) {
  auto wal = Wal::Open(fs, dir, options, found);
  // WalDamage begins its message with these words. A failing disk is not tried again.
  const std::string damage(wal.status().message());
  if (!absl::IsDataLoss(wal.status()) || !damage.starts_with("log segment '")) return wal;
  rebuild.cause = CauseOf(wal.status());
  const absl::Status rebuilt = RebuildLog(*fs, dir, options, rebuild);
  if (absl::IsResourceExhausted(rebuilt)) return rebuilt;
  if (!rebuilt.ok()) {
    if (CauseOf(rebuilt) == rebuild.cause) return wal;
    return absl::DataLossError(
        absl::StrCat(damage, " (the log cannot be rebuilt: ", CauseOf(rebuilt), ")"));
  }
  auto reopened = Wal::Open(fs, dir, options, found);
  found->rebuilt = true;
  found->notes.push_back(absl::StrCat("rebuilt the damaged log: ", CauseOf(wal.status()),
                                      "; the damaged file is kept as *", kEvidenceSuffix,
                                      "; check the disk"));
  return reopened;
}

}  // namespace keelson::storage
