// Copies the end of a container's log into the archive before the container is removed.
#pragma once

#include <functional>
#include <string>

#include "cluster/agent/agent_log.h"
#include "cluster/agent/background.h"
#include "cluster/agent/files/log_archive.h"
#include "cluster/drivers/engine/link.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class LogKeeper {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Link& link;
    engine::Workers& workers;
    Disk& disk;
  };
  struct Options {
    std::string directory = {};
    std::function<model::Millis()> now = {};
    AgentLog log = {};
  };
  enum class Ending { kReplaced, kFailed };

  LogKeeper(const Parts& parts, Options options);

  // Begins to delete expired logs.
  void Start() { scope_.Spawn(PruneRegularly()); }

  // Never fails: a log that cannot be kept must not prevent the removal of its container. Empty
  // logs and the logs of jobs are not kept.
  client::Future<Done> Keep(engine::Container container, Ending ending);

  // Any thread.
  const LogArchive& archive() const { return archive_; }

 private:
  Background PruneRegularly();

  const Parts parts_;
  const Options options_;
  LogArchive archive_;
  Scope scope_;
};

}  // namespace keelson::agent
