#include "cluster/model/event_records.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

StoredEvent TextOfEvent(const HostEvent& event) {
  return {.subject = "host " + event.host, .what = event.live ? "is there" : "is lost"};
}

StoredEvent TextOfEvent(const TaskEvent& event) {
  const std::string on_host = " on " + event.task.host;
  if (!event.observed) return {.subject = event.task.allocation.str() + on_host, .what = "is gone"};
  const auto& [slot, phase, ready, message] = *event.observed;
  return {.subject = (slot ? slot->ToString() : event.task.allocation.str()) + on_host,
          .what = ready ? "ready" : PhaseName(phase),
          .why = message};
}

StoredEvent TextOfEvent(const RolloutEvent& event) {
  const std::string subject = "application " + event.app.str();
  if (!event.progress) return {.subject = subject, .what = "is gone"};
  return {.subject = absl::StrCat(subject, ", release ", event.progress->release),
          .what = event.progress->degraded ? "degraded" : StepName(event.progress->step),
          .why = event.progress->message};
}

// The members open a sealed value for all hosts if a field of this name has it.
struct WebhookGrant {
  std::optional<SealedValue> for_hosts = {};
};

void Describe(Fields<WebhookGrant>& field) { field("for_hosts", &WebhookGrant::for_hosts); }

WebhookGrant GrantOfWebhook(const Webhook& webhook) {
  return webhook.is_for_hosts ? WebhookGrant{webhook.for_managers} : WebhookGrant();
}

void SetWebhookGrant(WebhookGrant grant, Webhook* webhook) {
  webhook->is_for_hosts = grant.for_hosts.has_value();
  if (grant.for_hosts) webhook->for_managers = *std::move(grant.for_hosts);
}

}  // namespace

void Describe(Fields<StoredEvent>& field) {
  field("time", &StoredEvent::time, kRequired);
  field("app", &StoredEvent::app);
  field("subject", &StoredEvent::subject);
  field("what", &StoredEvent::what);
  field("why", &StoredEvent::why);
  field("alert", &StoredEvent::alert);
  field("resolved", &StoredEvent::resolved);
  field("occurrence", &StoredEvent::occurrence);
  field("advice", &StoredEvent::advice);
}

StoredEvent TextOf(const Event& event) {
  return std::visit([](const auto& typed) { return TextOfEvent(typed); }, event);
}

std::string EventsPrefix(const std::optional<AppId>& app) {
  return absl::StrCat(cluster_keys::kEvents, app ? app->str() : "_", "/");
}

std::string EventStamp(Millis time) {
  return absl::StrCat(absl::Dec(std::max<Millis>(time, 0), absl::kZeroPad14));
}

std::string OutboxPrefix(const std::string& webhook) {
  return absl::StrCat(cluster_keys::kOutbox, webhook, "/");
}

void Describe(Fields<OutageReport>& field) { field("events", &OutageReport::events); }

std::span<const std::string_view> NamesOf(Webhook::Type) {
  static constexpr std::string_view kNames[] = {"generic",     "slack", "discord",  "teams",
                                                "google-chat", "ntfy",  "heartbeat"};
  return kNames;
}

void Describe(Fields<Webhook>& field) {
  field("host", &Webhook::host);
  field("for_managers", &Webhook::for_managers, kRequired);
  field("type", &Webhook::type);
  field.Inline(GrantOfWebhook, SetWebhookGrant);
}

void Describe(Fields<WebhookStatus>& field) {
  field("attempted", &WebhookStatus::attempted);
  field("failures", &WebhookStatus::failures);
  field("error", &WebhookStatus::error);
}

}  // namespace keelson::model
