#include "server/budget/long_read.h"

#include <algorithm>
#include <utility>

#include "server/budget/budget.h"

namespace keelson::server {

LongRead::LongRead(Runner& runner, AccountPtr account)
    : runner_(runner),
      account_(std::move(account)),
      ticket_(account_ != nullptr ? account_->budget().memory_waits().NewTicket() : nullptr) {}

void LongRead::Run(Lane lane, std::function<void()> work, std::function<void()> done) {
  if (account_ == nullptr)
    return RunBeside(runner_, lane, lifetime_, std::move(work), std::move(done));
  if (ticket_ == nullptr || built_ < reserved_.bytes())
    return account_->budget().RunOnLane(lane, account_, std::move(work), std::move(done));

  auto grow = lifetime_.IfAlive([this, lane, work = std::move(work), done = std::move(done),
                                 hold = HoldRequest(account_, 0)]() mutable {
    reserved_.Set(built_ + account_->options().reserve_bytes);
    account_->budget().RunOnLane(lane, account_, std::move(work), std::move(done));
  });
  MemoryWaits& waits = account_->budget().memory_waits();
  if (reserved_.bytes() == 0)
    return account_->MayBeginLong() ? grow() : waits.WhenLongFits(account_, std::move(grow));
  if (account_->MayGrowLong() || waits.IsExempt(ticket_)) return grow();
  waits.WhenMayGrow(account_, ticket_, std::move(grow));
}

void LongRead::SetBuilt(size_t bytes) {
  built_ = bytes;
  reserved_.Set(std::max(reserved_.bytes(), bytes));
}

void LongRead::SetUnsent(size_t bytes) {
  ticket_ = nullptr;
  unsent_.Set(bytes);
  reserved_.Set(0);
}

}  // namespace keelson::server
