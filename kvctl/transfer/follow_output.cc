#include "kvctl/transfer/follow_output.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "base/json.h"
#include "base/point_in_time.h"

namespace keelson::kvctl {
namespace {

using follow::Writable;

// One fact in all formats.
class StatusFacts {
 public:
  void Text(const char* label, const char* name, const std::string& text) {
    Line(label, EscapeMessage(text));
    json_.Text(name, text);
  }
  void Number(const char* label, const char* name, int64_t number) {
    Line(label, absl::StrCat(number));
    json_.Int(name, number);
  }
  void Peer(const char* label, const char* name, const v1::FollowNote& note) {
    const char* const kind = note.peer_is_etcd() ? "etcd" : "Keelson";
    const std::string id = absl::StrCat(absl::Hex(note.peer_id()));
    Line(label, EscapeMessage(absl::StrCat(kind, " cluster ", id, " at ",
                                           absl::StrJoin(note.peer_endpoints(), ","))));
    JsonArray endpoints;
    for (const std::string& endpoint : note.peer_endpoints()) endpoints.Raw(JsonString(endpoint));
    json_.Raw(name, JsonObject()
                        .Text("kind", absl::AsciiStrToLower(kind))
                        .Text("cluster_id_hex", id)
                        .Raw("endpoints", endpoints.Done())
                        .Done());
  }
  void Lag(int64_t milliseconds, bool has_caught_up) {
    Line("Lag", absl::StrFormat("%.1f s%s", static_cast<double>(milliseconds) / 1000,
                                has_caught_up ? "" : "; it has not caught up yet"));
    json_.Int("lag_ms", milliseconds).Bool("has_caught_up", has_caught_up);
  }
  Answer Done(const std::string& advice) const {
    return {.plain = absl::StrCat(plain_, advice, advice.empty() ? "" : "\n"),
            .json = JsonObject().Members(json_).SomeText("advice", advice).Done()};
  }

 private:
  void Line(const char* label, const std::string& value) {
    absl::StrAppendFormat(&plain_, "%-18s%s\n", absl::StrCat(label, ":"), value);
  }

