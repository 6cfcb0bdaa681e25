// What the parts of the fake engine need to read requests and to respond.
#pragma once

#include <string>

#include "cluster/drivers/engine/operation.h"

namespace keelson::testing {

inline engine::Reply JsonReply(int status, const JsonValue& value) {
  return {status, ToJson(value)};
}

inline engine::Reply ErrorReply(int status, const std::string& message) {
  return JsonReply(status, JsonValue::Object({{"message", JsonValue::Text(message)}}));
}

inline std::string QueryOf(const engine::Request& request, const std::string& name) {
  for (const auto& [key, value] : request.query) {
    if (key == name) return value;
  }
  return "";
}

}  // namespace keelson::testing
