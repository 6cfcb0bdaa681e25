// Keeps all keys below a prefix equal to what the scheduler leader derives, during one leadership.
// It writes only the differences, in the order of the changes.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/agent/leader/duty.h"

namespace keelson::discovery {

// Loop thread only.
class DerivedKeys {
 public:
  using Values = std::map<std::string, std::string>;

  // Set all keys in the turn of the construction: the other keys of the prefix are then deleted.
  // With `guard`, a write succeeds only while that key is as it is now in the view.
  // With `marks`, others may use the prefix too: each key is written together with an empty one
  // below `marks`, and only a key that has such a mark is deleted.
  DerivedKeys(agent::Leadership leader, std::string prefix,
              const std::optional<std::string>& guard = {}, std::optional<std::string> marks = {});

  void Set(const std::string& key, std::optional<std::string> value);
  void SetAll(Values values);

  // Whether all differences of a comparison with the store have been written.
  bool was_complete() const { return was_complete_; }

 private:
  agent::Background Run();
  agent::Background Tick();
  void Wake();
  void Enqueue(const std::string& key);
  void EnqueueDifferences(const Values& other);
  client::Txn TakeBatch();

  const agent::Leadership leader_;
  const std::string prefix_;
  const std::optional<std::string> marks_;
  std::optional<client::Compare> guard_;
  Values desired_;
  std::deque<std::string> queue_;
  std::set<std::string> queued_;
  size_t differences_ = 0;  // The keys at the front of the queue that the last comparison found.
  bool must_read_ = true;
  bool was_complete_ = false;
  bool running_ = false;
  agent::Scope scope_;
};

}  // namespace keelson::discovery
