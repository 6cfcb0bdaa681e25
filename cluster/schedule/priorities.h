// How important services are: x-priority in their files, from 0 to 100.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::schedule {

class Priorities {
 public:
  static constexpr int64_t kUsual = 50;

  // `view` outlives it.
  explicit Priorities(const model::ClusterView& view) : view_(view) { Refresh(); }

  // Reads the changes of the view. Returns whether preemption may have another result now.
  bool Refresh();

  int64_t Of(const model::AppId& app, const std::string& service) const;
  // Of the application's most important service.
  int64_t Of(const model::AppId& app) const;
  // Of all services.
  int64_t lowest() const;

 private:
  using Unusual = std::map<std::string, int64_t>;  // by service

  void Read(const model::AppId& app);

  const model::ClusterView& view_;
  model::ChangeLog::Mark mark_;
  std::map<model::AppId, Unusual> unusual_;  // by application; most have none
};

}  // namespace keelson::schedule
