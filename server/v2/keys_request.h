// Reads a request for /v2/keys from its path, its query and its form.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "proto/keelson/v2.pb.h"
#include "server/call/http.h"

namespace keelson::server::v2 {

inline constexpr std::string_view kKeysPath = "/v2/keys";

struct KeysRequest {
  v1::V2Write write;  // `path` and `recursive` count for reads, too; `lease` is not set
  bool is_write = false;
  bool quorum = false;
  bool wait = false;
  bool stream = false;
  uint64_t wait_index = 0;  // 0: the next change
  bool omits_nodes = false;
};

// Returns `path` without empty names, "." and "..". A slash at its end stays.
std::string CleanPath(std::string_view path);

// REQUIRES: the path is clean and begins with kKeysPath.
std::variant<KeysRequest, v1::V2Error> ParseKeysRequest(const HttpRequest& request);

}  // namespace keelson::server::v2
