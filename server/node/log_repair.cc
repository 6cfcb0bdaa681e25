#include "server/node/log_repair.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/node/entry_lookup.h"
#include "server/node/log_caller.h"
#include "server/node/mutants.h"

namespace keelson::server {
namespace {

// In election timeouts without progress.
constexpr int kReportRepairAfter = 10;

}  // namespace

LogRepair::LogRepair(Environment environment, std::optional<storage::SetAside> aside, bool rebuilt)
    : environment_(std::move(environment)),
      damages_found_(rebuilt || aside ? 1 : 0),
      aside_(std::move(aside)) {}

void LogRepair::Start(raft::Core* core) {
  core_ = core;
  if (!aside_) return;
  core_->SetPromisedLog(aside_->promised);
  if (kMutantDamagedEntriesCut) return Finish("cut the log");
  if (aside_->promised == storage::kUnknownEnd) {
    lost_end_.emplace(*core_);
    return environment_.logger->Warn(
        kNodeCaller, "the log is truncated; this member does not vote until it has caught up",
        {{"error", aside_->cause}, {"intact-index", core_->last().index.value()}});
  }
  start_term_ = core_->term();
  environment_.logger->Warn(kNodeCaller, "the log is damaged; fetching entries from other members",
                            {{"error", aside_->cause},
                             {"intact-index", core_->last().index.value()},
                             {"last-index", aside_->promised.index.value()}});
}

// The leader does not send them again, but its successor does. The promise keeps this member from
// electing a successor that lacks them.
void LogRepair::OnAcknowledgedEntriesLost(raft::Index index) {
  if (aside_) return;
  ++damages_found_;
  environment_.logger->Error(
      kNodeCaller,
      "the log lacks entries that this member has acknowledged; fetching them again. Never start a "
      "member on an older copy of its data, because the cluster can lose writes",
      {{"last-index", core_->last().index.value()}, {"acknowledged-index", index.value()}});
  core_->SetPromisedLog({core_->term(), index});
  core_->EndTerm();
}

void LogRepair::Tick() {
  if (finishing_) return;
  if (lost_end_) return TickLostEnd();
  aside_ ? TickSetAside() : TickUnreadable();
}

void LogRepair::TickLostEnd() {
  if (lost_end_->IsRecovered(*environment_.wal)) return Finish("repaired the log");
  std::string unheard;
  for (const raft::NodeId peer : lost_end_->Unheard()) {
    environment_.send(peer, lost_end_->TermRequest(peer));
    absl::StrAppend(&unheard, unheard.empty() ? "" : ",", Hex(peer.value()));
  }
  if (std::exchange(last_seen_, core_->last()) != core_->last()) idle_ticks_ = 0;
  if (++idle_ticks_ % (kReportRepairAfter * environment_.election_ticks) != 0) return;
  environment_.logger->Error(
      kNodeCaller,
      "the repair of the truncated log waits for all other members and for a leader; start them. "
      "If one is lost, remove it (kvctl member remove) and restart this member",
      {{"error", aside_->cause}, {"unreachable", unheard}});
}

void LogRepair::TickSetAside() {
  RestoreIntactEntries();
  storage::Wal& wal = *environment_.wal;
  // A successful read shows that the entry is durable and not about to be replaced.
  const raft::EntryId last = wal.last();
  if (last >= aside_->promised && last == core_->last() &&
      (last == wal.base() || wal.Read(last.index, last.index.Next(), 1).ok())) {
    return Finish("repaired the log");
  }
  AskPeers();
  // A leader never sends again what this member has acknowledged to it. The next leader does.
  if (++idle_ticks_ >= environment_.election_ticks && !core_->leader().IsNone() &&
      core_->term() == start_term_) {
    core_->EndTerm();
  }
  if (idle_ticks_ % (kReportRepairAfter * environment_.election_ticks) != 0) return;
  environment_.logger->Error(
      kNodeCaller,
      "no reachable member has an intact copy of a damaged log entry; start all other members. If "
      "the entry is damaged on all of them, restore the cluster from a backup",
      {{"error", aside_->cause}, {"index", core_->last().index.Next().value()}});
}

// Apply needs the entries after the applied index. A follower that needs others gets a snapshot.
void LogRepair::TickUnreadable() {
  unreadable_.erase(unreadable_.begin(), unreadable_.upper_bound(core_->applied()));
  if (!fetched_.empty() && fetched_.back().index <= core_->applied()) fetched_.clear();
  if (unreadable_.empty()) {
    idle_ticks_ = 0;
  } else if (++idle_ticks_ > kReportRepairAfter * environment_.election_ticks) {
    environment_.on_failed(read_error_);
  } else {
    AskPeers();
  }
}

void LogRepair::RestoreIntactEntries() {
  const raft::EntryId last = core_->last();
  const storage::SalvagedEntry* const joint = aside_->Find(last.index);
  if (joint != nullptr && joint->entry.id() == last) {
    std::vector<raft::Entry> entries;
    const storage::SalvagedEntry* next = aside_->Find(last.index.Next());
    for (; next != nullptr && next->intact &&
           entries.size() < environment_.limits.request_entries * 8;
         next = aside_->Find(next->entry.index.Next())) {
      entries.push_back(next->entry);
    }
    core_->Restore(last, std::move(entries), aside_->commit);
  }
  if (std::exchange(last_seen_, core_->last()) == core_->last()) return;
  idle_ticks_ = 0;
  lacking_.clear();
}

std::optional<EntriesRequest> LogRepair::NextRequest() {
  if (!aside_) {
    if (unreadable_.empty()) return std::nullopt;
    const raft::Index first = *unreadable_.begin();
    const raft::Index last =
        std::min(core_->commit(), first + (environment_.limits.request_entries - 1));
    const auto term = environment_.wal->TermAt(last);
    if (!term.ok() || last < first) return std::nullopt;
    return EntriesRequest{environment_.boot_id, first, {*term, last}};
  }
  const raft::Index first = core_->last().index.Next();
  const storage::SalvagedEntry* anchor = aside_->Find(first);
  while (anchor != nullptr && anchor->entry.term.IsNone()) {
    anchor = aside_->Find(anchor->entry.index.Next());
  }
  if (anchor == nullptr) return std::nullopt;
  raft::EntryId id = anchor->entry.id();
  while (id.index - first < environment_.limits.request_entries - 1) {
    const storage::SalvagedEntry* const next = aside_->Find(id.index.Next());
    if (next == nullptr || next->intact || next->entry.term != id.term) break;
    id = next->entry.id();
  }
  return EntriesRequest{environment_.boot_id, first, id};
}

void LogRepair::AskPeers() {
  const std::optional<EntriesRequest> request = NextRequest();
  if (!request) return;
  std::set<raft::NodeId> peers = heard_;
  for (const auto& [id, info] : core_->configuration().members) peers.insert(id);
  for (const auto& [id, info] : core_->committed_configuration().members) peers.insert(id);
  peers.erase(core_->id());
  for (const raft::NodeId peer : peers) environment_.send(peer, *request);
}

bool LogRepair::OnMessage(raft::NodeId from, const PeerMessage& message) {
  if (aside_) heard_.insert(from);
  if (const auto* raft_message = std::get_if<raft::Message>(&message)) {
    return lost_end_ && lost_end_->Intercept(from, *raft_message);
  }
  if (const auto* request = std::get_if<EntriesRequest>(&message)) {
    environment_.send(from, LookUpEntries(*request, *environment_.wal, aside_,
                                          environment_.limits.response_bytes));
    return true;
  }
  const auto* response = std::get_if<EntriesResponse>(&message);
  if (response != nullptr) OnResponse(from, *response);
  return response != nullptr;
}

void LogRepair::OnResponse(raft::NodeId from, const EntriesResponse& response) {
  if (finishing_ || NextRequest() != response.request) return;
  const bool found = response.outcome == EntriesResponse::Outcome::kFound;
  if (!aside_) {
    if (!found || response.entries.empty()) return;
    fetched_ = response.entries;
    unreadable_.erase(unreadable_.begin(), unreadable_.upper_bound(fetched_.back().index));
    idle_ticks_ = 0;
    return;
  }
  const raft::EntryId before = core_->last();
  if (found && response.prev == before) FillSetAside(response);
  RestoreIntactEntries();
  if (core_->last() != before) return AskPeers();
  if (response.outcome != EntriesResponse::Outcome::kAbsent) return;
  lacking_[from] = connected_[from];
  const IntactLog log{core_->id(), before, core_->committed_configuration(),
                      core_->configuration()};
  if (MayDropDamagedEnd(log, *aside_, lacking_) || kMutantOneDenialDropsEntry) {
    Finish("repaired the log by dropping damaged entries that were never committed");
  }
}

void LogRepair::FillSetAside(const EntriesResponse& response) {
  storage::SalvagedEntry* const joint = aside_->Find(response.prev.index);
  if (joint != nullptr && joint->entry.term.IsNone()) joint->entry.term = response.prev.term;
  for (const raft::Entry& entry : response.entries) {
    storage::SalvagedEntry* const kept = aside_->Find(entry.index);
    if (kept == nullptr || (kept->has_head && kept->entry.checksum != entry.checksum)) return;
    *kept = {.entry = entry, .has_head = true, .intact = true};
  }
}

void LogRepair::Finish(const char* message) {
  finishing_ = true;
  RunBeside(
      *environment_.runner, Runner::Lane::kStore, lifetime_,
      [fs = environment_.fs, dir = environment_.dir] { return storage::RemoveSetAside(*fs, dir); },
      [this, message](const absl::Status& status) {
        if (!status.ok()) return environment_.on_failed(status);
        environment_.logger->Info(kNodeCaller, message, {{"error", aside_->cause}});
        core_->SetPromisedLog({});
        aside_.reset();
        lost_end_.reset();
        finishing_ = false;
      });
}

absl::StatusOr<std::vector<raft::Entry>> LogRepair::Read(raft::Index lo, raft::Index hi,
                                                         size_t max_bytes) {
  auto entries = environment_.wal->Read(lo, hi, max_bytes);
  if (!absl::IsDataLoss(entries.status())) return entries;
  std::vector<raft::Entry> copies;
  size_t bytes = 0;
  for (const raft::Entry& entry : fetched_) {
    if (entry.index != lo + copies.size() || entry.index >= hi) continue;
    bytes += raft::EntryCost(entry);
    if (bytes > max_bytes && !copies.empty()) break;
    copies.push_back(entry);
  }
  if (!copies.empty()) return copies;
  if (std::exchange(read_error_, entries.status()) != entries.status()) {
    ++damages_found_;
    environment_.logger->Warn(kNodeCaller, "cannot read the log; using other copies of the entries",
                              {{"error", ToStd(read_error_.message())}});
  }
  if (lo > core_->applied()) unreadable_.insert(lo);
  return entries;
}

absl::StatusOr<raft::Term> LogRepair::TermAt(raft::Index index) {
  return environment_.wal->TermAt(index);
}

}  // namespace keelson::server
