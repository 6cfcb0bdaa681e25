// Checks of rules that concern only one call or one connection.
//
// Clients retry at the next member, so a request that ends one process ends the quorum. If such a
// check fails in kvd, the rule is logged and counted, and the caller ends that call or connection:
//
//   if (!KEELSON_CALL_CHECK(measured_, "the answer is measured")) return BrokenCallError();
//
// A program without a CallCheckReporter aborts instead, so tests, fuzzers and simulators do. Use
// KEELSON_CHECK for state that is replicated, stored, or shared between clients.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "base/check.h"

namespace keelson {

// The texts are literals.
struct FailedCallCheck {
  const char* file;
  int line;
  const char* condition;
  const char* rule;
};

// While it lives, failed call checks do not abort the process.
// REQUIRES: there is one at a time, and it outlives the threads that serve calls.
class CallCheckReporter {
 public:
  using Report = std::function<void(const FailedCallCheck&)>;

  // `report` is called on the thread of the check.
  explicit CallCheckReporter(Report report) : report_(std::move(report)) {
    KEELSON_CHECK(current_.exchange(this) == nullptr, "a process has one reporter");
  }
  ~CallCheckReporter() { current_ = nullptr; }
  CallCheckReporter(const CallCheckReporter&) = delete;
  CallCheckReporter& operator=(const CallCheckReporter&) = delete;

  // The failed checks of this process.
  static uint64_t failures() { return failures_; }

  [[gnu::cold]] static void Fail(const FailedCallCheck& check) {
    const CallCheckReporter* const reporter = current_;
    if (reporter == nullptr) CheckFailed(check.file, check.line, check.condition, check.rule);
    ++failures_;
    reporter->report_(check);
  }

 private:
  static inline std::atomic<const CallCheckReporter*> current_ = nullptr;
  static inline std::atomic<uint64_t> failures_ = 0;
  const Report report_;
};

// Ends a call after a failed check. The code says that a write may have happened.
inline absl::Status BrokenCallError() {
  return absl::UnavailableError(
      "keelson: a bug in the server has ended this call; its log names the failed check");
}

}  // namespace keelson

// Evaluates to `condition`. `rule` is a string literal.
#define KEELSON_CALL_CHECK(condition, rule) \
  ((condition) ||                           \
   (::keelson::CallCheckReporter::Fail({__FILE__, __LINE__, #condition, rule}), false))
