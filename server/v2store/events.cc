#include "server/v2store/events.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/try.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server::v2 {
namespace {

using Changes = std::span<const storage::Change>;

std::optional<v1::V2Event> RecordedEvent(Changes revision) {
  const auto change = std::find_if(revision.begin(), revision.end(), [](const auto& one) {
    return !one.deleted && one.now->key == kEventKey;
  });
  v1::V2Event event;
  if (change == revision.end() || !event.ParseFromString(std::string(change->now->value)) ||
      event.node().modified_index() != change->rev.main) {
    return std::nullopt;
  }
  for (const storage::Change& one : revision) {
    if (one.now->key != event.node().key()) continue;
    event.mutable_node()->set_value(std::string(one.now->value));
    if (one.prev != nullptr && event.has_prev_node())
      event.mutable_prev_node()->set_value(std::string(one.prev->value));
  }
  return event;
}

v1::V2Event EventOfV3Change(const storage::Change& change) {
  v1::V2Event event;
  event.set_action(change.deleted ? v1::V2Event::DELETE : v1::V2Event::SET);
  *event.mutable_node() = FileOf(*change.now);
  if (change.prev == nullptr) return event;
  *event.mutable_prev_node() = FileOf(*change.prev);
  event.mutable_node()->set_created_index(change.prev->create_revision);
  return event;
}

// A v2 write makes its event in the piece that has the change of kEventKey.
absl::StatusOr<std::vector<v1::V2Event>> EventsOfPiece(const storage::ReadView& view,
                                                       Changes piece) {
  const storage::Revision at = piece.front().rev;
  KEELSON_TRY_VALUE(record, view.Get(kEventKey, at.main));
  if (record == nullptr || record->mod_revision != at.main) return EventsOf(piece);
  std::vector<storage::Change> whole{{at, false, std::move(record), nullptr}};
  const std::optional<v1::V2Event> event = RecordedEvent(whole);
  if (!event) return EventsOf(piece);
  if (std::none_of(piece.begin(), piece.end(),
                   [](const auto& one) { return one.now->key == kEventKey; })) {
    return std::vector<v1::V2Event>();
  }
  const std::string& key = event->node().key();
  KEELSON_TRY_VALUE(now, view.Get(key, at.main));
  KEELSON_TRY_VALUE(before, view.Get(key, at.main - 1));
  const bool deleted = now == nullptr;
  if (deleted && before != nullptr) {
    storage::KeyValueRef tombstone;
    tombstone.key = key;
    now = storage::SharePair(tombstone);
  }
  if (now != nullptr) whole.push_back({at, deleted, std::move(now), std::move(before)});
  return EventsOf(whole);
}

}  // namespace

std::vector<v1::V2Event> EventsOf(Changes changes) {
  std::vector<v1::V2Event> events;
  while (!changes.empty()) {
    size_t count = 1;
    while (count < changes.size() && changes[count].rev.main == changes[0].rev.main) ++count;
    const Changes revision = changes.first(count);
    changes = changes.subspan(count);
    if (std::optional<v1::V2Event> event = RecordedEvent(revision)) {
      if (!event->refresh()) events.push_back(*std::move(event));
      continue;
    }
    for (const storage::Change& change : revision) {
      const std::string_view key = change.now->key;
      if (key != "/" && IsPath(key)) events.push_back(EventOfV3Change(change));
    }
  }
  return events;
}

absl::StatusOr<std::vector<v1::V2Event>> EventsOfPart(const storage::ReadView& view,
                                                      Changes changes) {
  std::vector<v1::V2Event> events;
  for (auto begin = changes.begin(); begin != changes.end();) {
    const auto end = std::find_if(
        begin, changes.end(), [begin](const auto& one) { return one.rev.main != begin->rev.main; });
    const bool is_whole = begin != changes.begin() && end != changes.end();
    const Changes piece(begin, end);
    KEELSON_TRY_VALUE(some, is_whole ? EventsOf(piece) : EventsOfPiece(view, piece));
    std::move(some.begin(), some.end(), std::back_inserter(events));
    begin = end;
  }
  return events;
}

bool Concerns(const v1::V2Event& event, std::string_view path, bool recursive) {
  const std::string& key = event.node().key();
  if (key == path) return true;
  if (IsBelow(key, path)) return recursive && !IsHidden(key, path);
  return RemovesDirectory(event) && IsBelow(path, key);
}

}  // namespace keelson::server::v2
