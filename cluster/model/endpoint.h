// The public part of an allocation: where the container runs, its names and its ports. The rest of
// the allocation, which includes the environment, is readable only by its host and by managers.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "cluster/model/allocation.h"

namespace keelson::model {

// places/HOST/ID. The scheduler writes and deletes it together with the allocation.
class Endpoint {
 public:
  // Drops all fields that are not public.
  explicit Endpoint(const Allocation& allocation);

  const Allocation& allocation() const { return public_; }
  friend bool operator==(const Endpoint&, const Endpoint&) = default;

 private:
  Allocation public_;
};

std::string ToJson(const Endpoint& endpoint);
absl::StatusOr<Endpoint> ReadEndpoint(std::string_view json, const TaskId& task);

// What a host reports of an orphaned container: the public part, and what the scheduler needs to
// count it on that host.
Allocation OrphanReportOf(const Allocation& allocation);

}  // namespace keelson::model
