#include "kvctl/services/ambassador.h"

#include <sys/socket.h>

#include "absl/algorithm/container.h"
#include "absl/time/clock.h"
#include "base/os.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kMaxClients = 500;
constexpr absl::Duration kWaitForBackend = absl::Seconds(30);
constexpr absl::Duration kDialTimeout = absl::Seconds(5);
constexpr absl::Duration kGraceOfFormerBackend = absl::Seconds(10);

}  // namespace

Ambassador::Ambassador(api::HostClient& agents, OwnedFd listener, std::vector<Backend> backends,
                       std::function<void(const absl::Status&)> report)
    : agents_(agents),
      listener_(std::move(listener)),
      report_(std::move(report)),
      backends_(std::move(backends)),
      accepting_([this] { AcceptClients(); }) {}

Ambassador::~Ambassador() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  os::StopAccepting(listener_.get());
  for (const Client& client : clients_) {
    if (client.connection) client.connection->Cancel();
    if (client.socket.ok()) api::ResetConnection(client.socket.get());
  }
  changed_.notify_all();
}

void Ambassador::SetBackends(std::vector<Backend> backends) {
  const std::lock_guard lock(mutex_);
  backends_ = std::move(backends);
  changed_.notify_all();
}

void Ambassador::Sweep() {
  const std::lock_guard lock(mutex_);
  clients_.remove_if([](const Client& client) { return client.ended; });
  for (Client& client : clients_) {
    const auto is_its = [&client](const Backend& one) {
      return one.instance.id == client.backend->instance.id &&
             one.instance.address == client.backend->instance.address &&
             one.agent.name == client.backend->agent.name;
    };
    if (client.is_open) {
      client.deadline = absl::c_any_of(backends_, is_its)
                            ? absl::InfiniteFuture()
                            : std::min(client.deadline, absl::Now() + kGraceOfFormerBackend);
    }
    if (absl::Now() >= client.deadline) client.connection->Cancel();
  }
}

void Ambassador::AcceptClients() {
  while (true) {
    OwnedFd socket = os::Accept(listener_.get());
    std::unique_lock lock(mutex_);
    if (stopping_) return;
    clients_.remove_if([](const Client& client) { return client.ended; });
    if (!socket.ok()) {
      changed_.wait_for(lock, std::chrono::milliseconds(100));  // Too many files may be open.
    } else if (clients_.size() >= kMaxClients) {
      report_(absl::ResourceExhaustedError("the port has reached its limit of 500 connections"));
    } else {
      Client& client = clients_.emplace_back(Client{std::move(socket)});
      client.thread = std::jthread([this, &client] { Serve(client); });
    }
  }
}

// No byte of the client is read before an instance has accepted, so another one can be tried.
absl::Status Ambassador::Connect(Client& client, std::unique_lock<std::mutex>& lock) {
  absl::Status status = absl::UnavailableError("the service has had no healthy instance for 30 s");
  const absl::Time end = absl::Now() + kWaitForBackend;
  for (size_t turn = turn_++, tried = 0; !stopping_ && absl::Now() < end;) {
    if (tried++ >= backends_.size()) {
      tried = 0;
      changed_.wait_for(lock, std::chrono::milliseconds(200));
      continue;
    }
    client.backend = backends_[turn++ % backends_.size()];
    client.connection = std::make_shared<api::DialedConnection>();
    client.deadline = absl::Now() + kDialTimeout;
    lock.unlock();
    status = client.connection->Open(agents_, client.backend->agent, client.backend->instance);
    lock.lock();
    if (status.ok() || absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status)) break;
  }
  return status;
}

void Ambassador::Serve(Client& client) {
  std::unique_lock lock(mutex_);
  if (const absl::Status connected = Connect(client, lock); connected.ok()) {
    client.is_open = true;
    client.deadline = absl::InfiniteFuture();
    lock.unlock();
    client.connection->Relay(client.socket.get());
    lock.lock();
  } else if (!stopping_) {
    report_(connected);
    api::ResetConnection(client.socket.get());
  }
  client.socket = OwnedFd();
  client.ended = true;
}

}  // namespace keelson::kvctl
