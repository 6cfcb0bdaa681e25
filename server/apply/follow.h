// The entries of a cluster that follows another one, or is fenced. FOLLOW.md has the rules.
#pragma once

#include <cstdint>

#include "absl/status/status.h"

namespace keelson::v1 {
class FollowEntry;
class FollowResult;
class LogEntry;
}  // namespace keelson::v1
namespace keelson::storage {
class ApplyBatch;
}

namespace keelson::server {

class AccessTable;
class ClusterFacts;
class LeaseBook;
class RequestTable;

// A forced promotion raises the revision by this much, beyond any that the source has reached.
inline constexpr int64_t kForcedRevisionJump = 1'000'000'000;

struct FollowState {
  ClusterFacts& facts;
  AccessTable& access;
  RequestTable& requests;
  LeaseBook& leases;
  storage::ApplyBatch& batch;
};

// What needs no state. An entry that fails this check is not proposed.
absl::Status CheckFollowEntry(const v1::FollowEntry& entry);

// Refuses the entries that only a primary applies.
absl::Status CheckPrimary(const v1::LogEntry& entry, const ClusterFacts& facts);

// Begins and ends with an open request. After an error, the entry has had no effect.
absl::Status ApplyFollow(const v1::FollowEntry& entry, int64_t time_ms, const FollowState& state,
                         v1::FollowResult* result);

}  // namespace keelson::server
