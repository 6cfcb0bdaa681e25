#include "cluster/control/alerts/webhooks.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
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

using WebhookType = model::Webhook::Type;

WebhookType DefaultWebhookType(const model::Webhook* former, const std::string& url) {
  const WebhookType detected = WebhookTypeOf(url);
  if (former == nullptr || detected != WebhookType::kGeneric) return detected;
  const bool is_same_own_server = former->host == web::HostOfUrl(url) &&
                                  WebhookTypeOf("https://" + former->host) == WebhookType::kGeneric;
  return is_same_own_server || former->type == WebhookType::kHeartbeat ? former->type : detected;
}

// Slack's workflows, ntfy's templates and Discord's endpoint for Slack read the generic fields.
bool ReadsGenericFields(WebhookType type, const std::string& url) {
  const auto has = [&url](const char* text) { return absl::StrContains(url, text); };
  if (type == WebhookType::kSlack) return has("/triggers/") || has("/workflows/");
  if (type == WebhookType::kNtfy) return has("tpl=") || has("template=");
  return type == WebhookType::kDiscord && has("/slack");
}

// An older agent sends the generic body to every webhook, which only Slack and Discord understand.
absl::Status CheckWebhookType(const model::ClusterView& view, WebhookType type, bool is_finalized) {
  if (type == WebhookType::kGeneric || type == WebhookType::kSlack || type == WebhookType::kDiscord)
    return absl::OkStatus();
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || host.info->features.contains(model::kAlertsFeature)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the agent of ", name, " is too old for this type of webhook; run `kvctl upgrade` first"));
  }
  if (is_finalized) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the previous release knows only --type generic; run `kvctl upgrade --finalize` first");
}

}  // namespace

WebhookType WebhookTypeOf(const std::string& url) {
  static constexpr std::pair<const char*, WebhookType> kDomains[] = {
      {".hooks.slack.com", WebhookType::kSlack},
      {".discord.com", WebhookType::kDiscord},
      {".discordapp.com", WebhookType::kDiscord},
      {".logic.azure.com", WebhookType::kTeams},
      {".api.powerplatform.com", WebhookType::kTeams},
      {".chat.googleapis.com", WebhookType::kGoogleChat},
      {".ntfy.sh", WebhookType::kNtfy}};
  const std::string host = "." + absl::AsciiStrToLower(web::HostOfUrl(url).value_or(""));
  for (const auto& [domain, type] : kDomains) {
    if (host.ends_with(domain) && !ReadsGenericFields(type, url)) return type;
  }
  return WebhookType::kGeneric;
}

Future<WebhookType> SetWebhook(const Context& context, std::string name, std::string url,
                               WebhookOptions options) {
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
  const WebhookType type =
      options.type.value_or(DefaultWebhookType(view.records().Find<model::Webhook>({name}), url));
  // A detected type is never refused: an older agent treats that URL as it always has.
  const absl::Status usable = CheckWebhookType(view, type, options.is_finalized);
  if (options.type && !usable.ok()) co_return Refused(usable);

  KEELSON_AWAIT_VALUE(sealed, context.authority->SealSecret(url));
  const model::Webhook record{.host = *host,
                              .for_managers = {sealed.name, absl::Base64Escape(sealed.content)},
                              .type = type,
                              .is_for_hosts = type != WebhookType::kHeartbeat};
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(model::KeyFor<model::Webhook>({name}),
                                                model::EncodeText(record)));
  co_return type;
}

Future<Done> RemoveWebhook(const Context& context, std::string name) {
  client::Txn txn;
  txn.Then(client::Op::Delete(client::KeyRange::Key(model::KeyFor<model::Webhook>({name}))))
      .Then(client::Op::Delete(client::KeyRange::Prefix(model::OutboxPrefix(name))));
  return ChangeWebhook(context, std::move(name), txn);
}

Future<Done> TestWebhook(const Context& context, std::string name) {
  const model::StoredEvent event{context.now(),    std::nullopt, "webhook " + name,
                                 "this is a test", "",           "test"};
  // The stamp 0 puts it before the waiting alerts.
  const std::string key =
      absl::StrCat(model::OutboxPrefix(name), model::EventStamp(0), "-test-", event.time);
  client::Txn txn;
  txn.Then(client::Op::Put(key, model::EncodeText(event)));
  KEELSON_AWAIT_OK(ChangeWebhook(context, name, txn));
  const auto sent = [&](const model::ClusterView& view) -> GoalState {
    const auto* const result = view.records().Find<model::WebhookStatus>({name});
    if (result == nullptr) {
      return UnderWay{
          .timeout = absl::Seconds(40),
          .error = absl::DeadlineExceededError("the scheduler has not sent the message; `kvctl "
                                               "node ls` shows its state and version")};
    }
    if (!result->error) return Reached();
    return Blocked{absl::FailedPreconditionError(
        absl::StrCat("the test of the webhook ", name, " has failed: ", *result->error))};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_OK(watch.WaitFor(sent));
  co_return Done();
}

}  // namespace keelson::control
