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
  return {.subject = (slot ? slot->ToString() : "") + on_host,
          .what = ready ? "ready" : PhaseName(phase),
          .why = message};
}

StoredEvent TextOfEvent(const RolloutEvent& event) {
  const std::string subject = "application " + event.app.str();
  if (!event.progress) return {.subject = subject, .what = "is gone"};
  return {.subject = absl::StrCat(subject, ", release ", event.progress->release),
          .what = StepName(event.progress->step),
          .why = event.progress->message};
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

void Describe(Fields<Webhook>& field) {
  field("host", &Webhook::host);
  field("for_managers", &Webhook::for_managers, kRequired);
}

void Describe(Fields<WebhookStatus>& field) {
  field("attempted", &WebhookStatus::attempted);
  field("failures", &WebhookStatus::failures);
  field("error", &WebhookStatus::error);
}

}  // namespace keelson::model
