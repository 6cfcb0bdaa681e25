// Ends the containers whose time in the guard file (watchdog.h) is over.
#pragma once

#include <functional>
#include <string>

#include "cluster/net/events.h"

namespace keelson::net {

// Loop thread only.
class GuardWatch {
 public:
  GuardWatch(asio::io_context& loop, std::string path,
             std::function<void(const std::string& line)> log);

  // Checks the file now, and then twice a second until Stop.
  void Start() { EndOverdue(); }
  void Stop() { alarm_.Cancel(); }

 private:
  void EndOverdue();

  const std::string path_;
  const std::function<void(const std::string& line)> log_;
  Alarm alarm_;
};

}  // namespace keelson::net
