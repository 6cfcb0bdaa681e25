// Opens a file of the store's file system as a bbolt database.
#pragma once

#include <memory>
#include <utility>

#include "base/bolt_reader.h"
#include "base/try.h"
#include "storage/fs/fs.h"

namespace keelson::storage {

inline absl::StatusOr<std::unique_ptr<BoltReader>> OpenBolt(const std::shared_ptr<File>& file) {
  KEELSON_TRY_VALUE(size, file->Size());
  return BoltReader::Open({.name = file->path(),
                           .size = size,
                           .read = [file](uint64_t offset, size_t count, char* into) {
                             return file->ReadAt(offset, count, into);
                           }});
}

}  // namespace keelson::storage
