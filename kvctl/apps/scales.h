// Parses and checks the numbers of replicas that a command asks for.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {

// Each word has the form "web=3". InvalidArgument names the first word that does not.
absl::StatusOr<std::map<std::string, int64_t>> ParseScales(const std::vector<std::string>& words);

// Warns of each service whose replicas would begin to share their data. The services are those of
// `next`, or the deployed ones if it is null. Returns whether there is such a service.
bool WarnOfSharedData(const Session& session, const model::AppId& app,
                      const std::map<std::string, int64_t>& replicas,
                      const model::ApplicationSpec* next = nullptr);

}  // namespace keelson::kvctl
