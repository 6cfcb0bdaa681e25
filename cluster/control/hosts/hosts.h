// Lists hosts and changes their settings. The functions that take a host fail with NotFound if the
// cluster has no host of that name.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/host_health.h"

namespace keelson::control {

struct HostSummary {
  std::string name = {};
  model::HostView host = {};
  int64_t containers = 0;  // allocations
  std::vector<model::HostProblem> problems = {};
};

struct HostList {
  std::vector<HostSummary> hosts = {};  // sorted by name
  std::optional<std::string> scheduler_leader = {};
};

Future<HostList> ListHosts(const Context& context);
Future<HostSummary> InspectHost(const Context& context, std::string host);

// Sets a label or a taint, or removes it if there is no value.
struct KeyChange {
  std::string key = {};
  std::optional<std::string> value = {};
};

Future<Done> LabelHost(const Context& context, std::string host, std::vector<KeyChange> changes);
Future<Done> TaintHost(const Context& context, std::string host, std::vector<KeyChange> changes);

// A cordoned host keeps its tasks and gets no new ones.
Future<Done> CordonHost(const Context& context, std::string host);
// Also ends a drain.
Future<Done> UncordonHost(const Context& context, std::string host);

enum class Force { kNo, kYes };

enum class HostRemoval {
  kRemoved,
  kRefusedLive,  // its agent is running, and the removal was not forced
};

// Deletes the host's records and revokes its certificate, so that it needs a new token to rejoin.
Future<HostRemoval> RemoveHost(const Context& context, std::string host, Force force);

// Applies `edit` atomically, and repeats it if another client writes the settings in between.
Future<Done> EditHostSettings(const Context& context, std::string host,
                              std::function<void(model::HostSettings&)> edit);

}  // namespace keelson::control
