// Has images where they will run.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"
#include "cluster/model/cluster_view.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Sends the image with that id from the engine beside kvctl to one of `to`, unless one has it.
// Returns the id that it has there: others get it from that host.
absl::StatusOr<std::string> SendImage(const Invocation& invocation, api::HostClient& hosts,
                                      const std::vector<api::HostAddress>& to,
                                      const std::string& id);

// Brings the `pinned` image of each service to the hosts where it would run once `application` was
// stored. The error has a line for each that can't be brought. An image that one host alone needs
// also goes, without anybody waiting for it, to the host that would take over: its registry may not
// give it then.
absl::Status DeliverImages(const Invocation& invocation, api::HostClient& hosts,
                           const model::ClusterView& now, const JsonValue& application);

}  // namespace keelson::kvctl
