// Creates and starts containers. Each of the two is an ordered list of steps, at the top of
// start_steps.cc. The first step that fails ends the attempt, and the next attempt begins with the
// first step again, so every step must be safe to repeat.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "cluster/agent/files.h"
#include "cluster/agent/local_networks.h"
#include "cluster/agent/task_table.h"
#include "cluster/engine/container_body.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class StartSteps {
 public:
  struct Parts {  // all outlive it
    engine::Link& link;
    TaskTable& tasks;
    Files& files;
    LocalNetworks& networks;
  };
  struct Services {
    // Yields once the desired state is on the host's disk.
    std::function<client::Future<Done>()> save_desired_state = {};
    // Yields the name under which the engine has the service's image.
    std::function<client::Future<std::string>(const model::ServiceSpec& spec)> fetch_image = {};
    // ExclusiveLocks::Acquire and Guard. Only exclusive containers use them.
    std::function<client::Future<int64_t>(const model::Allocation& allocation)> acquire_lock = {};
    std::function<absl::Status(const model::AllocationId& id, const std::string& container)> guard =
        {};
  };

  StartSteps(const Parts& parts, Services services);

  // The engine's default, for services that name no log driver.
  void SetLogDriver(const std::string& driver) { log_driver_ = driver; }

  // REQUIRES: the task is acting and desired. For Start it has a container, for Create it has none.
  client::Future<Done> Create(const model::AllocationId& id);
  client::Future<Done> Start(const model::AllocationId& id);

 private:
  // What the steps of one attempt pass on to each other. The task may change in the meantime.
  struct Attempt {
    model::Allocation allocation = {};
    model::ServiceSpec spec = {};  // with the engine's name of the image, and all volumes named
    engine::ContainerOptions options = {};
    std::optional<engine::Container> container = {};
  };
  enum class Next { kContinue, kSkipTheRest };
  using Result = client::Future<Next>;
  using Step = Result (StartSteps::*)(Attempt& attempt);

  client::Future<Done> Run(std::span<const Step> steps, Attempt attempt);

  Result SaveAllocation(Attempt& attempt);
  Result FetchFiles(Attempt& attempt);
  Result FetchImage(Attempt& attempt);
  Result CreateVolumes(Attempt& attempt);
  Result CreateNetworks(Attempt& attempt);
  Result WriteResolvConf(Attempt& attempt);
  Result ClaimName(Attempt& attempt);
  Result AcquireLock(Attempt& attempt);
  Result CreateContainer(Attempt& attempt);

  Result ConnectNetworks(Attempt& attempt);
  Result GuardLock(Attempt& attempt);
  Result StartContainer(Attempt& attempt);
  Result RunPostStartHooks(Attempt& attempt);

  std::string NamespaceOwnerOf(const model::Allocation& allocation) const;

  const Parts parts_;
  const Services services_;
  AddressPool addresses_;
  std::string log_driver_;
};

}  // namespace keelson::agent
