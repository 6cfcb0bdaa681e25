#include "server/v2/watchers.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/budget/client_runner.h"
#include "server/v2/responses.h"
#include "server/v2store/errors.h"
#include "server/v2store/events.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server::v2 {
namespace {

// A client that has not read so much is disconnected, and goes on from its index.
constexpr size_t kMaxUnreadBytes = 16 << 20;

struct HistorySlice {
  std::vector<v1::V2Event> events;
  int64_t reached = 0;
};

// Reads whole revisions from `from` on, as many as fit into one slice.
absl::StatusOr<HistorySlice> ReadHistory(const storage::ReadView& view, int64_t from,
                                         const std::string& path, bool recursive) {
  constexpr storage::SliceBudget kSlice{
      .max_keys = 4000, .max_bytes = 1 << 20, .max_micros = 10'000};
  const auto is_wanted = [&](std::string_view key) {
    return key == kEventKey || key == path || (recursive && IsBelow(key, path));
  };
  KEELSON_TRY_VALUE(cursor, view.History(from, is_wanted));
  HistorySlice slice;
  while (!cursor->done() && cursor->reached() < from) {
    std::vector<storage::Change> changes;
    KEELSON_TRY(cursor->NextPart(kSlice, &changes));
    KEELSON_TRY_VALUE(events, EventsOfPart(view, changes));
    for (v1::V2Event& event : events) {
      if (Concerns(event, path, recursive)) slice.events.push_back(std::move(event));
    }
  }
  slice.reached = cursor->done() ? view.revision() : cursor->reached();
  // The next slice reads a revision again that this one has only begun.
  std::erase_if(slice.events,
                [&](const auto& event) { return event.node().modified_index() > slice.reached; });
  return slice;
}

}  // namespace

uint64_t Watchers::Add(const KeysRequest& request, const Caller& caller, AccountPtr account,
                       std::shared_ptr<HttpReply> reply) {
  const int64_t revision = node_.store().revision();
  const int64_t next =
      request.wait_index == 0
          ? revision + 1
          : static_cast<int64_t>(std::min<uint64_t>(request.wait_index, INT64_MAX));
  // The changes of the compaction revision have lost their previous values.
  const int64_t oldest =
      std::max(node_.store().compact_revision() + 1, revision - kMaxRevisionsBack);
  const uint64_t id = ++last_id_;
  if (next < oldest) {
    const std::string cause =
        absl::StrCat("the requested history has been cleared [", oldest, "/", next, "]");
    reply->Respond(ErrorResponse(node_, MakeError(ErrorCode::kHistoryCleared, cause), revision));
    return id;
  }
  watchers_.emplace(id, Watcher{request.write.path(), request.write.recursive(), request.stream,
                                next, caller, std::move(account), std::move(reply), revision});
  CatchUp(id);
  return id;
}

void Watchers::Remove(uint64_t id) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return;
  live_.erase({found->second.path, id});
  watchers_.erase(found);
}

void Watchers::End(uint64_t id) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return;
  Watcher& watcher = found->second;
  SendHead(watcher);
  watcher.reply->End();
  Remove(id);
}

void Watchers::SendHead(Watcher& watcher) {
  if (std::exchange(watcher.has_head, true)) return;
  watcher.reply->Begin(KeysResponse(node_, 200, watcher.added_at, ""));
}

void Watchers::CatchUp(uint64_t id) {
  Watcher& watcher = watchers_.at(id);
  if (watcher.next > node_.store().revision()) {
    SendHead(watcher);
    live_.emplace(watcher.path, id);
    return;
  }
  ClientRunner runner(node_.runner(), watcher.account);
  RunBeside(
      runner, Runner::Lane::kRead, lifetime_,
      [view = node_.View(), from = watcher.next, path = watcher.path,
       recursive = watcher.recursive] { return ReadHistory(*view, from, path, recursive); },
      [this, id](const absl::StatusOr<HistorySlice>& slice) {
        if (!slice.ok()) return End(id);
        for (const v1::V2Event& event : slice->events) Send(id, event);
        std::erase(holding_, id);  // The others may be in the middle of a long slice.
        const auto found = watchers_.find(id);
        if (found == watchers_.end()) return;
        if (found->second.held) return EndWithHeld(id);
        found->second.next = slice->reached + 1;
        CatchUp(id);
      });
}

