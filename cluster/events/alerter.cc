#include "cluster/events/alerter.h"

#include "absl/strings/str_cat.h"
#include "cluster/events/alerts.h"
#include "cluster/events/failover_watch.h"
#include "cluster/model/codec.h"

namespace keelson::events {
namespace {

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

// Reads the open alerts, and keeps them current until a write fails.
agent::Background KeepAlerts(const agent::Leadership& leader, FailoverWatch& failovers,
                             const status::Observations& of_store) {
  KEELSON_AWAIT_RESULT(
      stored, leader.client.kv().GetAsync(client::KeyRange::Prefix(cluster_keys::kAlerts)));
  if (!stored.ok()) co_return;
  Alerts open;
  std::map<std::string, int64_t> revisions;
  for (const client::KeyValue& pair : stored->kvs) {
    const std::string id = pair.key.substr(sizeof cluster_keys::kAlerts - 1);
    open[id] = model::DecodeText<model::StoredEvent>(pair.value).value_or(model::StoredEvent());
    revisions[id] = pair.mod_revision;
  }

  AlertTracker tracker;
  while (leader.holds()) {
    status::Observations observed = of_store;
    observed.blocked_failovers = failovers.Update(leader.view(), leader.now());
    const Alerts changes = tracker.Changes(open, leader.view(), leader.now(), observed);
    for (const auto& [id, event] : changes) {
      KEELSON_AWAIT_RESULT(result,
                           leader.Commit(AlertTxn(leader.view(), id, event, revisions[id])));
      if (!result.ok() || !result->succeeded) co_return;
      if (event.resolved) {
        open.erase(id);
        revisions.erase(id);
      } else {
        open[id] = event;
        revisions[id] = result->header.revision;
      }
    }
    KEELSON_AWAIT(leader.Sleep(absl::Seconds(1)));
  }
}

}  // namespace

agent::Background RunAlerter(const agent::LeaderContext& context,
                             const status::Observations& observed) {
  return RunDuty(context, absl::Seconds(1),
                 [&observed, failovers = FailoverWatch()](const agent::Leadership& leader) mutable {
                   return KeepAlerts(leader, failovers, observed);
                 });
}

}  // namespace keelson::events
