// The error for a revoked key. A key that the store does not know gets the same status code, so the
// text is part of the protocol, as the texts of etcd's errors are.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace keelson::revocation {

inline std::string TextFor(const std::string& name) {
  return absl::StrCat("the certificate of ", name, " was revoked");
}

inline absl::Status Error(const std::string& name, absl::string_view advice) {
  return absl::UnauthenticatedError(absl::StrCat("keelson: ", TextFor(name), "; ", advice));
}

inline bool IsError(const absl::Status& status, const std::string& name) {
  return absl::IsUnauthenticated(status) && absl::StrContains(status.message(), TextFor(name));
}

}  // namespace keelson::revocation
