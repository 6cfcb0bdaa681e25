// Writes the frozen generation of a buffer to its database.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "storage/mvcc/write_buffer.h"

namespace keelson::storage {

// Blocks; any thread. The history below `bound` is left out (Retention::BoundOfFlush). After an
// error the generation stays readable, and the database takes no further commit.
absl::Status FlushFrozen(WriteBuffer& buffer, int64_t bound);

}  // namespace keelson::storage
