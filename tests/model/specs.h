// Typed specs from JSON literals.
#pragma once

#include <string>

#include "base/check.h"
#include "cluster/model/codec.h"

namespace keelson::testing {

template <typename T>
T Parsed(const std::string& json) {
  auto value = model::DecodeText<T>(json);
  KEELSON_CHECK(value.ok(), "a test's literal can be read");
  return *std::move(value);
}

}  // namespace keelson::testing
