// Decides when the kernel's network is compared with the state again.
#pragma once

#include <chrono>
#include <functional>

#include "cluster/net/events.h"

namespace keelson::net {

// Loop thread only.
class RepairTimer {
 public:
  enum class Result { kRepaired, kProblemsLeft };
  enum class Scope { kThisHost, kEverything };  // The latter includes the paths to all hosts.

  // `repair` starts a repair. No further one starts until OnFinished is called.
  RepairTimer(asio::io_context& loop, std::function<void(Scope)> repair);

  // Something has changed the kernel's network.
  void RepairSoon(Scope scope);
  void OnFinished(Result result);
  // No repair starts after this call.
  void Stop();

 private:
  void Start();

  const std::function<void(Scope)> repair_;
  Alarm alarm_;
  Alarm period_;
  Scope scope_ = Scope::kThisHost;  // of the next repair
  bool requested_ = false;
  bool running_ = false;
  bool stopped_ = false;
  std::chrono::steady_clock::time_point finished_at_;
};

}  // namespace keelson::net
