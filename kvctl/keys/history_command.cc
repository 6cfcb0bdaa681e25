// history.
#include <algorithm>
#include <deque>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "base/point_in_time.h"
#include "base/try.h"
#include "client/keelson/history.h"
#include "kvctl/cli/command.h"
#include "kvctl/keys/authors.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

struct History {
  std::deque<client::WatchEvent> events = {};    // oldest first
  int64_t begins = 1;                            // the first revision that is known of
  std::map<int64_t, client::Stamp> stamps = {};  // by revision
};

// When a watch that is silent is asked whether it has delivered everything. Not at once: older
// etcds answer too early, while they still read the past, which they go about every 100 ms.
constexpr absl::Duration kSilence = absl::Milliseconds(250);

// What the watch says next; progress is asked for, and told of, until `deadline`.
absl::StatusOr<client::WatchBatch> NextOf(client::Watcher& watcher, absl::Time deadline) {
  while (true) {
    auto batch = watcher.Next(kSilence);
    if (!absl::IsDeadlineExceeded(batch.status()) || absl::Now() > deadline) return batch;
    watcher.RequestProgress();
  }
}

// Collects the events from the watch's start on: up to the key's present pair, or if `now` has none
// up to its revision. With a `limit`, older events are dropped on the way.
absl::Status Collect(const client::GetResult& now, absl::Duration timeout, size_t limit,
                     client::Watcher& watcher, History& history) {
  const int64_t last = now.kvs.empty() ? now.header.revision : now.kvs[0].mod_revision;
  KEELSON_TRY(watcher.WaitReady(timeout).status());
  while (true) {
    KEELSON_TRY_VALUE(batch, NextOf(watcher, absl::Now() + timeout));
    if (batch.is_progress() && batch.header.revision >= last) return absl::OkStatus();
    for (client::WatchEvent& event : batch.events) {
      if (event.kv.mod_revision > last) return absl::OkStatus();
      history.events.push_back(std::move(event));
      if (limit > 0 && history.events.size() > limit + 1) history.events.pop_front();
    }
    const bool ends = !now.kvs.empty() && !history.events.empty() &&
                      history.events.back().kv.mod_revision >= last;
    if (ends) return absl::OkStatus();
  }
}

// The pair that a compacted history begins with is no event any more.
absl::Status AddFirst(const client::Kv& kv, const std::string& key, History& history) {
  if (history.begins <= 1) return absl::OkStatus();
  KEELSON_TRY_VALUE(first, kv.Get(client::KeyRange::Key(key), {.revision = history.begins}));
  const bool known = !history.events.empty() && !first.kvs.empty() &&
                     history.events[0].kv.mod_revision <= first.kvs[0].mod_revision;
  if (!first.kvs.empty() && !known) {
    history.events.push_front({.kv = first.kvs[0]});
  }
  return absl::OkStatus();
}

absl::StatusOr<History> ReadHistory(Invocation& invocation, const std::string& key) {
  const client::Kv kv = invocation.client().kv();
  const bool prefix = invocation.flags().Bool("prefix");
  const auto limit = static_cast<size_t>(invocation.flags().Int("limit"));
  const auto range = prefix ? client::KeyRange::Prefix(key) : client::KeyRange::Key(key);
  KEELSON_TRY_VALUE(now, kv.Get(range, {.count_only = prefix}));
  // Where the beginning is, only the refusal of an earlier one says; it may move on meanwhile.
  History history;
  while (true) {
    history.events.clear();
    const auto watcher = invocation.client().Watch(range, history.begins);
    const absl::Status status =
        Collect(now, invocation.flags().Duration("command-timeout"), limit, *watcher, history);
    const int64_t compacted = watcher->compact_revision();
    if (absl::IsOutOfRange(status) && compacted >= history.begins) {
      history.begins = std::max(compacted, history.begins + 1);
      continue;
    }
    if (!status.ok()) return client::WithOutcome(status, client::Outcome::kFailed);
    if (prefix) return history;
    KEELSON_TRY(AddFirst(kv, key, history));
    return history;
  }
}

// An older kvd and etcd have no stamps; their history is shown without.
absl::Status AddStamps(Invocation& invocation, History& history) {
  std::map<std::string, std::vector<int64_t>> revisions;  // by the first key that each changed
  int64_t last = 0;
  for (const client::WatchEvent& event : history.events) {
    if (std::exchange(last, event.kv.mod_revision) == event.kv.mod_revision) continue;
    revisions[event.kv.key].push_back(last);
  }
  for (const auto& [key, of_key] : revisions) {
    auto stamps = client::History(invocation.client().kv().core()).Stamps(key, of_key);
    if (absl::IsUnimplemented(stamps.status())) break;
    if (!stamps.ok()) return stamps.status();
    history.stamps.merge(*stamps);
  }
  return absl::OkStatus();
}

