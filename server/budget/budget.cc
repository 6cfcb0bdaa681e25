#include "server/budget/budget.h"

#include <algorithm>

namespace keelson::server {

// A lane has one more job than threads, so that no thread waits for the loop.
Budget::Budget(Loop& loop, Runner& runner, const BudgetOptions& options)
    : loop_(loop),
      runner_(runner),
      ledger_(std::make_shared<Ledger>(options)),
      read_lane_{FairQueue(Resource::kReadLane), std::max<size_t>(options.read_threads, 1) + 1},
      json_lane_{FairQueue(Resource::kJsonLane), 2},
      memory_waits_(loop, *ledger_),
      writes_(loop, options.write_window),
      traffic_(*ledger_) {}

AccountPtr Budget::Open(std::string peer) {
  const std::lock_guard lock(ledger_->mutex);
  auto account = std::make_shared<Account>(*this, ledger_, ++ledger_->last_id, std::move(peer));
  ledger_->open.emplace(account->id(), account);
  return account;
}

bool Budget::MayReadNow(const Account& account) {
  // The loop's time stands still during a turn.
  if (const Instant now = loop_.Now(); std::exchange(turn_, now) != now) turn_nanos_ = 0;
  return turn_nanos_ < ledger_->options.turn_nanos && (reads_.empty() || reading_ == &account) &&
         account.MayRespondSmall();
}

void Budget::WhenMayRead(const AccountPtr& account, Task task) {
  reads_.Push(account, [this, account, task = std::move(task)]() mutable {
    constexpr uint64_t kTaskNanos = 1000;
    ChargeRead(*account, kTaskNanos);
    if (!account->MayRespondSmall()) return memory_waits_.WhenSmallFits(account, std::move(task));
    reading_ = account.get();
    task();
    reading_ = nullptr;
  });
  ServeReadsSoon();
}

void Budget::ServeReadsSoon() {
  if (reads_.empty() || std::exchange(is_posted_, true)) return;
  loop_.Post(lifetime_.IfAlive([this] {
    turn_ = loop_.Now();
    turn_nanos_ = 0;
    while (!reads_.empty() && turn_nanos_ < ledger_->options.turn_nanos) reads_.Pop()();
    is_posted_ = false;
    ServeReadsSoon();
  }));
}

void Budget::ReadLater(const AccountPtr& account, size_t request_bytes, ReadAttempt attempt) {
  auto held = std::make_shared<ReadAttempt>(
      [hold = HoldRequest(account, request_bytes), attempt = std::move(attempt)](size_t max_bytes) {
        return attempt(max_bytes);
      });
  WhenMayRead(account, [this, account, held = std::move(held)] { Attempt(account, held); });
}

void Budget::Attempt(const AccountPtr& account, const std::shared_ptr<ReadAttempt>& attempt) {
  const size_t max_bytes = MaxResponseBytes(account);
  if ((*attempt)(max_bytes)) return;
  Task again = [this, account, attempt] { Attempt(account, attempt); };
  if (max_bytes == kOneStep) return memory_waits_.WhenLongFits(account, std::move(again));
  memory_waits_.WhenLargeFits(account, std::move(again));
}

void Budget::RunOnLane(Runner::Lane name, const AccountPtr& account, Task work, Task done) {
  Lane& lane = name == Runner::Lane::kJson ? json_lane_ : read_lane_;
  auto timed = [&loop = loop_, work = std::move(work)] {
    const uint64_t began = loop.LiveMicros();
    work();
    return (loop.LiveMicros() - began + 1) * 1000;
  };
  auto charge = [&lane, account, done = std::move(done)](uint64_t nanos) {
    account->read_nanos += nanos;
    lane.queue.Charge(*account, nanos);
    done();  // The client's next slice competes for this slot.
    ++lane.free_slots;
    Fill(lane);
  };
  lane.queue.Push(account,
                  [this, name, timed = std::move(timed), charge = std::move(charge)]() mutable {
                    RunBeside(runner_, name, lifetime_, std::move(timed), std::move(charge));
                  });
  Fill(lane);
}

void Budget::Fill(Lane& lane) {
  while (lane.free_slots > 0 && !lane.queue.empty()) {
    --lane.free_slots;
    lane.queue.Pop()();
  }
}

}  // namespace keelson::server
