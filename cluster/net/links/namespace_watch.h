// Follows the containers' network namespaces, and redirects 127.0.0.11 in each new one.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/worker_pool.h"
#include "cluster/net/dns/dns_names.h"
#include "cluster/net/dns/dns_redirect.h"

namespace keelson::net {

// Any thread. The work has a thread of its own, so that it never waits behind a state.
class NamespaceWatch {
 public:
  using Found = std::function<void(const ContainerNamespaces& namespaces)>;
  using Log = std::function<void(const std::string& line)>;

  // `commands` outlives it. `found` and `log` run on that thread.
  NamespaceWatch(Commands& commands, std::string bridge, Found found, Log log);

  void Use(std::shared_ptr<const DnsNames> names);
  // Call it when a container may have started or ended.
  void Resync();
  // As DnsRedirect::set_expects_successor. The first blocks until the rules have changed.
  void ExpectSuccessor();
  void ForgetSuccessor();
  // Returns the first failure of the last resync that has finished. Each resync tries again.
  std::optional<std::string> problem();

 private:
  void RunResync();

  const std::string bridge_;
  const Found found_;
  const Log log_;
  std::mutex mutex_;  // guards the next two
  std::shared_ptr<const DnsNames> names_;
  std::optional<std::string> problem_;
  std::atomic<bool> queued_ = false;
  std::atomic<bool> expects_successor_ = false;
  DnsRedirect redirect_;                   // of the thread
  ContainerNamespaces namespaces_;         // of the thread
  WorkerPool thread_{{.min_threads = 1}};  // last: it uses all of the above
};

}  // namespace keelson::net
