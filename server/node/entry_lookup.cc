#include "server/node/entry_lookup.h"

#include <algorithm>
#include <utility>

namespace keelson::server {
namespace {

// The log, continued by the entries that are set aside if they attach to its end.
class WholeLog {
 public:
  WholeLog(storage::Wal& wal, std::optional<storage::SetAside>& aside) : wal_(wal) {
    const storage::SalvagedEntry* const joint = aside ? aside->Find(wal.last().index) : nullptr;
    if (joint != nullptr && joint->entry.id() == wal.last()) aside_ = &*aside;
  }

  raft::EntryId last() const {
    return aside_ != nullptr ? aside_->entries.back().entry.id() : wal_.last();
  }

  // Returns none if the term is unknown.
  raft::Term TermAt(raft::Index index) const {
    if (index <= wal_.last().index) return wal_.TermAt(index).value_or(raft::Term());
    return index <= last().index ? aside_->Find(index)->entry.term : raft::Term();
  }

  // Returns the intact entries at the start of [first, limit].
  std::vector<raft::Entry> Read(raft::Index first, raft::Index limit, size_t max_bytes) const {
    if (first <= wal_.last().index) {
      auto read = wal_.Read(first, limit.Next(), max_bytes);
      if (absl::IsDataLoss(read.status())) read = wal_.Read(first, first.Next(), max_bytes);
      return std::move(read).value_or(std::vector<raft::Entry>());
    }
    std::vector<raft::Entry> entries;
    size_t bytes = 0;
    for (raft::Index i = first; i <= limit && bytes < max_bytes; i = i.Next()) {
      if (!aside_->Find(i)->intact) break;
      bytes += raft::EntryCost(entries.emplace_back(aside_->Find(i)->entry));
    }
    return entries;
  }

 private:
  storage::Wal& wal_;
  storage::SetAside* aside_ = nullptr;
};

}  // namespace

EntriesResponse LookUpEntries(const EntriesRequest& request, storage::Wal& wal,
                              std::optional<storage::SetAside>& aside, size_t max_bytes) {
  const WholeLog log(wal, aside);
  const raft::Index first = request.first;
  EntriesResponse response{.request = request};
  if (first <= wal.base().index) return response;
  // An entry of the anchor's term shows that this log matches the requester's up to that entry.
  raft::Index limit = std::min(request.anchor.index, log.last().index);
  for (size_t i = 0; i < kMaxRepairEntries && limit >= first; ++i, limit = limit.Prev()) {
    if (log.TermAt(limit) != request.anchor.term) continue;
    response.prev = {log.TermAt(first.Prev()), first.Prev()};
    if (response.prev.term.IsNone() && !response.prev.index.IsNone()) return response;
    response.outcome = EntriesResponse::Outcome::kFound;
    response.entries = log.Read(first, std::min(limit, first + (kMaxRepairEntries - 1)), max_bytes);
    return response;
  }
  const raft::Term term = log.TermAt(first);
  const bool absent = first > log.last().index || (!term.IsNone() && term != request.anchor.term);
  if (absent && (!aside || log.last() == aside->promised)) {
    response.outcome = EntriesResponse::Outcome::kAbsent;
  }
  return response;
}

}  // namespace keelson::server
