#include "storage/wal/salvage.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "storage/wal/group_search.h"
#include "storage/wal/segment_chain.h"
#include "storage/wal/segment_reader.h"

namespace keelson::storage {
namespace {

// Bounds the memory for entries of which only the index is known.
constexpr uint64_t kMaxLostEntries = 1 << 21;

// Replays groups into a log that may have damaged entries.
class Salvage {
 public:
  Salvage(raft::EntryId applied, SalvagedLog* log) : applied_(applied), log_(*log) {
    Reset(applied);
  }

  absl::Status Replay(const FoundGroup& group, SegmentReader& reader) {
    const GroupFrame& frame = group.frame;
    const bool follows = previous_ != 0 && frame.follows == previous_;
    const bool revoted = frame.hard.term == log_.hard.term && !log_.hard.vote.IsNone() &&
                         frame.hard.vote != log_.hard.vote;
    // A group before a gap may have been given up, and its term and vote with it.
    const bool goes_back = follows && (frame.hard.term < log_.hard.term || revoted);
    if (!follows && previous_ != 0) log_.damaged_files.insert(previous_path_);
    previous_path_ = group.segment->path();
    if (goes_back || !(follows ? Continue(frame) : BridgeGap(frame))) {
      return WalDamage(*group.segment, group.offset, "a group contradicts the log before it");
    }
    previous_ = frame.number;
    log_.hard = frame.hard;
    return ReadEntries(group, reader);
  }

  // Terms never fall along a log, and never exceed the member's term.
  void InferTerms() {
    for (auto known = log_.entries.begin(); known != log_.entries.end();) {
      const auto next = std::find_if(known + 1, log_.entries.end(),
                                     [](const SalvagedEntry& e) { return !e.entry.term.IsNone(); });
      const raft::Term term = next == log_.entries.end() ? log_.hard.term : next->entry.term;
      if (term == known->entry.term) {
        std::for_each(known, next, [term](SalvagedEntry& e) { e.entry.term = term; });
      }
      known = next;
    }
  }

  // Moves the base past the damaged entries that the store holds.
  absl::Status DropAppliedDamage() {
    raft::Index base = first();
    for (raft::Index i = base.Next(); i <= std::min(last(), applied_.index); i = i.Next()) {
      if (!At(i).intact) base = i;
    }
    if (base == first()) return absl::OkStatus();
    while (base < std::min(last(), applied_.index) && At(base).entry.term.IsNone()) {
      base = base.Next();
    }
    if (At(base).entry.term.IsNone()) {  // only at the applied index or at the end
      // A store that came as a snapshot may contradict entries that the log has not committed.
      if (base != applied_.index || log_.hard.commit < base) {
        return absl::DataLossError("the term of a damaged entry is unknown");
      }
      At(base).entry.term = applied_.term;
    }
    while (first() < base) log_.entries.pop_front();
    return absl::OkStatus();
  }

  // The store may have applied entries, or a snapshot, that were in the lost end.
  void CatchUpWithStore() {
    if (applied_.index < first()) return;
    if (applied_.index > last() || At(applied_.index).entry.term != applied_.term) {
      Reset(applied_);
    }
    if (log_.hard.term < applied_.term) log_.hard = {applied_.term, raft::NodeId(), applied_.index};
    log_.hard.commit = std::clamp(log_.hard.commit, applied_.index, last());
  }

 private:
  raft::Index first() const { return log_.entries.front().entry.index; }
  raft::Index last() const { return log_.entries.back().entry.index; }
  SalvagedEntry& At(raft::Index index) { return log_.entries[index - first()]; }

  void Reset(raft::EntryId base) {
    log_.entries.clear();
    log_.entries.push_back({.entry = {.term = base.term, .index = base.index}});
  }

  // Makes `index` the last one, by removing entries or by adding unknown ones.
  void EndAt(raft::Index index) {
    while (last() > index) log_.entries.pop_back();
    while (last() < index) log_.entries.push_back({.entry = {.index = last().Next()}});
  }

  // Follows the rules of LogIndex::BeginGroup.
  bool Continue(const GroupFrame& frame) {
    const raft::EntryId prev = frame.prev;
    if (frame.resets_log || prev.index < first()) {
      Reset(prev);
      return true;
    }
    if (prev.index > last() || (frame.entries == 0 && prev.index != last())) return false;
    EndAt(prev.index);
    raft::Term& term = At(prev.index).entry.term;
    if (term.IsNone()) term = prev.term;
    return term == prev.term;
  }

