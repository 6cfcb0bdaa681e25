// Follows the containers' network namespaces, and redirects 127.0.0.11 in each new one.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/worker_pool.h"
#include "cluster/net/dns_names.h"
#include "cluster/net/dns_redirect.h"

namespace keelson::net {

// Any thread. The work has a thread of its own, so that it never waits behind a state.
class NamespaceWatch {
 public:
  // These run on that thread.
  struct Events {
    std::function<void(const ContainerNamespaces& namespaces)> found = {};
    std::function<void(const std::string& line)> log = {};
  };

  // `commands` outlives it.
  NamespaceWatch(Commands& commands, std::string bridge, Events events);

  void Use(std::shared_ptr<const DnsNames> names);
  // Call it when a container may have started or ended.
  void Resync();

 private:
  void RunResync();

  const std::string bridge_;
  const Events events_;
  std::mutex mutex_;  // guards names_
  std::shared_ptr<const DnsNames> names_;
  std::atomic<bool> queued_ = false;
  DnsRedirect redirect_;                   // of the thread
  ContainerNamespaces namespaces_;         // of the thread
  std::vector<std::string> logged_;        // of the thread
  WorkerPool thread_{{.min_threads = 1}};  // last: it uses all of the above
};

}  // namespace keelson::net
