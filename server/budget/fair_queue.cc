#include "server/budget/fair_queue.h"

#include <utility>

namespace keelson::server {

void FairQueue::Push(const AccountPtr& account, Task task) {
  std::list<Task>& tasks = tasks_[account->id()];
  if (tasks.empty()) order_.emplace(TimeOf(*account), account);
  tasks.push_back(std::move(task));
}

FairQueue::Task FairQueue::Pop() {
  while (order_.begin()->first < TimeOf(*order_.begin()->second)) {
    auto charged = order_.extract(order_.begin());
    charged.key() = TimeOf(*charged.mapped());
    order_.insert(std::move(charged));
  }
  auto next = order_.extract(order_.begin());
  now_ = next.key();
  const auto tasks = tasks_.find(next.mapped()->id());
  Task task = std::move(tasks->second.front());
  tasks->second.pop_front();
  if (tasks->second.empty()) {
    tasks_.erase(tasks);
  } else {
    order_.insert(std::move(next));
  }
  return task;
}

}  // namespace keelson::server
