#include "server/zookeeper/watch_requests.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/zookeeper/reads.h"

namespace keelson::server::zookeeper {

absl::Status AddWatch(WatchTable& table, ConnectionId connection, std::string_view path,
                      WatchKinds kind) {
  if (table.Add(connection, path, kind)) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("the connection's watches take more than ",
                                                   WatchTable::kMaxConnectionBytes >> 20, " MiB"));
}

absl::StatusOr<Error> ChangeWatch(const Request& request, WatchTable& table,
                                  ConnectionId connection) {
  JuteReader in(request.body);
  const std::string_view path = in.Path();
  const int32_t number = in.Int();
  if (!in.ok()) return Error::kUnreadable;
  if (request.opcode == OpCode::kAddWatch) {
    if (number != 0 && number != 1) return Error::kUnreadable;
    KEELSON_TRY(
        AddWatch(table, connection, path, number == 0 ? kPersistentWatch : kRecursiveWatch));
    return Error::kOk;
  }
  constexpr std::array kKindsFromOne = {kChildWatch, kDataWatch, kAllWatches, kPersistentWatch,
                                        kRecursiveWatch};
  if (number < 1 || static_cast<size_t>(number) > kKindsFromOne.size()) return Error::kUnreadable;
  const WatchKinds kinds = kKindsFromOne[static_cast<size_t>(number) - 1];
  if (!table.Has(connection, path, kinds)) return Error::kNoWatcher;
  if (request.opcode == OpCode::kRemoveWatches) table.Remove(connection, path, kinds);
  return Error::kOk;
}

std::optional<WatchRestorer> WatchRestorer::Parse(const Request& request) {
  JuteReader in(request.body);
  WatchRestorer restorer;
  restorer.seen_zxid_ = in.Long();
  const int lists = request.opcode == OpCode::kSetWatches2 ? 5 : 3;
  for (int list = 0; list < lists; ++list) {
    for (size_t left = in.Count(sizeof(int32_t)); left > 0; --left) {
      restorer.watches_.emplace_back(static_cast<List>(list), in.Path());
    }
  }
  return in.ok() ? std::optional(std::move(restorer)) : std::nullopt;
}

absl::StatusOr<std::optional<EventType>> WatchRestorer::MissedEvent(const storage::ReadView& view,
                                                                    List list,
                                                                    std::string_view path) const {
  if (list == List::kPersistent || list == List::kRecursive) return std::nullopt;
  KEELSON_TRY_VALUE(node, ReadZnode(view, path, 0));
  if (list == List::kExists) return node ? std::optional(EventType::kCreated) : std::nullopt;
  if (!node) return EventType::kDeleted;
  if (list == List::kData && node->mzxid() > seen_zxid_) return EventType::kDataChanged;
  if (list == List::kChildren && node->pzxid() > seen_zxid_) return EventType::kChildrenChanged;
  return std::nullopt;
}

absl::StatusOr<bool> WatchRestorer::Step(const storage::ReadView& view, WatchTable& table,
                                         ConnectionId connection, size_t max_watches,
                                         absl::FunctionRef<void(const Event&)> fire) {
  constexpr int64_t kNoZxid = -1;
  constexpr std::array kKindOfList = {kDataWatch, kDataWatch, kChildWatch, kPersistentWatch,
                                      kRecursiveWatch};
  for (const size_t end = std::min(watches_.size(), next_ + max_watches); next_ < end; ++next_) {
    const auto [list, path] = watches_[next_];
    KEELSON_TRY_VALUE(missed, MissedEvent(view, list, path));
    if (missed) {
      fire({*missed, kNoZxid, path});
    } else {
      KEELSON_TRY(AddWatch(table, connection, path, kKindOfList[static_cast<size_t>(list)]));
    }
  }
  return next_ == watches_.size();
}

}  // namespace keelson::server::zookeeper
