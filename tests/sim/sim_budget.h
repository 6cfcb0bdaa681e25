// The budget of one simulated process, and the front end's part in it. Calls share a few
// connections, which break at times, and responses stay unread for a while.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/budget/budget.h"
#include "tests/fakes/fakes.h"
#include "tests/sim/sim_loop.h"

namespace keelson::sim {

class SimBudget {
 public:
  using Count = std::function<void(const std::string& what)>;

  SimBudget(SimLoop& loop, SimRunner& runner, const server::BudgetOptions& options, Count count);

  server::AccountPtr Open();
  // Returns the account of a shared connection, for a new call.
  server::AccountPtr ChooseConnection();
  // Starts a call that has such an account. `on_broken` runs if its connection breaks under it.
  void Start(const server::Method& method, const std::shared_ptr<server::FakeCall>& call,
             const std::string& request, std::function<void()> on_broken);

  // Time stands still during a simulated turn, so each request is charged at random instead.
  void ChargeRequest(server::Account& account);
  // The client gets the bytes at once, but the member learns that only later.
  void HoldUnread(const server::AccountPtr& account, size_t bytes);

  const server::Ledger& ledger() const { return budget_.ledger(); }
  size_t open_writes() const;

 private:
  struct OpenCall {
    std::weak_ptr<server::FakeCall> call;
    std::function<void()> on_broken;
  };

  void Break(const server::AccountPtr& account);

  SimLoop& loop_;
  Dice& dice_;
  const Count count_;
  server::Budget budget_;
  std::vector<server::AccountPtr> accounts_;  // the closed ones too
  std::array<server::AccountPtr, 3> shared_;
  std::vector<OpenCall> calls_;  // Some have ended.
};

}  // namespace keelson::sim
