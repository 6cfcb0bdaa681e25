// Reads the end of a container's log with one operation.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

// A LogLine that owns its text.
struct LogRecord {
  std::string time = {};
  std::string text = {};
  bool error = false;
};

struct LogTailLimits {
  int64_t lines = 0;
  size_t bytes = 0;  // of times and texts
};

// Yields the newest lines that fit `limits`, the oldest first. If the last line alone is too long,
// it is cut off.
Operation<std::deque<LogRecord>> ReadLogTail(const Container& container, LogTailLimits limits);

}  // namespace keelson::engine
