#include "cluster/net/ports/relay_pool.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <mutex>
#include <thread>
#include <unordered_map>
#include <utility>

#include "base/check.h"

namespace keelson::net {

// It uses epoll directly, because Asio costs a further system call for each wait without a buffer.
class RelayPool::Worker {
 public:
  // What other threads have asked for.
  struct Inbox {
    std::vector<RelayOrder> orders = {};
    std::set<Ipv4> silent = {};
    bool ends = false;
  };

  Worker() {
    epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.u64 = kWakeToken}};
    KEELSON_CHECK(::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) == 0,
                  "a thread of the port proxy gets its two descriptors");
    thread_ = std::thread([this] { Run(); });
  }
  ~Worker() {
    Post([](Inbox& inbox) { inbox.ends = true; });
    thread_.join();
  }

  // Any thread.
  template <typename Change>
  void Post(Change change) {
    std::unique_lock lock(mutex_);
    change(inbox_);
    if (std::exchange(is_woken_, true)) return;
    lock.unlock();
    ::eventfd_write(wake_.get(), 1);  // Each write is an edge, so nobody needs to read it.
  }

  std::atomic<int> open{0};  // It includes the orders in the inbox.

 private:
  static constexpr uint64_t kWakeToken = 0;

  void Run() {
    std::array<epoll_event, 256> events{};
    while (true) {
      const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), Timeout());
      const std::set<uint64_t> resumed = std::exchange(resumptions_, {});
      for (int i = 0; i < count; ++i) {
        const uint64_t token = events[i].data.u64;
        if (token == kWakeToken && !ReadInbox()) return;
        With(Relay::IdOf(token), [&](Relay& relay) { relay.OnEvents(token, events[i].events); });
      }
      for (const uint64_t id : resumed) With(id, [](Relay& relay) { relay.Resume(); });
      while (!deadlines_.empty() && deadlines_.begin()->first <= RelayNow())
        With(deadlines_.begin()->second, [](Relay& relay) { relay.OnDeadline(); });
    }
  }

  int Timeout() const {
    if (!resumptions_.empty()) return 0;
    if (deadlines_.empty()) return -1;
    return static_cast<int>(std::max<int64_t>(deadlines_.begin()->first - RelayNow(), 0));
  }

  // Returns false if the thread is to end.
  bool ReadInbox() {
    std::unique_lock lock(mutex_);
    Inbox inbox = std::exchange(inbox_, {});
    is_woken_ = false;
    lock.unlock();
    for (RelayOrder& order : inbox.orders) {
      const uint64_t id = ++last_id_;
      Settle(relays_.try_emplace(id, std::move(order), epoll_.get(), id).first, std::nullopt);
    }
    for (auto next = relays_.begin(); !inbox.silent.empty() && next != relays_.end();)
      With((next++)->first, [&inbox](Relay& relay) { relay.ResetIfServedBy(inbox.silent); });
    return !inbox.ends;
  }

  template <typename Action>
  void With(uint64_t id, Action action) {
    const auto found = relays_.find(id);
    if (found == relays_.end()) return;
    const std::optional<int64_t> deadline = found->second.deadline();
    action(found->second);
    Settle(found, deadline);
  }

  void Settle(std::unordered_map<uint64_t, Relay>::iterator entry, std::optional<int64_t> former) {
    auto& [id, relay] = *entry;
    if (const std::optional<int64_t> deadline = relay.deadline(); deadline != former) {
      if (former) deadlines_.erase({*former, id});
      if (deadline) deadlines_.emplace(*deadline, id);
    }
    if (relay.TakeResumption()) resumptions_.insert(id);
    if (!relay.is_closed()) return;
    relays_.erase(entry);
    --open;
  }

  const OwnedFd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  const OwnedFd wake_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex mutex_;
  Inbox inbox_;            // guarded by mutex_
  bool is_woken_ = false;  // guarded by mutex_

  // The thread owns these.
  std::unordered_map<uint64_t, Relay> relays_;  // By their ids, which begin with 1.
  uint64_t last_id_ = 0;
  std::set<std::pair<int64_t, uint64_t>> deadlines_;
  std::set<uint64_t> resumptions_;
  std::thread thread_;
};

RelayPool::RelayPool(int threads) {
  if (threads <= 0) threads = static_cast<int>(std::max(1u, std::thread::hardware_concurrency()));
  for (int i = 0; i < threads; ++i) workers_.push_back(std::make_unique<Worker>());
}

RelayPool::~RelayPool() = default;

void RelayPool::Carry(RelayOrder order) {
  Worker& worker = **std::min_element(
      workers_.begin(), workers_.end(),
      [](const auto& a, const auto& b) { return a->open.load() < b->open.load(); });
  ++worker.open;
  worker.Post([&order](Worker::Inbox& inbox) { inbox.orders.push_back(std::move(order)); });
}

void RelayPool::Reset(const std::set<Ipv4>& containers) {
  const auto add = [&containers](Worker::Inbox& inbox) {
    inbox.silent.insert(containers.begin(), containers.end());
  };
  for (const auto& worker : workers_) worker->Post(add);
}

int RelayPool::open() const {
  int open = 0;
  for (const auto& worker : workers_) open += worker->open;
  return open;
}

}  // namespace keelson::net
