#include "server/v3/backup_service.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/keelson/backup.pb.h"
#include "server/backup/state_hasher.h"
#include "server/v3/read_answer.h"

namespace keelson::server {
namespace {

// Bounds the time of one call on the loop. A larger entry has a page of its own.
constexpr size_t kLogPageBytes = 512 << 10;
// A first cursor is searched among so many entries, so that it very likely names a request.
constexpr uint64_t kFirstCursorEntries = 16;

void AdvanceCursor(const raft::Entry& entry, v1::LogCursor* cursor) {
  v1::EntryMark& last = *cursor->mutable_last();
  last.set_term(entry.term.value());
  last.set_index(entry.index.value());
  last.set_checksum(entry.checksum);
  if (entry.type == raft::EntryType::kNormal) *cursor->mutable_last_request() = last;
}

// Returns false if the log shows that it has another entry at the index of `mark`. A mark that was
// made from the base of a log has no checksum.
absl::StatusOr<bool> MatchesLog(Node& node, const v1::EntryMark& mark) {
  const raft::Index index(mark.index());
  const raft::EntryId base = node.log_base();
  if (index > node.status().applied) return false;
  if (index <= base.index) return index < base.index || mark.term() == base.term.value();
  const auto entries = node.ReadAppliedLog(index, /*max_bytes=*/1);
  if (!entries.ok()) return entries.status();
  const raft::Entry& entry = entries->front();
  return entry.term.value() == mark.term() &&
         (mark.checksum() == 0 || entry.checksum == mark.checksum());
}

absl::StatusOr<v1::ReadLogResponse::Result> CheckCursor(Node& node, const v1::LogCursor& cursor) {
  if (cursor.cluster_id() != node.identity().cluster_id) return v1::ReadLogResponse::OTHER_HISTORY;
  auto matches = MatchesLog(node, cursor.last());
  if (matches.value_or(false) && cursor.last_request().index() != cursor.last().index()) {
    matches = MatchesLog(node, cursor.last_request());
  }
  if (!matches.ok()) return matches.status();
  if (!*matches) return v1::ReadLogResponse::OTHER_HISTORY;
  return cursor.last().index() < node.log_base().index.value() ? v1::ReadLogResponse::GAP
                                                               : v1::ReadLogResponse::PAGE;
}

// Adds the entries from `from` on to `page`, and moves its cursor.
absl::Status FillPage(Node& node, raft::Index from, v1::LogPage* page) {
  if (from > node.status().applied) return absl::OkStatus();
  const auto entries = node.ReadAppliedLog(from, kLogPageBytes);
  if (!entries.ok()) return entries.status();
  for (const raft::Entry& entry : *entries) {
    v1::BackupEntry& added = *page->add_entries();
    added.set_term(entry.term.value());
    added.set_index(entry.index.value());
    added.set_type(static_cast<uint32_t>(entry.type));
    added.set_payload(entry.bytes().data(), entry.bytes().size());
    AdvanceCursor(entry, page->mutable_next());
  }
  return absl::OkStatus();
}

absl::Status FindFirstCursor(Node& node, v1::LogPage* page) {
  const raft::EntryId base = node.log_base();
  const uint64_t applied = node.status().applied.value();
  page->mutable_next()->set_cluster_id(node.identity().cluster_id);
  page->mutable_next()->mutable_last()->set_term(base.term.value());
  page->mutable_next()->mutable_last()->set_index(base.index.value());
  const uint64_t after =
      std::max(base.index.value(), applied - std::min(applied, kFirstCursorEntries));
  absl::Status status = FillPage(node, raft::Index(after + 1), page);
  page->clear_entries();
  return status;
}

absl::Status ReadLogPage(Node& node, const v1::ReadLogRequest& request,
                         v1::ReadLogResponse* response) {
  if (!request.has_after()) return FindFirstCursor(node, response->mutable_page());
  const auto result = CheckCursor(node, request.after());
  if (!result.ok()) return result.status();
  response->set_result(*result);
  if (*result != v1::ReadLogResponse::PAGE) return absl::OkStatus();
  v1::LogPage* const page = response->mutable_page();
  *page->mutable_next() = request.after();
  page->set_time_ms(node.ClusterTimeMs());
  absl::Status status = FillPage(node, raft::Index(request.after().last().index() + 1), page);
  if (page->next().last().index() == node.status().applied.value()) {
    page->set_revision(node.store().revision());
  }
  return status;
}

void HandleReadLog(Node& node, const std::shared_ptr<Call>& call,
                   const v1::ReadLogRequest& request) {
  node.KeepLongLog();
  node.WhenReadable([&node, call, request](const absl::Status& readable) {
    if (!readable.ok()) return Answer(*call, readable);
    v1::ReadLogResponse response;
    const absl::Status status = ReadLogPage(node, request, &response);
    if (status.ok()) return Answer(*call, response);
    Answer(*call, absl::UnavailableError(
                      absl::StrCat("keelson: the log cannot be read: ", status.message())));
  });
}

class StateHashAnswer final : public AnswerSource {
 public:
  explicit StateHashAnswer(storage::ReadViewPtr view) : hasher_(std::move(view)) {}

  absl::StatusOr<bool> Measure(const storage::SliceBudget& budget) override {
    return hasher_.Step(budget);
  }
  size_t size() const override { return hasher_.hash().ByteSizeLong(); }
  absl::StatusOr<Part> NextPart(const storage::SliceBudget&) override {
    if (std::exchange(sent_, true)) return Part();
    return std::make_shared<const std::string>(hasher_.hash().SerializeAsString());
  }

 private:
  StateHasher hasher_;
  bool sent_ = false;
};

}  // namespace

void AddBackupService(Node& node, Methods& methods) {
  methods.AddUnary<v1::ReadLogRequest>(
      "/keelson.v1.Backup/ReadLog",
      [&node](const std::shared_ptr<Call>& call, const v1::ReadLogRequest& request,
              std::string_view) { HandleReadLog(node, call, request); });
  methods.AddUnary<v1::HashStateRequest>(
      "/keelson.v1.Backup/HashState",
      [&node](const std::shared_ptr<Call>& call, const v1::HashStateRequest&, std::string_view) {
        node.WhenReadable([&node, call](const absl::Status& readable) {
          if (!readable.ok()) return Answer(*call, readable);
          AnswerRead(node, call, std::make_unique<StateHashAnswer>(node.View()));
        });
      });
}

}  // namespace keelson::server
