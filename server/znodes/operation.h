// Decodes the requests that change the tree.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "server/znodes/acl.h"
#include "server/znodes/protocol.h"

namespace keelson::server::zookeeper {

// The flags of a create.
enum class CreateMode : int32_t {
  kPersistent = 0,
  kEphemeral = 1,
  kSequential = 2,
  kEphemeralSequential = 3,
  kContainer = 4,
  kTtl = 5,
  kSequentialTtl = 6,
};
inline bool IsKnown(CreateMode mode) {
  return mode >= CreateMode::kPersistent && mode <= CreateMode::kSequentialTtl;
}
inline bool HasTtl(CreateMode mode) {
  return mode == CreateMode::kTtl || mode == CreateMode::kSequentialTtl;
}

// A create, delete, setData, setACL or check. It points into the bytes of the request.
struct Operation {
  OpCode opcode = OpCode::kCheck;
  std::string_view path = {};
  std::optional<std::string_view> data = {};  // null data is different from empty data
  std::vector<AclEntry> acl = {};
  CreateMode mode = CreateMode::kPersistent;
  int64_t ttl_ms = -1;
  int32_t version = kAnyVersion;
};

bool IsCreate(OpCode opcode);

// Whether requests with this opcode go through the log.
bool IsWrite(OpCode opcode);

// Returns the one operation of a write, all of a multi, or none for a close. Returns nothing if
// the request cannot be read.
std::optional<std::vector<Operation>> ParseWrite(OpCode opcode, std::string_view body);

}  // namespace keelson::server::zookeeper
