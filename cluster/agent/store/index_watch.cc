#include "cluster/agent/store/index_watch.h"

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
  for (const auto& [subject, entries] : std::exchange(subjects_, {})) Show(subject, nullptr);
}

Background IndexWatch::Watch() {
  std::vector<client::WatchTarget> targets;
  for (const std::string& group : groups_) targets.push_back({client::KeyRange::Prefix(group)});
  while (true) {
    for (const auto& [subject, entries] : subjects_)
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
  const auto subject = model::SubjectOfIndexKey(pair.key);
  if (!subject) return;
  if (const auto* const task = std::get_if<model::TaskId>(&*subject);
      task != nullptr && task->host == host_)
    return;
  unconfirmed_.erase(pair.key);
  Entries& entries = subjects_[*subject];
  entries.keys.insert(pair.key);
  if (pair.mod_revision <= entries.shown) return;
  entries.shown = pair.mod_revision;
  Show(*subject, &pair.value);
}

void IndexWatch::Erase(const std::string& key) {
  const auto subject = model::SubjectOfIndexKey(key);
  const auto found = subject ? subjects_.find(*subject) : subjects_.end();
  if (found == subjects_.end()) return;
  found->second.keys.erase(key);
  if (!found->second.keys.empty()) return;
  subjects_.erase(found);
  Show(*subject, nullptr);
}

void IndexWatch::Show(const model::IndexSubject& subject, const std::string* value) {
  const auto apply = [this](const std::string& key, const std::string* text) {
    view_.Apply(key, text, 0, model::ClusterView::From::kUnordered).IgnoreError();
  };
  const auto* const task = std::get_if<model::TaskId>(&subject);
  if (task == nullptr)
    return apply(model::ServiceAddressKey(std::get<model::AddressNumber>(subject)), value);
  model::IndexEntry entry;
  // The view reports an entry that cannot be read as an unreadable endpoint and status.
  if (value != nullptr)
    entry = model::DecodeText<model::IndexEntry>(*value).value_or(model::IndexEntry{"", ""});
  // Most changes concern only the status.
  if (value == nullptr ||
      std::exchange(subjects_.at(subject).endpoint, entry.endpoint) != entry.endpoint)
    apply(model::EndpointKey(*task), entry.endpoint ? &*entry.endpoint : nullptr);
  apply(model::TaskStatusKey(*task), entry.status ? &*entry.status : nullptr);
}

}  // namespace keelson::agent
