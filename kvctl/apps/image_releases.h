// Which images the releases of an application have.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/model/cluster_view.h"
#include "kvctl/apps/image_choice.h"

namespace keelson::kvctl {

// The release that runs, with those before it. `view` outlives it.
class ImageReleases {
 public:
  ImageReleases(const model::ClusterView& view, const std::string& app);

  // What the running one has for an image of that name.
  KnownImage Of(const std::string& image) const;
  // When that was named for the first time, without another one since.
  model::Millis Since(const std::string& image) const;
  // What the running one has for a service.
  std::string PinnedOf(const std::string& service) const;

 private:
  const std::map<int64_t, model::Release>* all_ = nullptr;  // null: none runs
  std::map<int64_t, model::Release>::const_iterator running_;
};

}  // namespace keelson::kvctl
