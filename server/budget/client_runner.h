// Runs a client's jobs beside the loop in that client's turn. A job that builds a large response
// uses LongRead instead.
#pragma once

#include <functional>
#include <utility>

#include "server/budget/budget.h"

namespace keelson::server {

// Loop thread only. It may be destroyed before its jobs have run.
class ClientRunner final : public Runner {
 public:
  // Without an account, the jobs go directly to `runner`.
  ClientRunner(Runner& runner, AccountPtr account)
      : runner_(runner), account_(std::move(account)) {}

  // REQUIRES: the lane is kRead or kJson.
  void Run(Lane lane, std::function<void()> work, std::function<void()> done) override {
    if (account_ == nullptr) return runner_.Run(lane, std::move(work), std::move(done));
    account_->budget().RunOnLane(lane, account_, std::move(work), std::move(done));
  }

 private:
  Runner& runner_;
  const AccountPtr account_;
};

}  // namespace keelson::server
