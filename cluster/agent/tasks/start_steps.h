// Creates and starts containers. Each of the two is an ordered list of steps, at the top of
// start_steps.cc. The first step that fails ends the attempt, and the next attempt begins with the
// first step again, so every step must be safe to repeat.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>

#include "cluster/agent/files/files.h"
#include "cluster/agent/network/local_networks.h"
#include "cluster/agent/tasks/task_table.h"
#include "cluster/agent/volumes/volumes.h"
#include "cluster/drivers/engine/container_body.h"
#include "cluster/drivers/engine/system_api.h"

namespace keelson::agent {

// Whether one of `data` has a single valid copy that must not be lost.
bool HasDataToLose(const model::Allocation& allocation, const Volumes::Data& data);

// Loop thread only. It lives as long as the loop runs anything.
class StartSteps {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Link& link;
    TaskTable& tasks;
    Files& files;
    Volumes& volumes;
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
    // Yields once the source of a mount with `content` exists and has that content.
    std::function<client::Future<Done>(const model::Allocation& allocation,
                                       const model::MountSpec& mount)>
        deliver_content = {};
    // EngineMonitor::EnsureOverlayNetwork. It may be null if the network always exists.
    std::function<client::Future<Done>()> ensure_overlay_network = {};
    // Yields the host's directory with the service's rendered files. If the container exists, its
    // targets then lead to these files.
    std::function<client::Future<std::string>(const model::Allocation& allocation,
                                              const std::optional<engine::Container>& container)>
        render_templates = {};
    // Has the confinements of applications. If it is null, none is confined.
    const model::RecordTables* records = nullptr;
    // Images::ReportDamage. It may be null.
    std::function<void(const model::ServiceSpec& spec)> report_damaged_image = {};
  };

  StartSteps(const Parts& parts, Services services);

  void SetEngine(const engine::SystemInfo& system) { engine_ = system; }
  AddressPool& addresses() { return addresses_; }

  enum class IfImageHasData { kCreate, kSkip };  // A skip sets Task::image_has_data.

  // REQUIRES: the task is acting and desired. For Start it has a container, for Create it has none.
  client::Future<Done> Create(const model::AllocationId& id, IfImageHasData if_data);
  client::Future<Done> Start(const model::AllocationId& id);

 private:
  // What the steps of one attempt pass on to each other. The task may change in the meantime.
  struct Attempt {
    model::Allocation allocation = {};
    model::ServiceSpec spec = {};  // with the engine's name of the image, and all volumes named
    engine::ContainerOptions options = {};
    std::optional<engine::Container> container = {};
    Volumes::Data data = {};
    IfImageHasData if_data = IfImageHasData::kCreate;
  };
  enum class Next { kContinue, kSkipTheRest };
  using Result = client::Future<Next>;
  using Step = Result (StartSteps::*)(Attempt& attempt);

  client::Future<Done> Run(std::span<const Step> steps, Attempt attempt);

  Result SaveAllocation(Attempt& attempt);
  Result CheckConfinement(Attempt& attempt);
  Result CheckEngine(Attempt& attempt);
  Result CheckCompose(Attempt& attempt);
  Result CheckVolumes(Attempt& attempt);
  Result PrepareHostPaths(Attempt& attempt);
  Result FetchImage(Attempt& attempt);
  Result DeliverContent(Attempt& attempt);
  Result FetchFiles(Attempt& attempt);
  Result RenderTemplates(Attempt& attempt);
  Result CreateVolumes(Attempt& attempt);
  Result CreateNetworks(Attempt& attempt);
  Result WriteResolvConf(Attempt& attempt);
  Result ClaimName(Attempt& attempt);
  Result AcquireLock(Attempt& attempt);
  Result CreateContainer(Attempt& attempt);

  Result OpenGate(Attempt& attempt);
  Result ConnectNetworks(Attempt& attempt);
  Result AwaitFormerWriters(Attempt& attempt);
  Result RunPreStart(Attempt& attempt);
  Result SaveJobStart(Attempt& attempt);
  Result GuardLock(Attempt& attempt);
  Result StartContainer(Attempt& attempt);
  Result RunPostStartHooks(Attempt& attempt);

  const Parts parts_;
  const Services services_;
  AddressPool addresses_;
  engine::SystemInfo engine_;
};

}  // namespace keelson::agent
