// Brings the tasks of other hosts and the addresses of services into a view from the endpoint index
// (model/endpoint_index.h).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "client/keelson/client.h"
#include "cluster/agent/background.h"
#include "cluster/model/endpoint_index.h"

namespace keelson::agent {

// Loop thread only.
class IndexWatch {
 public:
  // `client` and `view` outlive it. The tasks of `host` are left alone.
  IndexWatch(const client::Client& client, model::ClusterView& view, std::string host,
             std::function<void()> changed)
      : client_(client), view_(view), host_(std::move(host)), changed_(std::move(changed)) {}

  // Watches exactly these groups. The records of other groups leave the view once it is complete.
  void Follow(model::IndexGroups groups);
  // Removes all records that it has brought.
  void Stop();

  bool is_complete() const { return !groups_.empty() && synced_.size() == groups_.size(); }
  // The revision of the newest entry or initial state.
  int64_t revision() const { return revision_; }

 private:
  Background Watch();
  void Apply(const client::WatchBatch& batch);
  void Put(const client::KeyValue& pair);
  void Erase(const std::string& key);
  // A null `value` removes the subject.
  void Show(const model::IndexSubject& subject, const std::string* value);

  // A subject has one entry in each of its groups, and they may arrive in any order.
  struct Entries {
    std::set<std::string> keys = {};
    int64_t shown = 0;                         // The revision of the one that the view has.
    std::optional<std::string> endpoint = {};  // As the view has read it.
  };

  const client::Client& client_;
  model::ClusterView& view_;
  const std::string host_;
  const std::function<void()> changed_;
  model::IndexGroups groups_;
  std::set<size_t> synced_;
  std::map<model::IndexSubject, Entries> subjects_;
  std::set<std::string> unconfirmed_;  // Keys that only an earlier watch has delivered.
  int64_t revision_ = 0;
  std::unique_ptr<Scope> watching_;
};

}  // namespace keelson::agent
