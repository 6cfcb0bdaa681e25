#include "cluster/net/links/namespace_watch.h"

#include <future>
#include <utility>

namespace keelson::net {

NamespaceWatch::NamespaceWatch(Commands& commands, std::string bridge, Found found, Log log)
    : bridge_(std::move(bridge)),
      found_(std::move(found)),
      log_(std::move(log)),
      redirect_(commands) {}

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

void NamespaceWatch::ExpectSuccessor() {
  expects_successor_ = true;
  const auto done = std::make_shared<std::promise<void>>();
  const std::future<void> finished = done->get_future();
  thread_.Add([this, done] {
    RunResync();
    done->set_value();
  });
  finished.wait();
}

void NamespaceWatch::ForgetSuccessor() {
  if (expects_successor_.exchange(false)) Resync();
}

std::optional<std::string> NamespaceWatch::problem() {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void NamespaceWatch::RunResync() {
  queued_ = false;
  std::unique_lock lock(mutex_);
  const std::shared_ptr<const DnsNames> names = names_;
  lock.unlock();
  if (names == nullptr) return;
  const auto deleted = [this](Ipv4 address) {
    log_("deleted the device of an ended container that still had the address " + address.Text());
  };
  absl::Status status =
      UpdateContainerNamespaces(bridge_, names->state().subnet, namespaces_, deleted);
  found_(namespaces_);
  redirect_.set_expects_successor(expects_successor_);
  status.Update(redirect_.Reconcile(names->state(), namespaces_));
  lock.lock();
  problem_ = status.ok() ? std::nullopt : std::optional<std::string>(status.message());
}

}  // namespace keelson::net
