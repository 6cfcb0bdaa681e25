// The reads and watches that wait for memory. Client threads free memory without a message to the
// loop, so a timer polls while any task waits.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "server/budget/account.h"
#include "server/seams/beside.h"

namespace keelson::server {

// Loop thread only. No task runs inside the call that adds it.
class MemoryWaits {
 public:
  using Task = std::function<void()>;
  // Identifies a response until it is complete. An older response has a lower number.
  using Ticket = std::shared_ptr<const uint64_t>;

  MemoryWaits(Loop& loop, Ledger& ledger) : loop_(loop), ledger_(ledger) {}

  // For tasks that hold no part of a response.
  void WhenSmallFits(const AccountPtr& account, Task task);
  void WhenLargeFits(const AccountPtr& account, Task task);
  void WhenLongFits(const AccountPtr& account, Task task);

  // Incomplete responses could fill the memory and wait for each other. So one response at a time
  // is exempt from the limit: in turns the oldest and the newest one of the clients that read.
  Ticket NewTicket() { return std::make_shared<const uint64_t>(++last_ticket_); }
  bool IsExempt(const Ticket& ticket) const { return exempt_.lock() == ticket; }
  void WhenMayGrow(const AccountPtr& account, const Ticket& ticket, Task task);

 private:
  struct Growth {
    Ticket ticket;
    Task task;
  };
  struct Client {
    AccountPtr account;
    uint64_t arrived = 0;
    uint64_t last_served = 0;
    std::list<Task> small;
    std::list<Task> large;
    std::list<Task> long_reads;
    std::map<uint64_t, Growth> growing;  // By ticket.
  };

  Client& ClientOf(const AccountPtr& account);
  void PollSoon();
  void Poll();
  std::vector<Client*> NextRound();
  void ExemptOne();
  // Returns whether a task ran.
  static bool RunNext(Client& client);

  Loop& loop_;
  Ledger& ledger_;
  std::map<uint64_t, Client> clients_;  // By the account's id.
  uint64_t served_ = 0;
  uint64_t last_ticket_ = 0;
  std::weak_ptr<const uint64_t> exempt_;
  // A backlog of clients that do not read ends slowly, so a new client must not wait for it.
  bool serves_newest_ = false;
  bool exempts_newest_ = false;
  bool poll_is_due_ = false;
  Lifetime lifetime_;
};

}  // namespace keelson::server
