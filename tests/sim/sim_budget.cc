#include "tests/sim/sim_budget.h"

#include <chrono>
#include <utility>

namespace keelson::sim {

using server::AccountPtr;
using server::MemoryUse;

SimBudget::SimBudget(SimLoop& loop, SimRunner& runner, const server::BudgetOptions& options,
                     Count count)
    : loop_(loop),
      dice_(loop.world().dice()),
      count_(std::move(count)),
      budget_(loop, runner, options) {
  for (AccountPtr& account : shared_) account = Open();
}

AccountPtr SimBudget::Open() { return accounts_.emplace_back(budget_.Open("simulated")); }

AccountPtr SimBudget::ChooseConnection() {
  AccountPtr& account = shared_[dice_.Below(shared_.size())];
  if (dice_.OneIn(300)) {
    loop_.TurnAt(
        loop_.Now(), [this, old = std::exchange(account, Open())] { Break(old); },
        SimLoop::Source::kClients);
  }
  return account;
}

void SimBudget::Break(const AccountPtr& account) {
  if (account->memory().requests() > 0) count_("connections that broke while requests waited");
  account->Close();
  for (OpenCall& open : std::exchange(calls_, {})) {
    const auto call = open.call.lock();
    if (call == nullptr || call->over()) continue;
    if (call->context().account == account) {
      call->End();
      open.on_broken();
    } else {
      calls_.push_back(std::move(open));
    }
  }
}

void SimBudget::Start(const server::Method& method, const std::shared_ptr<server::FakeCall>& call,
                      const std::string& request, std::function<void()> on_broken) {
  server::Account& account = *call->context().account;
  // Calls that arrive together start in one turn, which may follow the break of their connection.
  if (account.closed()) {
    call->End();
    return on_broken();
  }
  calls_.push_back({call, std::move(on_broken)});
  ChargeRequest(account);
  const size_t queued = account.memory().of(MemoryUse::kQueued);
  const size_t writes = account.open_writes;
  method.start(call, request);
  if (account.memory().of(MemoryUse::kQueued) <= queued) return;
  count_(account.open_writes > writes ? "writes that waited for their turn"
                                      : "reads that waited for their turn");
}

void SimBudget::ChargeRequest(server::Account& account) {
  if (budget_.MayReadNow(account)) budget_.ChargeRead(account, dice_.Below(1000));
}

void SimBudget::HoldUnread(const AccountPtr& account, size_t bytes) {
  const Duration longest = std::chrono::milliseconds(dice_.OneIn(16) ? 150 : 5);
  // As on a client thread, the memory is freed without a turn of the loop.
  loop_.world().After(dice_.Between(Duration(0), longest),
                      [hold = std::make_shared<server::MemoryHold>(account, MemoryUse::kUnread,
                                                                   bytes)] { hold->Set(0); });
}

size_t SimBudget::open_writes() const {
  size_t writes = 0;
  for (const AccountPtr& account : accounts_) writes += account->open_writes;
  return writes;
}

}  // namespace keelson::sim
