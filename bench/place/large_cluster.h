// A cluster at rest, as the store would have it: many hosts, and applications that are ready.
#pragma once

#include <string>

#include "base/check.h"
#include "cluster/model/cluster_view.h"

namespace keelson::bench {

// Applications have four services with five containers each. Of the services some reserve room,
// some want a label that a fifth of the hosts have, some are as they come.
struct LargeCluster {
  LargeCluster(int hosts, int containers);

  void Put(const std::string& key, const std::string& value) {
    KEELSON_CHECK(view.Apply(key, &value, ++revision).ok(), "the benchmark's records can be read");
  }

  static std::string HostName(int host);
  static model::AppId AppName(int app);
  // The services of an application, as its release has them.
  static model::ApplicationSpec ApplicationOf(int app);

  model::ClusterView view = {};
  int64_t revision = 0;
  int apps = 0;

 private:
  void AddHost(int host);
  void AddApp(int app, int hosts);
};

}  // namespace keelson::bench
