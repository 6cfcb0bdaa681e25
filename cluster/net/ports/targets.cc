#include "cluster/net/ports/targets.h"

#include <algorithm>
#include <utility>

namespace keelson::net {
namespace {

constexpr int64_t kAvoidMs = 5000;

}  // namespace

void TargetUse::Failed(int64_t now_ms) { target_->avoid_until = now_ms + kAvoidMs; }

void TargetList::Set(const std::vector<TargetAddress>& addresses) {
  std::lock_guard lock(mutex_);
  std::vector<std::shared_ptr<Target>> next;
  for (const TargetAddress& address : addresses) {
    const auto known = std::find_if(targets_.begin(), targets_.end(),
                                    [&address](const auto& it) { return it->address == address; });
    next.push_back(known == targets_.end() ? std::make_shared<Target>(address) : *known);
  }
  targets_ = std::move(next);
}

bool TargetList::HasReplaced(const Target* target) {
  std::lock_guard lock(mutex_);
  const auto is_same = [target](const auto& one) { return one->address == target->address; };
  return !targets_.empty() && std::none_of(targets_.begin(), targets_.end(), is_same);
}

std::vector<std::shared_ptr<Target>> TargetList::All() {
  std::lock_guard lock(mutex_);
  return targets_;
}

TargetUse TargetList::Choose(const std::vector<const Target*>& tried, int64_t now_ms) {
  std::lock_guard lock(mutex_);
  std::shared_ptr<Target> best;
  std::pair<bool, int> best_rank;
  ++first_;
  for (size_t i = 0; i < targets_.size(); ++i) {
    const std::shared_ptr<Target>& target = targets_[(first_ + i) % targets_.size()];
    if (std::find(tried.begin(), tried.end(), target.get()) != tried.end()) continue;
    const std::pair rank(target->avoid_until > now_ms, target->open.load());
    if (best != nullptr && rank >= best_rank) continue;
    best = target;
    best_rank = rank;
  }
  // Whoever asks one that failed finds out for all: the others go on avoiding it meanwhile.
  if (best != nullptr && best->avoid_until != 0 && best->avoid_until <= now_ms) {
    best->avoid_until = now_ms + kAvoidMs;
  }
  return TargetUse(std::move(best));
}

}  // namespace keelson::net