std::vector<uint64_t> Watchers::LiveWatchersOf(const v1::V2Event& event) const {
  std::vector<uint64_t> ids;
  const std::string& key = event.node().key();
  // The watchers of the key, and of each directory above it.
  for (size_t end = 0; end != key.npos;
       end = end == key.size() ? key.npos : std::min(key.find('/', end + 1), key.size())) {
    const std::string path = end == 0 ? "/" : key.substr(0, end);
    for (auto at = live_.lower_bound({path, 0}); at != live_.end() && at->first == path; ++at)
      ids.push_back(at->second);
  }
  if (!RemovesDirectory(event)) return ids;
  for (auto at = live_.lower_bound({Below(key), 0}); at != live_.end() && IsBelow(at->first, key);
       ++at) {
    ids.push_back(at->second);
  }
  return ids;
}

void Watchers::BeginSlice(std::span<const storage::Change> changes) {
  if (!live_.empty()) SendToLive(EventsOf(changes));
  SendHeld();
}

std::vector<storage::KeyRange> Watchers::BeginLongSlice(const LongSlice& /*slice*/) {
  if (live_.empty()) return {};
  std::vector wanted{storage::KeyRange::Single(kEventKey)};
  for (const auto& [path, id] : live_) wanted.push_back(storage::KeyRange::Prefix(path));
  return wanted;
}

void Watchers::OnPart(std::span<const storage::Change> changes) {
  if (live_.empty()) return;
  const auto events = EventsOfPart(*node_.View(), changes);
  events.ok() ? SendToLive(*events) : OnDiscontinuity();
}

void Watchers::SendToLive(const std::vector<v1::V2Event>& events) {
  for (const v1::V2Event& event : events) {
    for (const uint64_t id : LiveWatchersOf(event)) {
      const Watcher& watcher = watchers_.at(id);
      if (event.node().modified_index() < watcher.next) continue;
      if (Concerns(event, watcher.path, watcher.recursive)) Send(id, event);
    }
  }
}

// The event of a directory shows no value, so every watcher at or below it may see that event.
void Watchers::Send(uint64_t id, const v1::V2Event& event) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return;
  Watcher& watcher = found->second;
  const Judge judge(node_.access(), watcher.caller);
  if (!MayUse(judge, Use::kRead, watcher.path, nullptr)) return End(id);
  const v1::V2Node& node = event.node();
  const bool has_value = !node.dir() || (event.has_prev_node() && !event.prev_node().dir());
  if ((has_value || IsBelow(node.key(), watcher.path)) &&
      !judge.MayRead(storage::KeyRange::Single(node.key())).ok()) {
    return;
  }
  if (watcher.stream) {
    SendHead(watcher);
    watcher.reply->Write(EventJson(event, node_.ClusterTimeMs()));
    if (watcher.reply->pending_bytes() > kMaxUnreadBytes) End(id);
  } else if (!watcher.held) {
    watcher.held = event;
    holding_.push_back(id);
  } else if (watcher.held->node().modified_index() == node.modified_index()) {
    ReportSeveralEvents(id);
  } else {
    EndWithHeld(id);
  }
}

void Watchers::SendHeld() {
  for (const uint64_t id : std::exchange(holding_, {})) {
    if (watchers_.contains(id)) EndWithHeld(id);
  }
}

void Watchers::EndWithHeld(uint64_t id) {
  Watcher& watcher = watchers_.at(id);
  SendHead(watcher);
  watcher.reply->Write(EventJson(*watcher.held, node_.ClusterTimeMs()));
  End(id);
}

void Watchers::ReportSeveralEvents(uint64_t id) {
  Watcher& watcher = watchers_.at(id);
  const int64_t index = watcher.held->node().modified_index();
  if (watcher.has_head) {
    // The status 200 has left. The lower index makes the client ask for this revision next.
    watcher.held->mutable_node()->set_modified_index(index - 1);
    return EndWithHeld(id);
  }
  const std::string cause = absl::StrCat("several keys have changed at index ", index,
                                         "; read them again, or wait with stream=true");
  watcher.reply->Respond(
      ErrorResponse(node_, MakeError(ErrorCode::kHistoryCleared, cause), node_.store().revision()));
  Remove(id);
}

// An empty response makes a client ask again, from its index.
void Watchers::OnDiscontinuity() {
  while (!watchers_.empty()) End(watchers_.begin()->first);
}

}  // namespace keelson::server::v2