void ShowStamp(const client::Stamp& stamp, JsonObject& object, std::vector<std::string>& row) {
  object.Text("time", FormatPointInTime(stamp.time))
      .Raw("author",
           JsonObject().Text("kind", AuthorKind(stamp)).SomeText("name", stamp.name).Done());
  row[1] = FormatPointInTime(stamp.time, absl::LocalTimeZone());
  row[2] = AuthorText(stamp);
}

Answer ToAnswer(const History& history, const std::string& key, const ParsedFlags& flags) {
  constexpr size_t kTableValueBytes = 200;
  const bool prefix = flags.Bool("prefix");
  const auto shown = [hex = flags.Bool("hex")](const std::string& bytes) {
    return hex ? HexBytes(bytes) : Escaped(bytes);
  };
  Answer answer{.columns = {"REVISION", "TIME", "AUTHOR", "CHANGE", "VERSION", "LEASE", "VALUE"}};
  if (prefix) answer.columns.insert(answer.columns.begin() + 4, "KEY");
  JsonArray array;
  for (auto event = history.events.rbegin(); event != history.events.rend(); ++event) {
    const bool put = event->type == client::WatchEvent::Type::kPut;
    const client::KeyValue& pair = event->kv;
    absl::StrAppend(&answer.plain, pair.mod_revision, put ? " PUT" : " DELETE",
                    prefix ? " " + shown(pair.key) : "", put ? " " + shown(pair.value) : "", "\n");
    std::vector<std::string>& row = answer.rows.emplace_back(std::vector<std::string>{
        std::to_string(pair.mod_revision), "", "", put ? "put" : "delete",
        put ? std::to_string(pair.version) : "", pair.lease == 0 ? "" : LeaseText(pair.lease),
        shown(pair.value.substr(0, kTableValueBytes)) +
            (pair.value.size() > kTableValueBytes ? "..." : "")});
    JsonObject object;
    object.Int("mod_revision", pair.mod_revision).Text("type", put ? "PUT" : "DELETE");
    if (prefix) {
      row.insert(row.begin() + 4, shown(pair.key));
      object.Raw("key", JsonBase64(pair.key));
    }
    if (put) object.Int("version", pair.version).Raw("value", JsonBase64(pair.value));
    const auto stamp = history.stamps.find(pair.mod_revision);
    if (stamp != history.stamps.end()) ShowStamp(stamp->second, object, row);
    array.Raw(object.SomeInt("lease", pair.lease)
                  .SomeText("lease_hex", pair.lease == 0 ? "" : LeaseText(pair.lease))
                  .Done());
  }
  answer.json = JsonObject()
                    .Raw("key", JsonBase64(key))
                    .Int("begins_at_revision", history.begins)
                    .Raw("versions", array.Done())
                    .Done();
  return answer;
}

ExitCode RunHistory(Invocation& invocation) {
  const std::string& key = invocation.arguments()[0];
  const int64_t limit = invocation.flags().Int("limit");
  if (limit < 0) return invocation.Misused("--limit must not be negative");
  KVCTL_TRY_VALUE(invocation, history, ReadHistory(invocation, key));
  const auto size = static_cast<int64_t>(history.events.size());
  if (limit > 0 && size > limit) {
    history.events.erase(history.events.begin(), history.events.end() - limit);
  } else if (history.begins > 1) {
    invocation.err() << "kvctl: the history before revision " << history.begins
                     << " has been compacted away\n";
  }
  KVCTL_TRY(invocation, AddStamps(invocation, history));
  invocation.writer().Show(ToAnswer(history, key, invocation.flags()));
  if (history.events.empty() && key.ends_with('/') && !invocation.flags().Bool("prefix")) {
    invocation.err() << "kvctl: this key has no history; --prefix shows the keys below it\n";
  }
  return history.events.empty() ? kNotFound : kOk;
}

}  // namespace

std::vector<Command> HistoryCommands() {
  return {
      {.name = "history",
       .arguments = "KEY",
       .summary = "Show the versions of a key with their times and authors",
       .details =
           R"(The history begins at the last compaction, which a line on stderr reports. The exit
code is 3 if the key has no history. The table shows the first 200 bytes of each value.
)",
       .examples = R"(  kvctl history greeting
  kvctl history greeting --limit 3 -o json
  kvctl history /config/ --prefix --limit 20
)",
       .flags = {{.name = "limit",
                  .kind = FlagSpec::Kind::kInt,
                  .value_name = "N",
                  .help = "the newest N only"},
                 {.name = "prefix", .help = "the changes of all keys that begin with KEY"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .default_output = OutputFormat::kTable,
       .run = RunHistory}};
}

}  // namespace keelson::kvctl
