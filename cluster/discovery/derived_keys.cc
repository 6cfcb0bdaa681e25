#include "cluster/discovery/derived_keys.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "client/keelson/range_reader.h"

namespace keelson::discovery {
namespace {

client::Future<DerivedKeys::Values> ReadPrefix(client::Kv kv, std::string prefix) {
  DerivedKeys::Values values;
  client::RangeReader reader(kv, client::KeyRange::Prefix(prefix));
  while (!reader.done()) {
    KEELSON_AWAIT_VALUE(page, reader.NextAsync());
    for (client::KeyValue& pair : page) values[pair.key] = std::move(pair.value);
  }
  co_return std::move(values);
}

struct StoredKeys {
  DerivedKeys::Values own;
  DerivedKeys::Values unmarked;
};

client::Future<StoredKeys> ReadStoredKeys(client::Kv kv, std::string prefix,
                                          std::optional<std::string> marks) {
  KEELSON_AWAIT_VALUE(all, ReadPrefix(kv, prefix));
  StoredKeys stored;
  (marks ? stored.unmarked : stored.own) = std::move(all);
  if (!marks) co_return std::move(stored);
  KEELSON_AWAIT_VALUE(marked, ReadPrefix(kv, *marks + prefix));
  for (const auto& mark : marked) {
    const std::string key = mark.first.substr(marks->size());
    stored.own[key] = std::move(stored.unmarked[key]);
    stored.unmarked.erase(key);
  }
  co_return std::move(stored);
}

// A leader of release d3e5289 marks no key, and leaves no foreign one below the prefix. If a
// desired pair lacks its mark, such a leader has written it, and so also the other unmarked keys.
DerivedKeys::Values OwnKeysOf(StoredKeys stored, const DerivedKeys::Values& desired) {
  const bool follows_earlier_version =
      absl::c_any_of(stored.unmarked, [&desired](const auto& pair) {
        const auto found = desired.find(pair.first);
        return found != desired.end() && found->second == pair.second;
      });
  if (follows_earlier_version) {
    // The empty value has each key deleted, or written again with its mark.
    for (const auto& pair : stored.unmarked) stored.own[pair.first] = "";
  }
  return std::move(stored.own);
}

}  // namespace

DerivedKeys::DerivedKeys(agent::Leadership leader, std::string prefix,
                         const std::optional<std::string>& guard, std::optional<std::string> marks)
    : leader_(std::move(leader)), prefix_(std::move(prefix)), marks_(std::move(marks)) {
  if (guard) guard_ = leader_.Unchanged(*guard);
  scope_.Spawn(Tick());
}

void DerivedKeys::Set(const std::string& key, std::optional<std::string> value) {
  KEELSON_CHECK(key.starts_with(prefix_), "a derived key lies below its prefix");
  const auto known = desired_.find(key);
  if (known == desired_.end() ? !value : value == known->second) return;
  if (value) {
    desired_[key] = *std::move(value);
  } else {
    desired_.erase(known);
  }
  Enqueue(key);
}

void DerivedKeys::SetAll(Values values) {
  desired_.swap(values);
  EnqueueDifferences(values);
}

// New keys go first, so that a reader does not find a service empty in between.
void DerivedKeys::EnqueueDifferences(const Values& other) {
  for (const auto& [key, value] : desired_) {
    const auto found = other.find(key);
    if (found == other.end() || found->second != value) Enqueue(key);
  }
  for (const auto& [key, value] : other) {
    if (!desired_.contains(key)) Enqueue(key);
  }
}

void DerivedKeys::Enqueue(const std::string& key) {
  if (queued_.insert(key).second) queue_.push_back(key);
  Wake();
}

void DerivedKeys::Wake() {
  if (!std::exchange(running_, true)) scope_.Spawn(Run());
}

// A comparison repairs a user's change, and a write with an unknown outcome that arrived late.
agent::Background DerivedKeys::Tick() {
  while (true) {
    must_read_ = true;
    Wake();
    KEELSON_AWAIT(leader_.Sleep(absl::Minutes(1)));
  }
}

client::Txn DerivedKeys::TakeBatch() {
  constexpr size_t kMaxWrites = 100;
  constexpr size_t kMaxBytes = 512 << 10;
  client::Txn txn;
  if (guard_) txn.If(*guard_);
  for (size_t writes = 0, bytes = 0; !queue_.empty() && writes < kMaxWrites && bytes < kMaxBytes;
       ++writes) {
    const std::string key = std::move(queue_.front());
    queue_.pop_front();
    queued_.erase(key);
    if (differences_ > 0) --differences_;
    const auto value = desired_.find(key);
    txn.Then(value != desired_.end() ? client::Op::Put(key, value->second)
                                     : client::Op::Delete(client::KeyRange::Key(key)));
    if (value != desired_.end()) bytes += value->second.size();
    if (!marks_) continue;
    ++writes;
    txn.Then(value != desired_.end() ? client::Op::Put(*marks_ + key, "")
                                     : client::Op::Delete(client::KeyRange::Key(*marks_ + key)));
  }
  return txn;
}

agent::Background DerivedKeys::Run() {
  KEELSON_AWAIT(leader_.Sleep(absl::ZeroDuration()));
  for (bool logged = false; must_read_ || !queue_.empty();) {
    absl::Status status;
    if (std::exchange(must_read_, false)) {
      KEELSON_AWAIT_RESULT(stored, ReadStoredKeys(leader_.client.kv(), prefix_, marks_));
      status = stored.status();
      queue_.clear();
      queued_.clear();
      if (stored.ok()) EnqueueDifferences(OwnKeysOf(*std::move(stored), desired_));
      differences_ = queue_.size();
    } else {
      KEELSON_AWAIT_RESULT(written, leader_.Commit(TakeBatch()));
      // If the leadership or the guard has ended, the owner is about to destroy this object.
      if (written.ok() && !written->succeeded) co_return;
      status = written.status();
    }
    was_complete_ |= status.ok() && differences_ == 0;
    if (status.ok()) continue;
    if (!std::exchange(logged, true))
      leader_.log.Warn("can't update the keys below " + prefix_, status);
    must_read_ = true;
    KEELSON_AWAIT(leader_.Sleep(absl::Seconds(1)));
  }
  running_ = false;
}

}  // namespace keelson::discovery
