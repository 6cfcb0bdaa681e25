// The numbers of ZooKeeper's client protocol, as of version 3.9.
#pragma once

#include <cstdint>

#include "server/znodes/jute.h"

namespace keelson::server::zookeeper {

enum class OpCode : int32_t {
  kClose = -11,
  kOpen = -10,  // only in ZooKeeper's log
  kError = -1,  // only in the results of a multi and in ZooKeeper's log
  kCreate = 1,
  kDelete = 2,
  kExists = 3,
  kGetData = 4,
  kSetData = 5,
  kGetAcl = 6,
  kSetAcl = 7,
  kGetChildren = 8,
  kSync = 9,
  kPing = 11,
  kGetChildren2 = 12,
  kCheck = 13,
  kMulti = 14,
  kCreate2 = 15,
  kReconfig = 16,
  kCheckWatches = 17,
  kRemoveWatches = 18,
  kCreateContainer = 19,
  kDeleteContainer = 20,  // only in ZooKeeper's log
  kCreateTtl = 21,
  kMultiRead = 22,
  kAuth = 100,
  kSetWatches = 101,
  kSasl = 102,
  kGetEphemerals = 103,
  kGetAllChildrenNumber = 104,
  kSetWatches2 = 105,
  kAddWatch = 106,
  kWhoAmI = 107,
};

enum class Error : int32_t {
  kOk = 0,
  kNotAttempted = -2,
  kUnreadable = -5,
  kUnimplemented = -6,
  kBadArguments = -8,
  kNoNode = -101,
  kNoAuth = -102,
  kBadVersion = -103,
  kEphemeralParent = -108,
  kNodeExists = -110,
  kNotEmpty = -111,
  kInvalidAcl = -114,
  kAuthFailed = -115,
  kReadOnly = -119,
  kNoWatcher = -121,
  kReconfigDisabled = -123,
  kSaslRequired = -124,
  kQuotaExceeded = -125,
};

// Permissions are bits.
inline constexpr int32_t kMayRead = 1;
inline constexpr int32_t kMayWrite = 2;
inline constexpr int32_t kMayCreate = 4;
inline constexpr int32_t kMayDelete = 8;
inline constexpr int32_t kMayAdmin = 16;
inline constexpr int32_t kMayAll = 31;

inline constexpr int32_t kAnyVersion = -1;
inline constexpr int64_t kMaxTtlMs = (int64_t{1} << 40) - 1;

// Each operation and each result of a multi follows a header, and a last header ends the list.
inline void WriteMultiHeader(OpCode opcode, JuteWriter& out) {
  out.Int(static_cast<int32_t>(opcode)).Bool(false).Int(0);
}
inline void WriteMultiError(Error error, JuteWriter& out) {
  const auto code = static_cast<int32_t>(error);
  out.Int(-1).Bool(false).Int(code).Int(code);
}
inline void WriteMultiEnd(JuteWriter& out) { out.Int(-1).Bool(true).Int(-1); }

// Returns nothing at the end of the list and after an error.
inline std::optional<OpCode> ReadMultiHeader(JuteReader& in) {
  const auto opcode = static_cast<OpCode>(in.Int());
  const bool is_end = in.Bool();
  in.Int();
  return is_end || !in.ok() ? std::nullopt : std::optional(opcode);
}

}  // namespace keelson::server::zookeeper
