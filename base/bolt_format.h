// The numbers of bbolt's file format. storage/bolt/README.md shows the layout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::bolt {

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kVersion = 2;

inline constexpr size_t kPageHeadBytes = 16;
inline constexpr size_t kElementBytes = 16;
inline constexpr size_t kBucketBytes = 16;
inline constexpr size_t kMetaBytes = 56;  // without its checksum
inline constexpr size_t kMaxKeyBytes = 32768;

enum PageFlag : uint16_t { kBranch = 1, kLeaf = 2, kMeta = 4, kFreeList = 16 };
inline constexpr uint32_t kBucketElement = 1;

// FNV-1a with 64 bits: the checksum of a meta page.
inline uint64_t Fnv1a(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

}  // namespace keelson::bolt
