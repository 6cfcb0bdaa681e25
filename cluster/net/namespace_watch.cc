#include "cluster/net/namespace_watch.h"

#include <utility>

namespace keelson::net {

NamespaceWatch::NamespaceWatch(Commands& commands, std::string bridge, Events events)
    : bridge_(std::move(bridge)), events_(std::move(events)), redirect_(commands) {}

void NamespaceWatch::Use(std::shared_ptr<const DnsNames> names) {
  {
    const std::lock_guard lock(mutex_);
    names_ = std::move(names);
  }
  Resync();
}

void NamespaceWatch::Resync() {
  if (!queued_.exchange(true)) thread_.Add([this] { RunResync(); });
}

// A failure is only logged, because the engine's name server then forwards the queries.
void NamespaceWatch::RunResync() {
  queued_ = false;
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const DnsNames> names = names_;
  lock.unlock();
  if (names == nullptr) return;
  namespaces_ = FindContainerNamespaces(bridge_, names->state().subnet, namespaces_);
  events_.found(namespaces_);
  std::vector<std::string> problems = redirect_.Reconcile(names->state(), namespaces_);
  if (problems == logged_) return;
  for (const std::string& problem : problems) events_.log(problem);
  logged_ = std::move(problems);
}

}  // namespace keelson::net
