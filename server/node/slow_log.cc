#include "server/node/slow_log.h"

#include <algorithm>
#include <span>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/node/log_caller.h"

namespace keelson::server {
namespace {

constexpr std::string_view kTooLong = "apply request took too long";
constexpr size_t kShownKeyBytes = 64;

int64_t Millis(Duration duration) { return std::max<int64_t>(duration.count(), 0) / 1'000'000; }

// Between two stages; -1 where one of them was not reached.
int64_t Between(std::optional<Instant> begin, std::optional<Instant> end) {
  return begin && end ? Millis(*end - *begin) : -1;
}

// A stage of a request: its name in the log, and what is said where it took longest.
struct Stage {
  std::string_view name;
  std::string_view said;
  std::optional<Instant> begin;
  std::optional<Instant> end;
};

// The longest of `stages`; one that never ended lasted until `ended`.
const Stage& Longest(std::span<const Stage> stages, Instant ended) {
  const auto took = [ended](const Stage& stage) {
    return stage.begin ? stage.end.value_or(ended) - *stage.begin : Duration(0);
  };
  return *std::max_element(stages.begin(), stages.end(),
                           [&took](const Stage& a, const Stage& b) { return took(a) < took(b); });
}

// etcd's words, and behind them the stage, where it wasn't the apply that took so long.
std::string TooLong(const Stage& stage) {
  return absl::StrCat(ToAbsl(kTooLong), stage.said.empty() ? "" : ": ", ToAbsl(stage.said));
}

std::string Key(const std::string& key) {
  const bool all = key.size() <= kShownKeyBytes;
  return absl::StrCat("\"", absl::CHexEscape(key.substr(0, kShownKeyBytes)), all ? "\"" : "...\"");
}

std::string Describe(const v1::LogEntry& entry) {
  switch (entry.request_case()) {
    case v1::LogEntry::kPut:
      return absl::StrCat("put key:", Key(entry.put().key()),
                          " value_size:", entry.put().value().size());
    case v1::LogEntry::kDeleteRange:
      if (const std::string& glob = entry.delete_range().keelson_glob(); !glob.empty()) {
        return absl::StrCat("delete_range glob:", Key(glob));
      }
      return absl::StrCat("delete_range key:", Key(entry.delete_range().key()),
                          " range_end:", Key(entry.delete_range().range_end()));
    case v1::LogEntry::kTxn:
      return absl::StrCat("txn compare:", entry.txn().compare_size(),
                          " success:", entry.txn().success_size(),
                          " failure:", entry.txn().failure_size());
    case v1::LogEntry::kCompact:
      return absl::StrCat("compaction revision:", entry.compact().revision());
    case v1::LogEntry::kLeaseGrant:
      return absl::StrCat("lease_grant ID:", entry.lease_grant().id());
    case v1::LogEntry::kLeaseRevoke:
      return absl::StrCat("lease_revoke ID:", entry.lease_revoke().id());
    case v1::LogEntry::kLeaseExpire:
      return absl::StrCat("lease_expire count:", entry.lease_expire().id_size());
    case v1::LogEntry::kLeaseCheckpoint:
      return absl::StrCat("lease_checkpoint count:", entry.lease_checkpoint().lease_size());
    case v1::LogEntry::kAlarm:
      return "alarm";
    case v1::LogEntry::kMemberAttributes:
      return "member_attributes";
    case v1::LogEntry::kClusterVersion:
      return "cluster_version";
    case v1::LogEntry::kAuthChange:
      return "auth_change";
    case v1::LogEntry::kLogin:
      return "login";
    case v1::LogEntry::kRevert:
      return absl::StrCat("revert prefix:", Key(entry.revert().request().prefix()),
                          " revision:", entry.revert().request().revision());
    case v1::LogEntry::kZookeeper:
      return absl::StrCat("zookeeper session:", absl::Hex(entry.zookeeper().session()),
                          " writes:", entry.zookeeper().writes().write_size());
    case v1::LogEntry::kV2Write:
      return absl::StrCat("v2 path:", Key(entry.v2_write().path()));
    case v1::LogEntry::kFollow:
      return absl::StrCat("follow revisions:", entry.follow().revisions().revisions_size());
    case v1::LogEntry::REQUEST_NOT_SET:
      break;
  }
  return "unknown";
}

}  // namespace

std::string DescribeEntry(std::string_view bytes) {
  v1::LogEntry entry;
  if (!entry.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "unknown";
  if (entry.puts().empty()) return Describe(entry);
  *entry.mutable_put() = entry.puts(0);
  if (entry.puts_size() == 1) return Describe(entry);
  return absl::StrCat(Describe(entry), " and ", entry.puts_size() - 1, " more");
}

void SlowLog::Write(const WriteTimes& times, std::string_view entry, const absl::Status& outcome) {
  if (!Allow(times.ended)) return;
  // A member learns the commit time of a write only when it applies it.
  const std::string_view slow_commit =
      times.committed ? "its commit was slow" : "it was not committed, or not applied in time";
  const Stage stages[] = {
      {"queued", "it waited for a leader", times.queued, times.sent},
      {"commit", slow_commit, times.sent, times.committed},
      {"apply-wait", "earlier entries were slow to apply", times.committed, times.apply_began},
      {"apply", "", times.apply_began, times.ended}};
  const Stage& longest = Longest(stages, times.ended);
  logger_->Warn(kNodeCaller, TooLong(longest),
                {{"took-ms", Millis(times.ended - times.queued)},
                 {"expected-duration-ms", Millis(slow_)},
                 {"stage", longest.name},
                 {"request", DescribeEntry(entry)},
                 {"queued-ms", Between(times.queued, times.sent)},
                 {"commit-ms", Between(times.sent, times.committed)},
                 {"apply-wait-ms", Between(times.committed, times.apply_began)},
                 {"apply-ms", Between(times.apply_began, times.ended)},
                 {"error", ToStd(outcome.message())},
                 {"not-told", limit_.TakeHeldBack()}});
}

void SlowLog::Read(const ReadTimes& times, const absl::Status& outcome) {
  if (!Allow(times.ended)) return;
  const Stage stages[] = {
      {"read-index", "the leader was slow to confirm the read", times.asked, times.confirmed},
      {"apply-wait", "earlier entries were slow to apply", times.confirmed, times.ended}};
  const Stage& longest = Longest(stages, times.ended);
  logger_->Warn(kNodeCaller, TooLong(longest),
                {{"took-ms", Millis(times.ended - times.asked)},
                 {"expected-duration-ms", Millis(slow_)},
                 {"stage", longest.name},
                 {"prefix", "read-only range "},
                 {"read-index-ms", Between(times.asked, times.confirmed)},
                 {"apply-wait-ms", Between(times.confirmed, times.ended)},
                 {"error", ToStd(outcome.message())},
                 {"not-told", limit_.TakeHeldBack()}});
}

void SlowLog::Range(Duration took, std::string_view method, Instant now) {
  if (!Allow(now)) return;
  logger_->Warn(kNodeCaller, kTooLong,
                {{"took-ms", Millis(took)},
                 {"expected-duration-ms", Millis(slow_)},
                 {"prefix", "read-only range "},
                 {"request", method},
                 {"read-ms", Millis(took)},
                 {"not-told", limit_.TakeHeldBack()}});
}

void SlowLog::Apply(Duration took, size_t entries, raft::Index last, Instant now) {
  if (!Allow(now)) return;
  logger_->Warn(kNodeCaller, kTooLong,
                {{"took-ms", Millis(took)},
                 {"expected-duration-ms", Millis(slow_)},
                 {"entries", uint64_t{entries}},
                 {"applied-index", last.value()},
                 {"apply-ms", Millis(took)},
                 {"not-told", limit_.TakeHeldBack()}});
}

void SlowLog::Sync(Duration took, Instant now) {
  if (!Allow(now)) return;
  logger_->Warn(kNodeCaller, "slow fdatasync",
                {{"took-ms", Millis(took)},
                 {"expected-duration-ms", Millis(kSlowSync)},
                 {"not-told", limit_.TakeHeldBack()}});
}

}  // namespace keelson::server
