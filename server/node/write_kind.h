// The kinds of log entries that change the state.
#pragma once

#include <cstdint>

namespace keelson::server {

// What a client can write; the numbers of the fields of keelson.v1.LogEntry.
enum class WriteKind : uint32_t {
  kPut = 10,
  kDeleteRange = 11,
  kTxn = 12,
  kCompact = 13,
  kLeaseGrant = 14,
  kLeaseRevoke = 15,
  kLeaseExpire = 16,
  kAlarm = 17,
  kMemberAttributes = 18,
  kClusterVersion = 19,
  kLeaseCheckpoint = 20,
  kAuthChange = 21,
  kLogin = 22,
  kRevert = 23,
  kZooKeeper = 24,
  kV2Write = 25,
  kFollow = 27,
};

}  // namespace keelson::server
