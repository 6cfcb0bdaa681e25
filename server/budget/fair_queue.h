// Orders the tasks of clients by the cost that each client has caused (Goyal, Vin and Cheng,
// "Start-time fair queueing"). The tasks of one client keep their order.
//
// A charge advances the client's virtual time, and the client with the least is next. An idle
// client starts at the queue's present time, so it is served soon but cannot save up turns.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <map>

#include "server/budget/account.h"

namespace keelson::server {

// Loop thread only.
class FairQueue {
 public:
  using Task = std::function<void()>;

  explicit FairQueue(Resource resource) : resource_(static_cast<size_t>(resource)) {}

  bool empty() const { return order_.empty(); }
  void Push(const AccountPtr& account, Task task);
  // REQUIRES: !empty().
  Task Pop();

  // Costs add up only while others wait, since use of an idle resource harms no client.
  void Charge(Account& account, uint64_t cost) const {
    uint64_t& time = account.virtual_times[resource_];
    time = (empty() ? now_ : std::max(time, now_)) + cost;
  }

 private:
  uint64_t TimeOf(const Account& account) const {
    return std::max(account.virtual_times[resource_], now_);
  }

  const size_t resource_;
  uint64_t now_ = 0;
  std::multimap<uint64_t, AccountPtr> order_;  // A key may lack the newest charges.
  std::map<uint64_t, std::list<Task>> tasks_;  // By the account's id.
};

}  // namespace keelson::server
