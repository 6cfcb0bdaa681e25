#include "cluster/control/alerts/events.h"

#include <utility>

#include "base/await.h"
#include "client/keelson/range_reader.h"
#include "cluster/model/codec.h"
#include "cluster/model/keys.h"
#include "cluster/model/task_output.h"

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
  const bool is_put = change.type == client::WatchEvent::Type::kPut;
  const std::string* const value = is_put ? &change.kv.value : nullptr;
  if (model::TaskOfOutputKey(change.kv.key))
    view_.Apply(change.kv.key, value, change.kv.mod_revision).IgnoreError();
  if (!key) return std::nullopt;
  // A deleted status names its application only before the change.
  const bool was_selected = !app_ || key->app == *app_ || IsTaskOf(view_, *key, *app_);
  const absl::Status applied = view_.Apply(change.kv.key, value, change.kv.mod_revision);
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
      if (!is_first && Repeats(std::exchange(latest->second, *event), *event)) continue;
      // The initial state is no event.
      if (batch.kind == client::WatchBatch::Kind::kChanges) events.push_back(*std::move(event));
    }
  }
  co_return std::move(events);
}

Future<std::vector<model::StoredEvent>> ReadEvents(const Context& context, std::optional<AppId> app,
                                                   model::Millis since, model::Millis until) {
  const client::CallOptions call{.read = {.stale_ok = true}};
  const std::string root = app ? model::EventsPrefix(app) : cluster_keys::kEvents;
  std::map<std::string, model::StoredEvent> sorted;
  // Each round reads the period from the keys of one application.
  for (std::string from = root; from < client::PrefixEnd(root);) {
    KEELSON_AWAIT_VALUE(
        first, context.client.kv().GetAsync(
                   client::KeyRange::Between(from, client::PrefixEnd(root)), {.limit = 1}, call));
    if (first.kvs.empty()) break;
    const std::string group =
        first.kvs[0].key.substr(0, first.kvs[0].key.find('/', sizeof cluster_keys::kEvents - 1)) +
        "/";
    from = client::PrefixEnd(group);
    client::RangeReader reader(context.client.kv(),
                               client::KeyRange::Between(group + model::EventStamp(since),
                                                         group + model::EventStamp(until)),
                               {}, call);
    while (!reader.done()) {
      KEELSON_AWAIT_VALUE(page, reader.NextAsync());
      for (const client::KeyValue& pair : page) {
        auto event = model::DecodeText<model::StoredEvent>(pair.value);
        if (!event.ok())
          context.Report(UnreadableRecord{absl::DataLossError(pair.key + " is not an event")});
        if (event.ok()) sorted[pair.key.substr(group.size()) + group] = *std::move(event);
      }
    }
  }
  std::vector<model::StoredEvent> events;
  events.reserve(sorted.size());
  for (auto& [stamp, event] : sorted) events.push_back(std::move(event));
  co_return std::move(events);
}

}  // namespace keelson::control
