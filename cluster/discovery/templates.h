// Keeps the rendered configs of this host's containers in step with their sources.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::discovery {

// Loop thread only, except for HasApplied. It lives as long as the loop runs anything.
class Templates {
 public:
  struct Parts {  // The references outlive it.
    const client::Client& client;
    const engine::Docker& docker;
    agent::Host& host;
    std::string data_directory;
    agent::AgentLog log;
  };
  explicit Templates(Parts parts)
      : parts_(std::move(parts)), workers_(client::EventLoop(parts_.client)) {}

  // Call it after each change of the view or of a local container.
  void Reconcile();

  // Whether the running programs have been given the registry's instances at that revision. A file
  // that cannot be updated does not count.
  bool HasApplied(int64_t store_revision) const { return applied_ >= store_revision; }

  // StartSteps::Services::render_templates. Files that exist are enough, so a container can restart
  // without the store.
  client::Future<std::string> Prepare(model::Allocation allocation,
                                      std::optional<engine::Container> container);

 private:
  class Renderer;

  void UpdateApplied();

  const Parts parts_;
  engine::Workers workers_;
  std::map<model::AllocationId, std::shared_ptr<Renderer>> renderers_;
  std::atomic<int64_t> applied_ = 0;
};

}  // namespace keelson::discovery
