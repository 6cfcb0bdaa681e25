// Release d3e5289 cannot read a release or a job that mounts an image.
#pragma once

#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// FailedPrecondition if `application` mounts an image while a host has an older agent, or while the
// cluster can still return to that release.
absl::Status CheckImageMounts(const Session& session, const model::ApplicationSpec& application);

}  // namespace keelson::kvctl
