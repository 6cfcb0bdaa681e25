// The first line of a member's log: which program starts, on which data.
#pragma once

#include <string>

#include "base/logger.h"
#include "server/kvd/flags.h"
#include "storage/fs/fs.h"

namespace keelson::server {

// What the log and /version call the program.
struct Build {
  std::string version = {};
  std::string commit = "unknown";
};

// The format of a member's data directory; 0 for a directory that has none yet, or can't be read.
uint32_t DataFormatOf(storage::FileSystem& fs, const std::string& data_dir);

void SayStart(const Logger& logger, const Build& build, const KvdFlags& flags,
              uint32_t data_format);

}  // namespace keelson::server
