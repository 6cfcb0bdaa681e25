// Writes failed call checks to the member's log.
#pragma once

#include <cstdlib>
#include <memory>

#include "absl/strings/str_cat.h"
#include "base/call_check.h"
#include "base/logger.h"
#include "server/kvd/log_caller.h"
#include "server/log/rate_limit.h"
#include "server/loop/asio_loop.h"

namespace keelson::server {

// Returns null if KEELSON_ABORT_ON_FAILED_CHECK is set: a failed check then leaves a core dump.
// `loop` and `logger` outlive the reporter.
inline std::unique_ptr<CallCheckReporter> LogFailedCallChecks(AsioLoop& loop,
                                                              const Logger& logger) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  if (std::getenv("KEELSON_ABORT_ON_FAILED_CHECK") != nullptr) return nullptr;
  const auto log = [&loop, &logger,
                    limit = std::make_shared<RateLimit>(2)](const FailedCallCheck& check) {
    if (!limit->Allow(static_cast<int64_t>(loop.LiveMicros()) * 1000)) return;
    logger.Error(
        kKvdCaller,
        "a check failed and has ended a client's call or connection; please report this bug",
        {{"rule", check.rule},
         {"condition", check.condition},
         {"source", absl::StrCat(check.file, ":", check.line)},
         {"not-told", limit->TakeHeldBack()}});
  };
  return std::make_unique<CallCheckReporter>(
      [&loop, log](const FailedCallCheck& check) { loop.Post([log, check] { log(check); }); });
}

}  // namespace keelson::server