  // Lost groups may have replaced entries. An entry is kept only if it was committed, or if the
  // leader that appended frame.prev also appended this entry or a later one that is still here.
  bool BridgeGap(const GroupFrame& frame) {
    const raft::EntryId prev = frame.prev;
    if (frame.resets_log || prev.index <= std::max(first(), applied_.index)) {
      Reset(prev);
      return true;
    }
    raft::Index keep = std::min(last(), prev.index);
    while (keep > std::max(first(), log_.hard.commit) && At(keep).entry.term != prev.term) {
      keep = keep.Prev();
    }
    EndAt(keep);
    if (keep < applied_.index) Reset(applied_);
    if (prev.index - last() > kMaxLostEntries) return false;
    EndAt(prev.index);
    return Continue(frame);
  }

  // After a damaged head the next one is searched byte by byte. Its checksum covers its offset.
  absl::Status ReadEntries(const FoundGroup& group, SegmentReader& reader) {
    const GroupFrame& frame = group.frame;
    const raft::Index end = frame.prev.index + frame.entries;
    uint32_t intact = 0;
    uint64_t at = group.offset + kFrameBytes;
    while (at + kEntryHeadBytes <= group.offset + frame.bytes) {
      EntryView view;
      std::optional<RecordDamage> damage;
      absl::Status status = reader.Entry(frame, group.offset, at, &view, &damage);
      if (!status.ok()) return status;
      const raft::EntryId id = view.head.id;
      if (id.index <= last() || id.index > end) {
        ++at;
        continue;
      }
      EndAt(id.index);
      SalvagedEntry& found = At(id.index);
      found.entry = {id.term, id.index, view.head.type, view.head.content_checksum};
      found.has_head = true;
      found.intact = !damage.has_value();
      if (found.intact) found.entry.payload = std::make_shared<const std::string>(view.payload);
      if (found.intact) ++intact;
      at += view.head.record_bytes();
    }
    EndAt(end);
    if (intact < frame.entries) log_.damaged_files.insert(group.segment->path());
    return absl::OkStatus();
  }

  const raft::EntryId applied_;
  SalvagedLog& log_;
  uint64_t previous_ = 0;  // the group that was replayed last
  std::string previous_path_;
};

}  // namespace

bool SalvagedLog::IsComplete() const {
  return !end_is_lost && std::all_of(entries.begin() + 1, entries.end(),
                                     [](const SalvagedEntry& entry) { return entry.intact; });
}

absl::StatusOr<SalvagedLog> SalvageLog(const SegmentPlan& plan,
                                       const std::vector<std::string>& names,
                                       const DurableEvidence& evidence, raft::EntryId applied) {
  SalvagedLog log;
  std::vector<std::shared_ptr<Segment>> segments;
  for (const std::string& name : names) {
    auto segment = OpenRestOfSegment(plan, name);
    if (!segment.ok()) return segment.status();
    uint64_t sequence = 0;
    ParseSegmentFileName(name, &sequence);
    log.highest_sequence = std::max(log.highest_sequence, sequence);
    if (*segment == nullptr || (*segment)->is_truncated)
      log.damaged_files.insert(JoinPath(plan.dir, name));
    segments.push_back(*std::move(segment));
  }
  auto groups = SearchGroups(segments, evidence.group);
  if (!groups.ok()) return groups.status();
  log.highest_group = groups->highest_group;
  log.damaged_files.merge(groups->damaged_files);
  log.end_is_lost = groups->end_is_lost;
  Salvage salvage(applied, &log);
  std::optional<SegmentReader> reader;
  const Segment* reading = nullptr;
  for (const FoundGroup& group : groups->chain) {
    if (std::exchange(reading, group.segment.get()) != group.segment.get()) {
      reader.emplace(reading, kRecoveryWindowBytes);
    }
    if (auto status = salvage.Replay(group, *reader); !status.ok()) return status;
  }
  salvage.InferTerms();
  if (log.end_is_lost) salvage.CatchUpWithStore();
  if (auto status = salvage.DropAppliedDamage(); !status.ok()) return status;
  return log;
}

}  // namespace keelson::storage
