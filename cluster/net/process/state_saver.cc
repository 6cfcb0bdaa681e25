#include "cluster/net/process/state_saver.h"

#include <utility>

namespace keelson::net {

StateSaver::StateSaver(Effects effects) : effects_(std::move(effects)) {}

void StateSaver::Save(std::string text) {
  const std::lock_guard lock(mutex_);
  waiting_ = std::move(text);
  if (busy_since_) return;
  busy_since_ = std::chrono::steady_clock::now();
  thread_.Add([this] { WriteWaitingTexts(); });
}

void StateSaver::AwaitBriefly() {
  std::unique_lock lock(mutex_);
  if (!busy_since_) return;
  finished_.wait_until(lock, *busy_since_ + std::chrono::seconds(1),
                       [this] { return !busy_since_; });
}

void StateSaver::Flush() {
  std::unique_lock lock(mutex_);
  finished_.wait(lock, [this] { return !busy_since_; });
}

// A full disk is no problem of the network: the containers stay reachable, and the agent repeats
// the state to the next process.
void StateSaver::WriteWaitingTexts() {
  std::unique_lock lock(mutex_);
  while (waiting_) {
    const std::string text = *std::exchange(waiting_, std::nullopt);
    if (saved_ == text) continue;
    lock.unlock();
    const absl::Status status = effects_.write(text);
    if (!status.ok() && saved_) effects_.log(std::string(status.message()));
    saved_ = status.ok() ? std::optional(text) : std::nullopt;
    lock.lock();
  }
  busy_since_.reset();
  finished_.notify_all();
}

}  // namespace keelson::net
