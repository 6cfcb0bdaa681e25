// The runner for one response that is made in slices on the read lane. Each slice waits for the
// client's turn, and before that for memory if the response has outgrown its reservation.
//
//   building: Run, SetBuilt, Run, ... --SetUnsent--> sending: Run no longer waits for memory
#pragma once

#include <cstddef>
#include <functional>

#include "server/budget/memory_waits.h"
#include "server/seams/beside.h"

namespace keelson::server {

// Loop thread only. One slice runs at a time.
class LongRead final : public Runner {
 public:
  // Without an account, the slices go directly to `runner`.
  LongRead(Runner& runner, AccountPtr account);

  void Run(Lane lane, std::function<void()> work, std::function<void()> done) override;

  // Reports the memory of the incomplete response.
  void SetBuilt(size_t bytes);
  // Reports that the response needs at most `bytes` from now on, until its client has read it.
  void SetUnsent(size_t bytes);

 private:
  Runner& runner_;
  const AccountPtr account_;
  MemoryWaits::Ticket ticket_;  // Null while sending.
  size_t built_ = 0;
  MemoryHold reserved_{account_, MemoryUse::kBuilding};
  MemoryHold unsent_{account_, MemoryUse::kUnread};
  Lifetime lifetime_;
};

}  // namespace keelson::server
