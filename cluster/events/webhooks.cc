#include "cluster/events/webhooks.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cluster/model/codec.h"

namespace keelson::events {
namespace {

// Slack and Mattermost show `text`, and Discord shows `content`. A message may quote a container's
// output, which must not become a link or a mention there.
std::string BodyOf(const std::string& id, const model::StoredEvent& event) {
  constexpr size_t kMaxLine = 1500;
  std::string line = absl::StrCat("Keelson: ", event.subject, ": ", event.what,
                                  event.why.empty() ? "" : ", ", event.why);
  size_t end = std::min(line.size(), kMaxLine);
  while ((line[end] & 0xc0) == 0x80) --end;
  line =
      "`" + absl::StrReplaceAll(line.substr(0, end), {{"`", "'"}, {"\n", " "}, {"\r", " "}}) + "`";
  return JsonObject()
      .Text("id", id)
      .Text("time", absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(event.time),
                                     absl::UTCTimeZone()))
      .Text("alert", event.alert)
      .Text("status", event.resolved ? "resolved" : "firing")
      .SomeText("application", event.app.value_or(model::AppId()).str())
      .Text("subject", event.subject)
      .Text("what", event.what)
      .SomeText("why", event.why)
      .Text("text", absl::StrReplaceAll(line, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}}))
      .Text("content", line)
      .Raw("allowed_mentions", R"({"parse":[]})")
      .Done();
}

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
    KEELSON_AWAIT_RESULT(sent,
                         deliveries.post(webhook, BodyOf(entry.key.substr(outbox.size()), event)));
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

agent::Background StartDeliveries(const agent::Leadership& leader, Deliveries& deliveries) {
  for (const auto& [key, webhook] : leader.view().records().Of<model::Webhook>()) {
    const auto* const status = leader.view().records().Find<model::WebhookStatus>(key);
    const bool pauses = status != nullptr && status->failures > 0 &&
                        std::abs(leader.now() - status->attempted) <
                            (1000 << std::min<int64_t>(status->failures, 8));
    if (!pauses && deliveries.busy.insert(key.name).second)
      deliveries.scope.Spawn(DeliverOldest(leader, key.name, deliveries));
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
