#include "cluster/events/alerter.h"

#include "absl/strings/str_cat.h"
#include "cluster/events/alerts.h"
#include "cluster/events/failover_watch.h"
#include "cluster/model/codec.h"

namespace keelson::events {
namespace {

struct OpenAlert {
  model::StoredEvent event;
  int64_t revision = 0;
  model::Millis last_seen = 0;
};
using OpenAlerts = std::map<std::string, OpenAlert>;

Alerts ChangedAlerts(const model::ClusterView& view, model::Millis now, FailoverWatch& failovers,
                     OpenAlerts& open) {
  constexpr model::Millis kQuietBeforeEnd = 60'000;  // A crash loop has calm moments.
  constexpr model::Millis kRepeatAfter = 3'600'000;
  Alerts changes = AlertsOf(view, now);
  changes.merge(failovers.Update(view, now));
  for (auto& [id, known] : open) {
    if (const auto found = changes.find(id); found != changes.end()) {
      known.last_seen = now;
      const bool repeats = found->second.occurrence != known.event.occurrence &&
                           now - known.event.time >= kRepeatAfter;
      if (!repeats) changes.erase(found);
    } else if (now - known.last_seen >= kQuietBeforeEnd) {
      changes[id] = {
          now, known.event.app, known.event.subject, "the alert has ended", "", known.event.alert,
          true};
    }
  }
  return changes;
}

client::Txn AlertTxn(const model::ClusterView& view, const std::string& id,
                     const model::StoredEvent& event, int64_t revision) {
  using client::Op;
  const std::string key = cluster_keys::kAlerts + id;
  const std::string name = absl::StrCat(model::EventStamp(event.time), "-", id);
  const std::string text = model::EncodeText(event);
  client::Txn txn;
  txn.If(client::Compare::ModRevision(key).Equals(revision))
      .Then(event.resolved ? Op::Delete(client::KeyRange::Key(key)) : Op::Put(key, text))
      .Then(Op::Put(model::EventsPrefix(event.app) + name, text));
  for (const auto& [webhook, record] : view.records().Of<model::Webhook>()) {
    if (record.type == model::Webhook::Type::kHeartbeat) continue;
    txn.Then(Op::Put(model::OutboxPrefix(webhook.name) + name, text));
  }
  return txn;
}

OpenAlerts OpenAlertsIn(const client::GetResult& stored, model::Millis now) {
  OpenAlerts open;
  for (const client::KeyValue& pair : stored.kvs) {
    open[pair.key.substr(sizeof cluster_keys::kAlerts - 1)] = {
        model::DecodeText<model::StoredEvent>(pair.value).value_or(model::StoredEvent()),
        pair.mod_revision, now};
  }
  return open;
}

// Reads the open alerts, and keeps them current until a write fails.
agent::Background KeepAlerts(const agent::Leadership& leader, FailoverWatch& failovers) {
  KEELSON_AWAIT_RESULT(
      stored, leader.client.kv().GetAsync(client::KeyRange::Prefix(cluster_keys::kAlerts)));
  if (!stored.ok()) co_return;
  OpenAlerts open = OpenAlertsIn(*stored, leader.now());
  while (leader.holds()) {
    const Alerts changes = ChangedAlerts(leader.view(), leader.now(), failovers, open);
    for (const auto& [id, event] : changes) {
      KEELSON_AWAIT_RESULT(result,
                           leader.Commit(AlertTxn(leader.view(), id, event, open[id].revision)));
      if (!result.ok() || !result->succeeded) co_return;
      open[id] = {event, result->header.revision, event.time};
      if (event.resolved) open.erase(id);
    }
    KEELSON_AWAIT(leader.Sleep(absl::Seconds(1)));
  }
}

}  // namespace

agent::Background RunAlerter(const agent::LeaderContext& context) {
  return RunDuty(context, absl::Seconds(1),
                 [failovers = FailoverWatch()](const agent::Leadership& leader) mutable {
                   return KeepAlerts(leader, failovers);
                 });
}

}  // namespace keelson::events
