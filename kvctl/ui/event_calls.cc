// The calls that read stored events and open alerts.
#include <algorithm>

#include "base/try.h"
#include "cluster/control/alerts/events.h"
#include "cluster/model/codec.h"
#include "kvctl/ui/call.h"

namespace keelson::kvctl::ui {
namespace {

// An absent application stands for the whole cluster.
using EventScopes = std::vector<std::optional<model::AppId>>;

absl::StatusOr<EventScopes> EventScopesOf(const Call& call,
                                          const control::ClusterSnapshot& snapshot) {
  EventScopes scopes;
  if (call.arguments().Find("app") != nullptr) {
    KEELSON_TRY_VALUE(app, call.App());
    scopes.emplace_back(std::move(app));
  } else if (snapshot.restricted) {
    for (const auto& [app, records] : snapshot.view.apps()) scopes.emplace_back(app);
  }
  if (scopes.empty()) scopes.emplace_back();
  return scopes;
}

std::string StoredEventJson(const model::StoredEvent& event) { return model::EncodeText(event); }

}  // namespace

Result EventsCall(Call& call) {
  constexpr size_t kMaxEvents = 1000;
  constexpr model::Millis kHour = 3'600'000;
  constexpr int64_t kKeptHours = 168;
  KEELSON_TRY_VALUE(hours, call.Number("hours", 1, kKeptHours));
  KEELSON_TRY_VALUE(context, call.Reading());
  KEELSON_TRY_VALUE(scopes, EventScopesOf(call, *context.snapshot));
  size_t unreadable = 0;
  context.on_progress = [&unreadable](const control::Progress&) { ++unreadable; };
  const model::Millis since = context.now() - hours * kHour;
  const model::Millis until = context.now() + 24 * kHour;  // The leader's clock may be ahead.
  std::vector<model::StoredEvent> events;
  for (const std::optional<model::AppId>& scope : scopes) {
    KEELSON_TRY_VALUE(found, control::ReadEvents(context, scope, since, until).Get());
    events.insert(events.end(), found.rbegin(), found.rend());
  }
  if (call.arguments().BoolOf("alerts"))
    std::erase_if(events, [](const auto& event) { return event.alert.empty(); });
  std::ranges::stable_sort(events, std::greater(), &model::StoredEvent::time);
  const size_t total = events.size();
  events.resize(std::min(total, kMaxEvents));
  return JsonObject()
      .Uint("total", total)
      .Uint("unreadable", unreadable)
      .Raw("events", JsonList(events, StoredEventJson));
}

Result AlertsCall(Call& call) {
  const auto stored = call.Get(client::KeyRange::Prefix(cluster_keys::kAlerts));
  if (absl::IsPermissionDenied(stored.status())) return JsonObject().Bool("denied", true);
  KEELSON_TRY(stored.status());
  const auto alert_json = [](const client::KeyValue& pair) {
    const model::StoredEvent unreadable{.subject = pair.key, .what = "cannot be read"};
    return StoredEventJson(model::DecodeText<model::StoredEvent>(pair.value).value_or(unreadable));
  };
  return JsonObject().Raw("alerts", JsonList(stored->kvs, alert_json));
}

}  // namespace keelson::kvctl::ui
