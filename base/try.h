// Statements that return the error of a Status or a StatusOr. await.h has those for coroutines.
#pragma once

#include <utility>

#include "absl/status/status.h"

#define KEELSON_TRY(...)                                                                       \
  do {                                                                                         \
    if (absl::Status keelson_tried = (__VA_ARGS__); !keelson_tried.ok()) return keelson_tried; \
  } while (false)

// Declares `name` as the value. It expands to several statements, so it needs braces below an `if`.
#define KEELSON_TRY_VALUE(name, ...)                      \
  auto name##_result = (__VA_ARGS__);                     \
  if (!name##_result.ok()) return name##_result.status(); \
  auto name = *std::move(name##_result)
