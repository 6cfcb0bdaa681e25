// Statements for coroutines that await a client::Future.
//
// GCC 12 destroys some temporaries of an awaited expression twice. Each macro therefore gives the
// future a name first, and awaits that name. The macros that declare a variable expand to several
// statements, so they need braces below an `if` or a loop.
#pragma once

#include <utility>

// Declares `name` as the StatusOr that the future yields.
#define KEELSON_AWAIT_RESULT(name, ...) \
  auto name##_future = (__VA_ARGS__);   \
  auto name = co_await std::move(name##_future)

// Declares `name` as the value that the future yields, or co_returns the future's error.
#define KEELSON_AWAIT_VALUE(name, ...)                       \
  KEELSON_AWAIT_RESULT(name##_result, __VA_ARGS__);          \
  if (!name##_result.ok()) co_return name##_result.status(); \
  auto name = *std::move(name##_result)

// Waits for the future, and co_returns its error if it has one.
#define KEELSON_AWAIT_OK(...)                                      \
  do {                                                             \
    KEELSON_AWAIT_RESULT(keelson_awaited, __VA_ARGS__);            \
    if (!keelson_awaited.ok()) co_return keelson_awaited.status(); \
  } while (false)

// Waits for the future, and ignores its result.
#define KEELSON_AWAIT(...)                     \
  do {                                         \
    auto keelson_awaited = (__VA_ARGS__);      \
    (void)co_await std::move(keelson_awaited); \
  } while (false)
