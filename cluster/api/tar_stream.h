// Reads and writes tar archives of plain files as streams. One thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/drivers/engine/docker.h"

struct archive;  // libarchive's

namespace keelson::api {

struct TarFile {
  std::string name = {};
  int64_t size = 0;
  engine::ByteSource content = {};  // yields exactly `size` bytes
};

// Yields the next file, or nothing after the last one.
using TarFiles = std::function<absl::StatusOr<std::optional<TarFile>>()>;

enum class TarCompression { kNone, kZstd };

// Returns the bytes of an archive. Each file is read to its end before the next one is requested.
engine::ByteSource WriteTar(TarFiles files, TarCompression compression);

// Reads an archive that is plain or compressed with zstd.
class TarReader {
 public:
  struct Entry {
    std::string name = {};
    int64_t size = 0;
    int64_t offset = 0;                    // of the content, in the uncompressed archive
    std::optional<std::string> link = {};  // the target of a symbolic link
  };

  explicit TarReader(engine::ByteSource source);
  // Reads a file from its current position, and seeks over content that is not read.
  explicit TarReader(int descriptor);
  TarReader(const TarReader&) = delete;
  TarReader& operator=(const TarReader&) = delete;
  ~TarReader();

  // Returns the next file or symbolic link, or nothing at the end. Skips other entries.
  absl::StatusOr<std::optional<Entry>> Next();
  // Returns the next part of the current file, or an empty string at its end.
  absl::StatusOr<std::string> Read();

 private:
  absl::Status Error() const;

  const engine::ByteSource source_;
  absl::StatusOr<std::string> part_ = "";  // the last result of source_
  archive* const archive_;
  bool is_open_ = false;
};

}  // namespace keelson::api
