// Operations on the containers that Keelson did not start.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::engine {

struct ForeignContainer : Container {
  struct Endpoint {
    std::string id = {};
    std::string address = {};  // A stopped container has one only if it is fixed.
    std::vector<std::string> aliases = {};
  };

  std::map<std::string, std::string> environment = {};
  std::set<std::string> exposed = {};              // "80/tcp"
  std::map<std::string, Endpoint> endpoints = {};  // By the name of the network.
};

// Whether an agent has created the container with these labels.
bool IsManaged(const Labels& labels);

// Yields the ids of the foreign containers that run or that are connected to `network`.
Operation<std::set<std::string>> ListForeignContainers(const std::string& network);
Operation<std::set<std::string>> ListExitedForeignContainers();
Operation<ForeignContainer> InspectForeignContainer(const std::string& container);
Operation<client::Done> DisconnectContainer(const std::string& container,
                                            const std::string& network);

// Reports the id of each container whose state, name or networks may have changed. Blocks until the
// connection to the engine ends.
absl::Status WatchForeignContainers(const Docker& docker,
                                    const std::function<void(const std::string&)>& report);

}  // namespace keelson::engine
