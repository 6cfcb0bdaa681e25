#include "cluster/agent/index_watch.h"

#include <algorithm>
#include <utility>

#include "cluster/model/codec.h"

namespace keelson::agent {

void IndexWatch::Follow(model::IndexGroups groups) {
  if (groups == groups_) return;
  groups_ = std::move(groups);
  synced_.clear();
  watching_ = std::make_unique<Scope>();
  watching_->Spawn(Watch());
}

void IndexWatch::Stop() {
  watching_.reset();
  groups_.clear();
  unconfirmed_.clear();
  revision_ = 0;
  for (const auto& [task, entries] : std::exchange(tasks_, {})) Show(task, {});
}

Background IndexWatch::Watch() {
  std::vector<client::WatchTarget> targets;
  for (const std::string& group : groups_) targets.push_back({client::KeyRange::Prefix(group)});
  while (true) {
    for (const auto& [task, entries] : tasks_)
      unconfirmed_.insert(entries.keys.begin(), entries.keys.end());
    const auto watcher = client_.Watch(targets, {.initial_state = true});
    while (true) {
      KEELSON_AWAIT_RESULT(batch, watcher->NextAsync());
      if (!batch.ok()) break;
      Apply(*batch);
    }
    synced_.clear();
    KEELSON_AWAIT(client::EventLoop(client_).Sleep(absl::Seconds(5)));
  }
}

void IndexWatch::Apply(const client::WatchBatch& batch) {
  using Kind = client::WatchBatch::Kind;
  for (const client::WatchEvent& event : batch.events) {
    revision_ = std::max(revision_, event.kv.mod_revision);
    event.type == client::WatchEvent::Type::kPut ? Put(event.kv) : Erase(event.kv.key);
  }
  if (batch.kind == Kind::kResyncBegin) synced_.erase(batch.target);
  if (batch.kind == Kind::kResyncEnd) {
    synced_.insert(batch.target);
    revision_ = std::max(revision_, batch.header.revision);
  }
  if (!is_complete()) return;
  for (const std::string& key : std::exchange(unconfirmed_, {})) Erase(key);
  changed_();
}

void IndexWatch::Put(const client::KeyValue& pair) {
  const auto task = model::TaskOfIndexKey(pair.key);
  if (!task || task->host == host_) return;
  unconfirmed_.erase(pair.key);
  Entries& entries = tasks_[*task];
  entries.keys.insert(pair.key);
  if (pair.mod_revision <= entries.shown) return;
  entries.shown = pair.mod_revision;
  // The view reports an entry that cannot be read as an unreadable endpoint and status.
  Show(*task, model::DecodeText<model::IndexEntry>(pair.value).value_or(model::IndexEntry{"", ""}));
}

void IndexWatch::Erase(const std::string& key) {
  const auto task = model::TaskOfIndexKey(key);
  const auto found = task ? tasks_.find(*task) : tasks_.end();
  if (found == tasks_.end()) return;
  found->second.keys.erase(key);
  if (!found->second.keys.empty()) return;
  tasks_.erase(found);
  Show(*task, {});
}

void IndexWatch::Show(const model::TaskId& task, const model::IndexEntry& entry) {
  const auto apply = [this](const std::string& key, const std::optional<std::string>& text) {
    view_.Apply(key, text ? &*text : nullptr, 0, model::ClusterView::From::kUnordered)
        .IgnoreError();
  };
  apply(model::EndpointKey(task), entry.endpoint);
  apply(model::TaskStatusKey(task), entry.status);
}

}  // namespace keelson::agent
