// The scheduler leader's duty to keep the endpoint index (model/endpoint_index.h).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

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

  void Start();
  void OnViewChanged();

 private:
  agent::Background MarkComplete(const agent::Leadership& leader);
  bool IsNeeded() const;
  void UpdateAll();
  void Update(const model::TaskId& id);
  void Update(model::AddressNumber number);
  void Update(const model::AppId& app);
  void Update(const model::ChangeLog::HostName& host);
  void Update(const model::ChangeLog::VolumeName&) {}
  void File(const model::IndexSubject& subject, const model::IndexGroups& groups,
            const std::string& entry);
  void UpdateImages();
  void KeepOnlyImages(int64_t fence);

  const agent::LeaderContext context_;
  const size_t min_hosts_;
  std::optional<int64_t> fence_;
  std::optional<DerivedKeys> keys_;
  // These three describe what `keys_` has.
  std::map<model::IndexSubject, model::IndexGroups> groups_;
  std::map<model::AppId, std::vector<model::AddressNumber>> addresses_;
  std::set<std::string> hosts_;
  model::ChangeLog::Mark mark_;
  int64_t rounds_ = 0;
  // The list of images in a cluster without an index, and the fence and view that it is of.
  std::optional<DerivedKeys> images_;
  int64_t images_fence_ = 0;
  int64_t images_revision_ = 0;
  agent::Scope scope_;
};

}  // namespace keelson::discovery
