#include "cluster/control/alerts/webhooks.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/codec.h"
#include "cluster/model/event_records.h"
#include "cluster/web/http.h"

namespace keelson::control {
namespace {

// Each change also deletes the status, which ends the pause after a failure.
Future<Done> ChangeWebhook(const Context& context, std::string name, client::Txn txn) {
  txn.If(client::Compare::CreateRevision(model::KeyFor<model::Webhook>({name})).IsGreaterThan(0))
      .Then(client::Op::Delete(client::KeyRange::Key(model::KeyFor<model::WebhookStatus>({name}))));
  KEELSON_AWAIT_VALUE(result, context.client.kv().CommitAsync(txn));
  if (result.succeeded) co_return Done();
  co_return Refused(absl::NotFoundError("there is no such webhook; `kvctl webhook ls` lists them"));
}

}  // namespace

Future<Done> SetWebhook(const Context& context, std::string name, std::string url) {
  constexpr size_t kMaxWebhooks = 16;
  const auto host = web::HostOfUrl(url);
  if (!host)
    co_return Refused(absl::InvalidArgumentError(
        "the URL must have the form https://HOST/PATH or http://HOST/PATH"));
  if (name.empty() || name.size() > 63 ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string::npos) {
    co_return Refused(
        absl::InvalidArgumentError("a webhook's name consists of small letters, digits, - and _"));
  }
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const auto& all = view.records().Of<model::Webhook>();
  if (all.size() >= kMaxWebhooks && !all.contains({name}))
    co_return Refused(absl::FailedPreconditionError("a cluster has at most 16 webhooks"));
  KEELSON_AWAIT_VALUE(sealed, context.authority->SealSecret(url));
  const model::Webhook record{*host, {sealed.name, absl::Base64Escape(sealed.content)}};
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(model::KeyFor<model::Webhook>({name}),
                                                model::EncodeText(record)));
  co_return Done();
}

Future<Done> RemoveWebhook(const Context& context, std::string name) {
  client::Txn txn;
  txn.Then(client::Op::Delete(client::KeyRange::Key(model::KeyFor<model::Webhook>({name}))))
      .Then(client::Op::Delete(client::KeyRange::Prefix(model::OutboxPrefix(name))));
  return ChangeWebhook(context, std::move(name), txn);
}

Future<Done> TestWebhook(const Context& context, std::string name) {
  constexpr int kMaxPolls = 200;
  const model::StoredEvent event{context.now(),    std::nullopt, "webhook " + name,
                                 "this is a test", "",           "test"};
  // The stamp 0 puts it before the waiting alerts.
  const std::string key =
      absl::StrCat(model::OutboxPrefix(name), model::EventStamp(0), "-test-", event.time);
  client::Txn txn;
  txn.Then(client::Op::Put(key, model::EncodeText(event)));
  KEELSON_AWAIT_OK(ChangeWebhook(context, name, txn));
  std::optional<std::string> error =
      "the scheduler has not sent the message; `kvctl node ls` shows its state and version";
  for (int poll = 0; poll < kMaxPolls; ++poll) {
    KEELSON_AWAIT_OK(context.Sleep(absl::Milliseconds(200)));
    KEELSON_AWAIT_VALUE(got, context.client.kv().GetAsync(client::KeyRange::Key(
                                 model::KeyFor<model::WebhookStatus>({name}))));
    const auto status =
        model::DecodeText<model::WebhookStatus>(got.kvs.empty() ? "" : got.kvs[0].value);
    if (!status.ok()) continue;
    error = status->error;
    break;
  }
  if (!error) co_return Done();
  co_return absl::FailedPreconditionError(
      absl::StrCat("the test of the webhook ", name, " has failed: ", *error));
}

}  // namespace keelson::control
