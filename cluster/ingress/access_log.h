// The requests that this host's proxy has served, in two files for each application.
//
// A line is `TIME SERVICE-DIGEST TEXT`. The files are named by a digest too, because the proxy's
// configuration must not have text that a deployer has chosen.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/model/ids.h"

namespace keelson::ingress {

// The haproxy::Backend::owner of a service's routes.
std::string LogOwnerOf(const model::ServiceId& service);

struct AccessLogLimits {
  int64_t file_bytes = 8 << 20;
  int64_t total_bytes = 256 << 20;
  absl::Duration idle = absl::Hours(72);  // A file that gets no line for so long is deleted.
};

// One thread calls Append and Sweep, and any thread may call Read. All of them block.
class AccessLog {
 public:
  explicit AccessLog(std::string directory, AccessLogLimits limits = {})
      : directory_(std::move(directory)), limits_(limits) {}

  // Stores whole lines of haproxy::kAccessPipe. Lines that the disk refuses are lost.
  absl::Status Append(std::string_view lines);
  // Enforces the limits. Append calls it often enough for the size, but not for the age.
  void Sweep();

  // Passes on the requests to `services`, or to all services if that list is empty. The times
  // increase strictly. With `query.follow`, it returns only if `take` or `is_cancelled` says so.
  absl::Status Read(const model::AppId& app, const std::vector<std::string>& services,
                    const engine::LogQuery& query, const engine::LogLineSink& take,
                    const std::function<bool()>& is_cancelled) const;

 private:
  absl::Status AppendTo(const std::string& stem, const std::string& text) const;

  const std::string directory_;
  const AccessLogLimits limits_;
  absl::Time last_time_ = absl::InfinitePast();
  int64_t unswept_bytes_ = 0;
};

}  // namespace keelson::ingress
