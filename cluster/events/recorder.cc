#include "cluster/events/recorder.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/event_records.h"
#include "cluster/model/task_output.h"

namespace keelson::events {
namespace {

using client::KeyRange;

// The revision of a change, and its key. One transaction may change many keys.
using Position = std::pair<int64_t, std::string>;

std::optional<model::StoredEvent> EventOfChange(const client::WatchEvent& change,
                                                const model::RecordTables& records,
                                                model::Millis now) {
  using Kind = model::RecordKind;
  const auto key = model::ParseKey(change.kv.key);
  if (!key || (key->kind != Kind::kHostLive && key->kind != Kind::kTaskStatus &&
               key->kind != Kind::kRolloutStatus))
    return std::nullopt;
  std::optional<model::AppId> app =
      key->kind == Kind::kRolloutStatus ? std::optional(key->app) : std::nullopt;
  const auto read = [&](const std::string* value) {
    model::ClusterView view;
    const bool readable = view.Apply(change.kv.key, value, 1).ok();
    if (!view.tasks_by_app().empty()) app = view.tasks_by_app().begin()->first;
    return readable ? model::EventOf(view, *key) : std::nullopt;
  };
  const auto before = read(change.prev_kv ? &change.prev_kv->value : nullptr);
  auto after = read(change.type == client::WatchEvent::Type::kPut ? &change.kv.value : nullptr);
  if (!after || (before && Repeats(*before, *after))) return std::nullopt;
  if (auto* const task = std::get_if<model::TaskEvent>(&*after);
      task != nullptr && task->observed) {
    model::TaskStatus status{.slot = task->observed->slot, .message = task->observed->message};
    RestoreOutput(records, task->task, &status);
    task->observed->message = status.message;
  }
  model::StoredEvent event = model::TextOf(*after);
  event.time = now;
  event.app = app;
  return event;
}

// Follows one prefix during one leadership.
class Recorder {
 public:
  Recorder(const agent::Leadership& leader, const char* prefix)
      : leader_(leader), prefix_(prefix), cursor_key_(cluster_keys::kEventCursor + prefix_) {
    scope_.Spawn(Run());
  }

 private:
  agent::Background Run() {
    for (bool compacted = false;;) {
      KEELSON_AWAIT_RESULT(stored, leader_.client.kv().GetAsync(KeyRange::Key(cursor_key_)));
      if (stored.ok()) Begin(*stored, std::exchange(compacted, false));
      for (bool follows = stored.ok(); follows;) {
        while (follows && (!pending_.empty() || cursor_revision_ == 0)) {
          KEELSON_AWAIT_RESULT(result, leader_.Commit(TakeBatch()));
          follows = result.ok() && result->succeeded;
          if (follows) cursor_revision_ = result->header.revision;
        }
        if (!follows) break;
        KEELSON_AWAIT_RESULT(batch, watcher_->NextAsync());
        follows = batch.ok();
        compacted = watcher_->compact_revision() != 0;
        if (follows) Add(*batch);
      }
      KEELSON_AWAIT(leader_.Sleep(absl::Seconds(1)));
    }
  }

  void Begin(const client::GetResult& stored, bool compacted) {
    pending_.clear();
    cursor_revision_ = stored.kvs.empty() ? 0 : stored.kvs[0].mod_revision;
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(stored.kvs.empty() ? "" : stored.kvs[0].value, absl::MaxSplits(' ', 1));
    cursor_.second = parts.second;
    if (!absl::SimpleAtoi(parts.first, &cursor_.first)) cursor_ = {leader_.fence, ""};
    if (compacted) cursor_ = {watcher_->compact_revision() + 1, ""};
    watcher_ =
        leader_.client.Watch({{KeyRange::Prefix(prefix_), cursor_.first}}, {.prev_kv = true});
  }

  void Add(const client::WatchBatch& batch) {
    const model::RecordTables& records = leader_.view().records();
    for (const client::WatchEvent& change : batch.events) {
      const Position position(change.kv.mod_revision, change.kv.key);
      auto event =
          position > cursor_ ? EventOfChange(change, records, leader_.now()) : std::nullopt;
      if (event) pending_[position] = *std::move(event);
    }
  }

