// Passes a stream through a file, so that its source never waits for its sink.
//
// Docker discards the output that it has not delivered two seconds after a command's exit, and
// still reports the exit code. A dump that waited for a slow target would silently lose its end.
#pragma once

#include <string>

#include "cluster/drivers/restic/repository.h"

namespace keelson::backup {

// Blocks. Writes to `sink` only after `source` has succeeded. Creates `directory`, and leaves no
// file in it. ResourceExhausted before the disk is full.
absl::Status Spool(const restic::Source& source, const std::string& directory,
                   const restic::Sink& sink);

}  // namespace keelson::backup
