// The disk as compose files see it; tests have one in memory.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::compose {

struct Entry {
  enum class Kind { kFile, kDirectory, kLink, kOther };
  Kind kind = Kind::kFile;
  std::string name = {};  // without its directory
  uint64_t size = 0;
  uint32_t mode = 0;  // permissions
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::string link = {};  // The target of a link, even if Look has followed it.
};

// Paths are absolute, or "-" for the standard input. Errors name no path: whoever asks knows it.
class Files {
 public:
  virtual ~Files() = default;

  // What is there; for a symbolic link, what it leads to. NotFound if there is nothing.
  virtual absl::StatusOr<Entry> Look(const std::string& path) = 0;
  // What is in a directory, by name. Links stay links.
  virtual absl::StatusOr<std::vector<Entry>> List(const std::string& path) = 0;
  // The bytes of a file. ResourceExhausted if there are more than `most`.
  virtual absl::StatusOr<std::string> Read(const std::string& path, uint64_t most) = 0;
};

// This machine's disk. `in` is the standard input, and must outlive it.
std::unique_ptr<Files> DiskFiles(std::istream& in);

}  // namespace keelson::compose
