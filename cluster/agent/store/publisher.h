// Keeps keys of the store equal to the values that this process sets, however long the store is
// unavailable in between.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"

namespace keelson::agent {

// Loop thread only.
class Publisher {
 public:
  // `client` outlives it.
  explicit Publisher(const client::Client& client) : client_(client), loop_(client) {}

  // Without a `value` the key is deleted. With a `lease` the key ends with that lease.
  void Set(const std::string& key, std::optional<std::string> value, int64_t lease = 0);

  // A key with fewer readers, which holds the private part of a value.
  struct Detail {
    std::string key = {};
    std::string value = {};
    // Replaces the public value if the store denies the key, as it does before cluster version 7.
    std::string combined = {};
    friend bool operator==(const Detail&, const Detail&) = default;
  };
  // Writes the detail first, so that a reader of the value finds it. Never deletes the detail.
  void SetWithDetail(const std::string& key, std::string value, Detail detail);

  // Writes every key again, after the store was restored or reset.
  void Republish();

 private:
  struct Entry {
    std::optional<std::string> value = {};
    int64_t lease = 0;
    std::optional<Detail> detail = {};
    friend bool operator==(const Entry&, const Entry&) = default;
  };
  using Batch = std::map<std::string, Entry>;

  void SetEntry(const std::string& key, Entry entry);
  void StartWriting();
  Background WriteDirtyKeys();
  // Returns the batch with the values that are left to write.
  client::Future<Batch> WriteDetails(Batch batch) const;
  Batch NextBatch() const;
  client::Txn TxnOf(const Batch& batch) const;
  void MarkWritten(const Batch& batch);

  const client::Client& client_;
  const client::EventLoop loop_;
  std::map<std::string, Entry> entries_;  // a deletion stays here until it is written
  std::set<std::string> dirty_;           // a subset of the keys of entries_
  bool writing_ = false;
  int64_t revision_ = 0;  // of the store's last response
  Scope scope_;
};

}  // namespace keelson::agent
