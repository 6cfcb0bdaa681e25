#pragma once

namespace keelson::model {

// The name in HostInfo::features of an agent that knows Allocation::create_stopped and
// Job::auto_remove.
inline constexpr char kComposeLifecycleFeature[] = "compose-lifecycle";

}  // namespace keelson::model