  std::string plain_;
  JsonObject json_;
};

std::string ModeName(v1::FollowMode mode) {
  return absl::AsciiStrToLower(v1::FollowMode_Name(mode).substr(sizeof("FOLLOW_") - 1));
}

const char* AdviceOnMode(const v1::FollowRecord& record, int64_t lag_ms, bool is_full) {
  if (is_full && (record.mode() == v1::FOLLOW_COPYING || record.mode() == v1::FOLLOW_FOLLOWING)) {
    return "The target has the alarm NOSPACE, because it has reached its quota or a disk is full. "
           "Compact the source, raise the target's --quota-backend-bytes, or free disk space.";
  }
  switch (record.mode()) {
    case v1::FOLLOW_COPYING:
      return "The cluster refuses clients until `kvctl follow` has copied all keys.";
    case v1::FOLLOW_FOLLOWING:
      return lag_ms < 10'000 ? ""
                             : "Check that `kvctl follow` runs; its output names any obstacle.";
    case v1::FOLLOW_SWITCHING:
      return "A switch is in progress. If it was interrupted, `kvctl follow switch` completes it, "
             "and `kvctl follow switch --abort` makes the source writable again.";
    case v1::FOLLOW_FENCED:
      return "The cluster refuses clients, because a switch has fenced it. `kvctl follow status` "
             "on the successor shows whether that switch is complete.";
    case v1::FOLLOW_FORCING:
      return "`kvctl follow switch --force` completes the forced switch.";
    default:
      return record.note().forced_at() == 0
                 ? ""
                 : "The switch was forced. If the former source returns, it accepts writes until "
                   "`kvctl follow switch --force` has fenced it.";
  }
}

}  // namespace

Answer FollowStatusAnswer(const v1::FollowStatus& status, bool is_full) {
  const v1::FollowRecord& record = status.record();
  const v1::FollowBeat& beat = record.last_beat();
  const int64_t lag_ms = std::max<int64_t>(status.time_ms() - beat.reached_ms(), 0);
  StatusFacts facts;
  facts.Text("Mode", "mode", ModeName(record.mode()));
  facts.Number("Revision", "revision", status.revision());
  if (record.mode() == v1::FOLLOW_FENCED) {
    facts.Peer("Successor", "successor", record.note());
  } else if (record.mode() == v1::FOLLOW_PRIMARY || record.mode() == v1::FOLLOW_FORCING) {
    if (record.note().peer_id() != 0) facts.Peer("Former source", "former_source", record.note());
  } else {
    facts.Peer("Source", "source", record.note());
    if (beat.source_revision() > 0) {
      facts.Number("Source revision", "source_revision",
                   std::max(beat.source_revision(), status.revision()));
    }
    facts.Lag(lag_ms, beat.reached() > 0);
  }
  return facts.Done(AdviceOnMode(record, lag_ms, is_full));
}

Answer EtcdFollowStatusAnswer(const v1::FollowStatus& target, const v1::FollowStatus& source,
                              const follow::Side& source_side, bool is_fed, bool is_full) {
  const v1::FollowRecord& record = source.record();
  const bool is_peer =
      record.mode() != v1::FOLLOW_PRIMARY && record.note().peer_id() == target.cluster_id();
  const bool is_switching = record.mode() == v1::FOLLOW_FENCED && record.note().equal_at() == 0;
  StatusFacts facts;
  facts.Text("Mode", "mode",
             is_peer  ? (is_switching ? "switching" : "primary")
             : is_fed ? "following"
                      : "stopped");
  facts.Number("Revision", "revision", target.revision());
  if (is_peer && !is_switching) return facts.Done("");
  facts.Peer("Source", "source", source_side.AsPeer());
  facts.Number("Source revision", "source_revision", source.revision());
  facts.Number("Revisions behind", "revisions_behind",
               std::max<int64_t>(source.revision() - target.revision(), 0));
  if (target.revision() > source.revision())
    return facts.Done("etcd has revisions that the source lacks. Restore it from a new snapshot.");
  v1::FollowRecord as_if;
  as_if.set_mode(is_peer ? v1::FOLLOW_SWITCHING : v1::FOLLOW_FOLLOWING);
  return facts.Done(AdviceOnMode(as_if, is_fed ? 0 : INT64_MAX, is_full));
}

Answer ComparisonAnswer(const follow::Comparison& comparison) {
  const std::string later =
      comparison.last_revision == comparison.revision
          ? ""
          : absl::StrCat(". After a compaction, the rest of them was compared at revisions up to ",
                         comparison.last_revision);
  return {.plain = absl::StrCat("Both sides have the same ", comparison.keys, " keys at revision ",
                                comparison.revision, later, ".\n"),
          .json = JsonObject()
                      .Int("keys", comparison.keys)
                      .Int("revision", comparison.revision)
                      .Int("last_revision", comparison.last_revision)
                      .Done()};
}

Answer SwitchAnswer(const follow::SwitchResult& result) {
  if (result.writable == Writable::kSource) {
    return {.plain = "The source accepts writes. Move back any clients that were moved.\n",
            .json = JsonObject().Text("primary", "source").Done()};
  }
  const std::string pause =
      result.pause == absl::ZeroDuration()
          ? ""
          : absl::StrFormat(" Writes were paused for %.1f s.", absl::ToDoubleSeconds(result.pause));
  return {.plain = absl::StrCat("The target is the primary since revision ", result.revision,
                                ", and the source is fenced.", pause, "\n"),
          .json = JsonObject()
                      .Text("primary", "target")
                      .Int("revision", result.revision)
                      .Int("pause_ms", absl::ToInt64Milliseconds(result.pause))
                      .Done()};
}

Answer ForcedSwitchAnswer(const follow::ForcedSwitch& result) {
  std::string plain =
      absl::StrCat("The target is the primary, and now has revision ", result.revision,
                   ". All leases and sessions of the former primary have ended, and its watches "
                   "must read again.\n",
                   "All writes after its revision ", result.last_revision, " are lost.");
  if (result.source_revision > result.last_revision)
    absl::StrAppend(&plain, " It had reached at least revision ", result.source_revision, ".");
  JsonObject json;
  json.Text("primary", "target")
      .Int("revision", result.revision)
      .Int("lost_after_revision", result.last_revision)
      .Bool("is_source_fenced", result.is_source_fenced);
  if (result.complete_until_ms) {
    const std::string time = FormatPointInTime(absl::FromUnixMillis(*result.complete_until_ms));
    absl::StrAppend(&plain, " All writes that it acknowledged before ", time, " are here.");
    json.Text("complete_until", time);
  }
  absl::StrAppend(&plain,
                  result.is_source_fenced
                      ? "\nThe former primary is fenced.\n"
                      : "\nThe former primary is not fenced. Keep its clients away from it; if "
                        "it returns, run this command again to fence it.\n");
  if (result.is_source_fenced && result.is_source_etcd)
    absl::StrAppend(&plain, "Stop it, because a fenced etcd still renews the former leases.\n");
  return {.plain = std::move(plain), .json = json.Done()};
}

std::string AdviceAfterSwitch(const follow::SwitchResult& result) {
  switch (result.writable) {
    case Writable::kUnchanged:
      return "This command has not changed which side accepts writes; `kvctl follow status` shows "
             "it.";
    case Writable::kSource:
      return absl::StrCat(
          "The source accepts writes again, and the target does not.",
          result.has_moved_clients ? " Undo what the command of --move-clients has done." : "");
    case Writable::kTarget:
      return "The target is the primary, and the source stays fenced. Move the clients to the "
             "target.";
    case Writable::kUnknown:
      break;
  }
  return "Perhaps neither side accepts writes now. Run `kvctl follow switch` again to promote the "
         "target, or `kvctl follow switch --abort`, which needs the source, to return to it.";
}

}  // namespace keelson::kvctl
