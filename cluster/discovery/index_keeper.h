// The scheduler leader's duty to keep the endpoint index (model/endpoint_index.h).
#pragma once

#include <map>
#include <optional>

#include "cluster/discovery/derived_keys.h"
#include "cluster/model/endpoint_index.h"

namespace keelson::discovery {

// Loop thread only.
class IndexKeeper {
 public:
  // In a smaller cluster it is cheaper, and quicker, if every host follows all tasks.
  static constexpr size_t kMinHosts = 50;

  explicit IndexKeeper(agent::LeaderContext context, size_t min_hosts = kMinHosts)
      : context_(std::move(context)), min_hosts_(min_hosts) {}

  void Start() { scope_.Spawn(Run()); }
  void OnViewChanged();

 private:
  agent::Background Run();
  void Update(const model::TaskId& id);
  void UpdateImages();

  const agent::LeaderContext context_;
  const size_t min_hosts_;
  std::optional<int64_t> fence_;
  std::optional<DerivedKeys> keys_;
  std::map<model::TaskId, model::IndexGroups> groups_;
  model::ChangeLog::Mark mark_;
  agent::Scope scope_;
};

}  // namespace keelson::discovery
