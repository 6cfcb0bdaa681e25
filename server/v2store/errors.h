// The error codes of etcd's v2 API.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/keelson/v2.pb.h"

namespace keelson::server::v2 {

enum class ErrorCode : int32_t {
  kKeyNotFound = 100,
  kCompareFailed = 101,
  kNotAFile = 102,
  kNotADirectory = 104,
  kKeyExists = 105,
  kReadOnly = 107,
  kDirectoryNotEmpty = 108,
  kUnauthorized = 110,
  kPrevValueRequired = 201,
  kBadTtl = 202,
  kBadIndex = 203,
  kInvalidField = 209,
  kInvalidForm = 210,
  kValueOnRefresh = 211,
  kTtlRequired = 212,
  kInternal = 300,
  kHistoryCleared = 401,
};

inline v1::V2Error MakeError(ErrorCode code, std::string_view cause) {
  v1::V2Error error;
  error.set_code(static_cast<int32_t>(code));
  error.set_cause(std::string(cause));
  return error;
}

inline v1::V2Error Unauthorized() {
  return MakeError(ErrorCode::kUnauthorized, "Insufficient credentials");
}

}  // namespace keelson::server::v2
