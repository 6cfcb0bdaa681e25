#include "cluster/events/webhooks.h"

#include <algorithm>

#include "cluster/events/webhook_body.h"
#include "cluster/model/codec.h"

namespace keelson::events {
namespace {

// A delivery outlasts its round, so that a slow receiver delays no other.
struct Deliveries {
  Post post;
  std::set<std::string> busy;
  agent::Scope scope;
};

agent::Background DeliverOldest(agent::Leadership leader, std::string name,
                                Deliveries& deliveries) {
  const model::Webhook webhook = *leader.view().records().Find<model::Webhook>({name});
  const auto* const known = leader.view().records().Find<model::WebhookStatus>({name});
  const int64_t failures = known != nullptr ? known->failures : 0;
  client::Txn txn;
  txn.If(leader.Unchanged(model::KeyFor<model::Webhook>({name})));
  const std::string outbox = model::OutboxPrefix(name);
  KEELSON_AWAIT_RESULT(waiting,
                       leader.client.kv().GetAsync(client::KeyRange::Prefix(outbox), {.limit = 1}));
  if (waiting.ok() && !waiting->kvs.empty()) {
    const client::KeyValue& entry = waiting->kvs[0];
    const auto event =
        model::DecodeText<model::StoredEvent>(entry.value).value_or(model::StoredEvent());
    KEELSON_AWAIT_RESULT(
        sent, deliveries.post(webhook,
                              WebhookBody(webhook.type, entry.key.substr(outbox.size()), event)));
    model::WebhookStatus status{leader.now()};
    if (!sent.ok()) status = {leader.now(), failures + 1, std::string(sent.status().message())};
    if (sent.ok() || absl::IsInvalidArgument(sent.status()))
      txn.Then(client::Op::Delete(client::KeyRange::Key(entry.key)));
    txn.Then(
        client::Op::Put(model::KeyFor<model::WebhookStatus>({name}), model::EncodeText(status)));
    KEELSON_AWAIT_RESULT(stored, leader.Commit(txn));
    // A store that accepts no write would otherwise cause a message every second.
    if (!stored.ok()) KEELSON_AWAIT(leader.Sleep(absl::Minutes(1)));
  }
  deliveries.busy.erase(name);
}

// The fenced write proves that the cluster has a quorum, free space and a scheduler at this moment.
agent::Background SendHeartbeat(agent::Leadership leader, std::string name,
                                Deliveries& deliveries) {
  const model::Webhook webhook = *leader.view().records().Find<model::Webhook>({name});
  const auto* const known = leader.view().records().Find<model::WebhookStatus>({name});
  const int64_t failures = known != nullptr ? known->failures : 0;
  const std::string outbox = model::OutboxPrefix(name);
  client::Txn txn;
  txn.If(leader.Unchanged(model::KeyFor<model::Webhook>({name})));
  KEELSON_AWAIT_RESULT(
      proof,
      leader.Commit(client::Txn(txn).Then(client::Op::Put(outbox + model::EventStamp(0), ""))));
  if (proof.ok() && proof->succeeded) {
    KEELSON_AWAIT_RESULT(sent, deliveries.post(webhook, ""));
    model::WebhookStatus status{leader.now()};
    if (!sent.ok()) status = {leader.now(), failures + 1, std::string(sent.status().message())};
    txn.Then(client::Op::Delete(client::KeyRange::Prefix(outbox)))
        .Then(client::Op::Put(model::KeyFor<model::WebhookStatus>({name}),
                              model::EncodeText(status)));
    KEELSON_AWAIT(leader.Commit(txn));
  }
  KEELSON_AWAIT(leader.Sleep(absl::Seconds(2)));  // The view gets the new status meanwhile.
  deliveries.busy.erase(name);
}

model::Millis PauseAfterAttempt(const model::Webhook& webhook, const model::WebhookStatus& status) {
  if (webhook.type == model::Webhook::Type::kHeartbeat)
    return status.failures > 0 ? 15'000 : 60'000;
  return status.failures > 0 ? 1000 << std::min<int64_t>(status.failures, 8) : 0;
}

agent::Background StartDeliveries(const agent::Leadership& leader, Deliveries& deliveries) {
  for (const auto& [key, webhook] : leader.view().records().Of<model::Webhook>()) {
    const auto* const status = leader.view().records().Find<model::WebhookStatus>(key);
    const bool pauses = status != nullptr && std::abs(leader.now() - status->attempted) <
                                                 PauseAfterAttempt(webhook, *status);
    if (pauses || !deliveries.busy.insert(key.name).second) continue;
    const auto send =
        webhook.type == model::Webhook::Type::kHeartbeat ? SendHeartbeat : DeliverOldest;
    deliveries.scope.Spawn(send(leader, key.name, deliveries));
  }
  co_return;
}

}  // namespace

agent::Background RunWebhooks(const agent::LeaderContext& context, Post post) {
  const auto deliveries = std::make_shared<Deliveries>();
  deliveries->post = std::move(post);
  return RunDuty(context, absl::Seconds(1), [deliveries](const agent::Leadership& leader) {
    return StartDeliveries(leader, *deliveries);
  });
}

}  // namespace keelson::events
