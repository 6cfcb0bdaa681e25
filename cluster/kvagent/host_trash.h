// Connects the host's trash with the real disk and with the server.
#pragma once

#include <string>

#include "cluster/agent/host.h"
#include "cluster/agent/volumes/local_trees.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/api/trash_calls.h"

namespace keelson::agent {

// It lives as long as the process.
class HostTrash {
 public:
  // The references in `parts`, and `host`, outlive it.
  HostTrash(const Host::Parts& parts, Host& host, const Host::Events& events,
            const std::string& data_directory);

  void Start() { trash_.Start(); }  // On the loop.
  api::TrashHandler Handler();

 private:
  // Runs `task` on the loop, and blocks until it has ended.
  template <typename T>
  absl::StatusOr<T> Await(const std::function<client::Future<T>()>& task,
                          absl::Duration timeout = absl::Hours(24));
  absl::Status AwaitReport(const std::string& name);

  const client::EventLoop loop_;
  Host& host_;
  LocalTrees trees_;
  engine::Workers workers_{loop_};  // An erasure or a copy may take hours.
  Trash trash_;
  Scope scope_;
};

}  // namespace keelson::agent
