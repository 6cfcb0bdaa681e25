#include "tests/sim/sim_connection.h"

#include <utility>

#include "tests/sim/sim_budget.h"
#include "tests/sim/sim_member.h"

namespace keelson::sim {

SimConnection::SimConnection(SimLoop& loop, SimBudget* budget, Events events)
    : loop_(loop),
      budget_(budget),
      account_(budget != nullptr ? budget->Open() : nullptr),
      events_(std::move(events)) {}

void SimConnection::InTurn(std::function<void()> task) {
  const auto if_open = [weak = weak_from_this(), task = std::move(task)] {
    if (!weak.expired()) task();
  };
  loop_.TurnAt(loop_.Now(), if_open, SimLoop::Source::kClients);
}

void SimConnection::Open(server::SessionFactory sessions) {
  InTurn([this, sessions = std::move(sessions)] {
    session_ = sessions(*this, "192.0.2.1:40000", nullptr);
  });
}

void SimConnection::Send(std::string bytes) {
  InTurn([this, bytes = std::move(bytes)] {
    if (budget_ != nullptr) budget_->ChargeRequest(*account_);
    session_->Receive(bytes);
    session_->Run();
  });
}

void SimConnection::Close() {
  InTurn([this] { is_closed_ = true; });
}

void SimConnection::Wake() {
  is_awake_ = true;
  if (is_flushing_) loop_.Post([] {});
}

bool SimConnection::Flush() {
  if (session_ == nullptr) return true;
  if (!is_closed_ && std::exchange(is_awake_, false)) {
    is_flushing_ = true;
    session_->Run();
    OutputQueue out;
    while (session_->wants_write()) session_->Produce(out, SIZE_MAX / 2);
    session_->Run();  // Requests may have waited for room in the output.
    is_flushing_ = false;
    if (!out.empty()) {
      if (budget_ != nullptr) budget_->HoldUnread(account_, out.size());
      loop_.world().After(SimMember::kOnTheWay,
                          [tell = events_.on_bytes, bytes = out.ToString()] { tell(bytes); });
    }
  }
  if (!is_closed_ && !session_->finished()) return true;
  if (account_ != nullptr) account_->Close();
  session_->Abort();
  loop_.world().After(SimMember::kOnTheWay, events_.on_closed);
  return false;
}

}  // namespace keelson::sim
