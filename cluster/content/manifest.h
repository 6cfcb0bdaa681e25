// The list of the files of a directory. README.md has the format.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/mount_spec.h"

namespace keelson::content {

struct Entry {
  enum class Kind : char { kDirectory = 'd', kFile = 'f', kLink = 'l' };
  Kind kind = Kind::kDirectory;
  model::FileOwner owner = {};
  uint64_t size = 0;
  std::string value = {};  // The SHA-256 of a file, or the target of a link.

  bool is_directory() const { return kind == Kind::kDirectory; }
  bool is_file() const { return kind == Kind::kFile; }
  bool HasContentOf(const Entry& other) const { return kind == other.kind && value == other.value; }
  // Ignores the size, which manifests of release 8a4b631 lack.
  bool Equals(const Entry& other) const { return HasContentOf(other) && owner == other.owner; }
};

// The owner and mode with which Docker creates the missing source of a mount.
inline constexpr model::FileOwner kDefaultOwner{.mode = 0755};

// By relative path, so a directory precedes its entries. The empty path is the directory itself, or
// the file if the manifest describes a single file.
using Manifest = std::map<std::string, Entry>;

std::string ToText(const Manifest& manifest);
// InvalidArgument for malformed text, and for a path that would leave the directory.
absl::StatusOr<Manifest> ReadManifest(std::string_view text);

// Returns the SHA-256 in hexadecimal.
std::string DigestOf(std::string_view bytes);
bool IsDigest(std::string_view text);

// These functions take relative paths. The empty path contains every other one.
bool IsInnerPath(std::string_view path);
bool Contains(std::string_view directory, std::string_view path);
std::string Join(const std::string& directory, const std::string& path);
std::string ParentOf(const std::string& path);
std::string NameOf(const std::string& path);

}  // namespace keelson::content
