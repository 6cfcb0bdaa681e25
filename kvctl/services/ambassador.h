// A local TCP port whose connections lead, through the agents, to the instances of one service.
#pragma once

#include <condition_variable>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <thread>

#include "base/owned_fd.h"
#include "cluster/api/discovery_calls.h"

namespace keelson::kvctl {

// Thread-safe. Each connection has its own threads.
class Ambassador {
 public:
  struct Backend {
    registry::Instance instance;
    api::HostAddress agent;
  };

  // `agents` outlives it. `report` gets the reason of each connection that fails.
  Ambassador(api::HostClient& agents, OwnedFd listener, std::vector<Backend> backends,
             std::function<void(const absl::Status&)> report);
  // Resets the open connections.
  ~Ambassador();

  void SetBackends(std::vector<Backend> backends);
  // Call it several times a second. It ends attempts that hang, and connections to former backends.
  void Sweep();

 private:
  struct Client {
    OwnedFd socket;
    std::optional<Backend> backend = {};
    std::shared_ptr<api::DialedConnection> connection = {};
    absl::Time deadline = absl::InfiniteFuture();
    bool is_open = false;
    bool ended = false;
    std::jthread thread = {};  // last: it uses the members above
  };

  void AcceptClients();
  void Serve(Client& client);
  absl::Status Connect(Client& client, std::unique_lock<std::mutex>& lock);

  api::HostClient& agents_;
  const OwnedFd listener_;
  const std::function<void(const absl::Status&)> report_;
  std::condition_variable changed_;
  std::mutex mutex_;  // guards what follows, with the clients' fields
  std::vector<Backend> backends_;
  size_t turn_ = 0;
  bool stopping_ = false;
  std::list<Client> clients_;
  std::jthread accepting_;
};

}  // namespace keelson::kvctl
