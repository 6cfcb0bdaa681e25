#include "cluster/control/events.h"

#include <utility>

#include "base/await.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

std::vector<client::WatchTarget> EventSources(const std::optional<AppId>& app) {
  // A user with permissions for one application may not watch the others.
  const std::string apps = app ? model::AppPrefix(*app) : cluster_keys::kApps;
  return {{.range = client::KeyRange::Prefix(cluster_keys::kHosts)},
          {.range = client::KeyRange::Prefix(apps)}};
}

bool IsTaskOf(const model::ClusterView& view, const model::RecordKey& key, const AppId& app) {
  const auto found = view.tasks().find(key.task());
  if (found == view.tasks().end()) return false;
  const SlotId* const slot = found->second.slot();
  return slot != nullptr && slot->app() == app;
}

}  // namespace

EventStream::EventStream(const Context& context, std::optional<AppId> app)
    : context_(context),
      app_(std::move(app)),
      watcher_(context.client.Watch(EventSources(app_), {.initial_state = true})) {}

std::optional<model::Event> EventStream::Apply(const client::WatchEvent& change) {
  const std::optional<model::RecordKey> key = model::ParseKey(change.kv.key);
  if (!key) return std::nullopt;
  // A deleted status names its application only before the change.
  const bool was_selected = !app_ || key->app == *app_ || IsTaskOf(view_, *key, *app_);
  const bool is_put = change.type == client::WatchEvent::Type::kPut;
  const absl::Status applied =
      view_.Apply(change.kv.key, is_put ? &change.kv.value : nullptr, change.kv.mod_revision);
  if (!applied.ok()) context_.Report(UnreadableRecord{applied});
  if (!was_selected && !IsTaskOf(view_, *key, *app_)) return std::nullopt;
  return model::EventOf(view_, *key);
}

Future<std::vector<model::Event>> EventStream::Next() {
  std::vector<model::Event> events;
  while (events.empty()) {
    KEELSON_AWAIT_VALUE(batch, watcher_->NextAsync());
    if (batch.kind == client::WatchBatch::Kind::kResyncBegin) view_.ForgetRevisions();
    for (const client::WatchEvent& change : batch.events) {
      std::optional<model::Event> event = Apply(change);
      if (!event) continue;
      const auto [latest, is_first] = latest_.try_emplace(change.kv.key, *event);
      if (!is_first && std::exchange(latest->second, *event) == *event) continue;
      // The initial state is no event.
      if (batch.kind == client::WatchBatch::Kind::kChanges) events.push_back(*std::move(event));
    }
  }
  co_return std::move(events);
}

}  // namespace keelson::control
