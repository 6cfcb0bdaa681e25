// Turns the response to a request for a container's log into whole lines.
//
// The engine stores output as messages, and sends each one behind its time: "TIME TEXT". A message
// ends with a newline, unless it is one 16 KiB part of a longer line or the last output of the
// process. All parts of a line have the same time.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <string_view>

#include "cluster/drivers/engine/frames.h"

namespace keelson::engine {

struct LogLine {
  std::string_view time;  // RFC 3339 with nanoseconds
  std::string_view text;  // without the newline
  bool error = false;     // from the standard error stream
};

// Receives one line. Returns false to end the transfer.
using LogLineSink = std::function<bool(const LogLine&)>;

class LogDecoder {
 public:
  // A longer line is passed on in pieces of about this size.
  static constexpr size_t kMaxLineBytes = size_t{1} << 20;

  // The log of a container with a terminal has no frames.
  LogDecoder(bool terminal, LogLineSink sink);
  LogDecoder(const LogDecoder&) = delete;
  LogDecoder& operator=(const LogDecoder&) = delete;

  // Returns false once the sink has done so.
  bool Add(std::string_view bytes);
  // Passes on the lines that have no newline. Call it at the end of the response.
  void Finish();

 private:
  struct OpenLine {
    std::string time = {};
    std::string text = {};
  };

  bool AddUnframed(std::string_view bytes);
  bool AddMessage(std::string_view message, bool error);
  bool EndLine(bool error);

  const bool terminal_;
  const LogLineSink sink_;
  Frames frames_;
  std::string unframed_;          // the beginning of a message
  std::array<OpenLine, 2> open_;  // of the standard output and the standard error stream
  bool ended_ = false;            // the sink has returned false
};

}  // namespace keelson::engine
