// Marks the error with which a removed member stops, so that kvd can give it its own exit code.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace keelson::server {

inline constexpr char kMemberRemovedPayload[] = "keelson/member-removed";

inline absl::Status MarkMemberRemoved(absl::Status status) {
  status.SetPayload(kMemberRemovedPayload, absl::Cord());
  return status;
}

inline bool IsMemberRemoved(const absl::Status& status) {
  return status.GetPayload(kMemberRemovedPayload).has_value();
}

}  // namespace keelson::server
