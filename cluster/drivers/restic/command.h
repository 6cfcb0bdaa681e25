// Runs restic once. No secret reaches its command line or a disk.
#pragma once

#include <string>
#include <vector>

#include "base/json_value.h"
#include "cluster/drivers/restic/repository.h"

namespace keelson::restic {

struct Command {
  std::vector<std::string> words = {};  // The verb and its arguments.
  std::string directory = "/";
  Source input = {};
  Sink output = {};
  bool short_timeout = false;
  // Reports the bytes that restic has written as progress. A restore of 0.14 prints none.
  bool report_writes = false;
  std::string* messages = nullptr;  // Receives restic's standard error if restic runs to its end.
};

Sink AppendTo(std::string* text);
// Calls `take` for each whole line that is JSON.
Sink JsonLines(std::function<absl::Status(const JsonValue& line)> take);
// Keeps an id from being taken for a flag.
absl::Status CheckId(const std::string& id);

// The tags of a snapshot that marks another one as discarded: mark=discard, snapshot=ID.
inline constexpr char kDiscardMark[] = "discard";

absl::Status RunCommand(const Access& access, const Options& options, const Command& command,
                        const Control& control);

}  // namespace keelson::restic