  client::Txn TakeBatch() {
    constexpr int kBatch = 50;
    client::Txn txn;
    for (int i = 0; i < kBatch && !pending_.empty(); ++i) {
      const auto entry = pending_.extract(pending_.begin());
      const model::StoredEvent& event = entry.mapped();
      cursor_ = entry.key();
      txn.Then(client::Op::Put(
          absl::StrCat(model::EventsPrefix(event.app), model::EventStamp(event.time), "-",
                       absl::Dec(cursor_.first, absl::kZeroPad14), "-", cursor_revision_, "-", i),
          model::EncodeText(event)));
    }
    txn.If(client::Compare::ModRevision(cursor_key_).Equals(cursor_revision_))
        .Then(client::Op::Put(cursor_key_, absl::StrCat(cursor_.first, " ", cursor_.second)));
    return txn;
  }

  const agent::Leadership& leader_;
  const std::string prefix_;
  const std::string cursor_key_;
  Position cursor_;  // Of the last stored event.
  int64_t cursor_revision_ = 0;
  std::map<Position, model::StoredEvent> pending_;
  std::unique_ptr<client::Watcher> watcher_;
  agent::Scope scope_;
};

agent::Background RecordUntilDeposed(const agent::Leadership& leader) {
  Recorder hosts(leader, cluster_keys::kHosts);
  Recorder apps(leader, cluster_keys::kApps);
  while (true) KEELSON_AWAIT(leader.Sleep(absl::Minutes(10)));
}

// The keys below `root` are GROUP/STAMP... Each group keeps its newest ones.
struct EventRetention {
  std::string_view root;
  absl::Duration age;
  int64_t count;
};
constexpr EventRetention kEventRetentions[] = {
    {cluster_keys::kEvents, absl::Hours(7 * 24), 100'000},
    {cluster_keys::kOutbox, absl::Hours(24), 1000}};

agent::Background Prune(const agent::Leadership& leader) {
  const client::Kv kv = leader.client.kv();
  for (const EventRetention& kept : kEventRetentions) {
    const std::string root(kept.root);
    for (std::string from = root; leader.holds();) {
      KEELSON_AWAIT_RESULT(first, kv.GetAsync(KeyRange::Between(from, client::PrefixEnd(root)),
                                              {.limit = 1, .keys_only = true}));
      if (!first.ok() || first->kvs.empty()) break;
      const std::string key = first->kvs[0].key;
      const std::string group = key.substr(0, key.find('/', root.size())) + "/";
      from = client::PrefixEnd(group);
      KEELSON_AWAIT_RESULT(all, kv.GetAsync(KeyRange::Prefix(group), {.keys_only = true}));
      if (!all.ok()) break;
      std::string end =
          group + model::EventStamp(leader.now() - absl::ToInt64Milliseconds(kept.age));
      if (std::ssize(all->kvs) > kept.count)
        end = std::max(end, (all->kvs.end() - kept.count)->key);
      if (key >= end) continue;
      KEELSON_AWAIT(
          leader.Commit(client::Txn().Then(client::Op::Delete(KeyRange::Between(group, end)))));
    }
  }
}

agent::Background RecordOutages(const agent::Leadership& leader, std::set<std::string>& recorded) {
  constexpr model::Millis kMaxAge = 6 * model::Millis{86'400'000};  // The pruner keeps a week.
  const auto reports = leader.view().records().Of<model::OutageReport>();  // The view may change.
  for (const auto& [host, report] : reports) {
    for (const model::StoredEvent& event : report.events) {
      const std::string key = absl::StrCat(model::EventsPrefix(std::nullopt),
                                           model::EventStamp(event.time), "-outage-", host.scope);
      if (leader.now() - event.time > kMaxAge || recorded.contains(key)) continue;
      KEELSON_AWAIT_RESULT(
          stored,
          leader.Commit(client::Txn().Then(client::Op::Put(key, model::EncodeText(event)))));
      if (!stored.ok() || !stored->succeeded) co_return;
      recorded.insert(key);
    }
  }
}

}  // namespace

agent::Background RunRecorder(const agent::LeaderContext& context) {
  return RunDuty(context, absl::Milliseconds(500), RecordUntilDeposed);
}

agent::Background RunOutageRecorder(const agent::LeaderContext& context) {
  return RunDuty(context, absl::Seconds(2),
                 [recorded = std::set<std::string>()](const agent::Leadership& leader) mutable {
                   return RecordOutages(leader, recorded);
                 });
}

agent::Background RunPruner(const agent::LeaderContext& context) {
  return RunDuty(context, absl::Minutes(10), Prune);
}

}  // namespace keelson::events
