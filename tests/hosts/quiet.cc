#include "tests/hosts/quiet.h"

#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/host_health.h"
#include "cluster/schedule/service.h"

namespace keelson::sim {

using Status = model::RolloutStatus;

std::string Quiet::Trouble() const {
  for (const auto& host : hosts_) {
    if (std::string trouble = TroubleOf(*host); !trouble.empty()) return trouble;
  }
  for (const auto& [app, view] : rules_.truth().apps()) {
    if (std::string trouble = TroubleOf(app, view); !trouble.empty()) return trouble;
  }
  return "";
}

// Each container there is one that the store wants there, and each that is to run is there, once.
std::string Quiet::TroubleOf(const SimHost& host) const {
  const auto problems = model::ProblemsOf(rules_.truth(), host.name());
  if (!problems.empty()) return absl::StrCat(host.name(), " ", problems.front().message);
  if (!host.engine().strays().empty()) return host.name() + " has a stray process";
  const auto& containers = rules_.truth().tasks();
  std::set<std::string> there;
  for (const auto& [id, container] : host.engine().containers()) {
    const std::string allocation = container.body.Find("Labels")->TextOf("keelson.allocation");
    const auto found = containers.find({host.name(), model::AllocationId(allocation)});
    if (found == containers.end() || !found->second.allocation) {
      return absl::StrCat(host.name(), " has container ", container.name, " (", container.status,
                          "), which has no allocation");
    }
    if (!there.insert(allocation).second) {
      return absl::StrCat(host.name(), " has two containers for ", allocation);
    }
  }
  for (const auto& [name, container] : containers) {
    const bool wanted =
        name.host == host.name() && container.allocation && !container.allocation->stopped;
    // What a host can't have is a failure of its application, which says so.
    const bool refused = container.status && container.status->refused();
    if (!wanted || refused || there.contains(name.allocation.str())) continue;
    return absl::StrCat(host.name(), " has no container ", name.allocation.str());
  }
  return "";
}

std::string Quiet::TroubleOf(const model::AppId& id, const model::AppView& view) const {
  const std::string& app = id.str();
  if (!view.desired) {
    // What a restored store had forgotten goes on, whatever the backup has of its application.
    const auto containers = rules_.truth().TasksOf(id);
    const bool goes_on = std::any_of(containers.begin(), containers.end(), [](const auto* one) {
      return one->second.allocation && one->second.allocation->adopted;
    });
    return goes_on ? "" : app + " was taken away, and some of it is left in the store";
  }
  if (!view.status) return app + " has no status";
  const Status& status = *view.status;
  std::string is =
      absl::StrCat(app, " is ", model::StepName(status.step), " at release ", status.release,
                   " of ", view.desired->release, ": ", status.message);
  for (const model::Waiting& one : status.waiting) {
    absl::StrAppend(&is, "\n  ", one.service, " ", one.slot, " waits: ", one.reason);
  }
  for (const auto& [name, container] : rules_.truth().tasks()) {
    if (!container.allocation || container.allocation->app() != id) continue;
    const std::string state = container.status ? model::ToJson(*container.status) : "nothing known";
    absl::StrAppend(&is, "\n  ", name.allocation.str(), " on ", name.host, ": ", state);
  }
  if (status.release != view.desired->release) return is;
  const bool stopped = status.step == Status::Step::kStopped;
  if (status.step == Status::Step::kFailed) return "";
  // What ran before may not come back where every host refuses it, or was only lucky.
  if (status.step == Status::Step::kRollingBack && !status.stuck.empty()) return "";
  if (!stopped && status.step != Status::Step::kReady && status.step != Status::Step::kRolledBack) {
    return is;
  }
  const int64_t number =
      status.step == Status::Step::kRolledBack ? status.good.value_or(0) : status.release;
  const auto release = view.releases.find(number);
  if (release == view.releases.end()) return is + "; that release is gone";
  for (const auto& [name, spec] : release->second.application.services) {
    const schedule::Service service = schedule::ServiceOf(name, spec);
    const auto scaled = view.desired->scale.find(name);
    int64_t count = service.global ? static_cast<int64_t>(hosts_.size()) : service.replicas;
    if (scaled != view.desired->scale.end()) count = scaled->second;
    if (stopped) count = 0;
    const int64_t running = Running(app, name, spec->image);
    if (running == count) continue;
    // An unchanged service that the hosts refuse fails no release, but the status must name it.
    if (running < count && status.failing.contains(name) && status.refused.contains(name)) continue;
    // No host can run such a service. ProblemRules demands that its outage is reported.
    const bool needs_subnet = spec->networks.contains(app + "_lan");
    if (running == 0 && needs_subnet && OthersHoldSubnetEverywhere(app)) continue;
    return absl::StrCat(is, "; of ", name, " run ", running, " containers, not ", count);
  }
  return "";
}

bool Quiet::OthersHoldSubnetEverywhere(const std::string& app) const {
  const auto is_of_another = [&app](const auto& network) {
    return absl::StrContains(network.first, "_lan.") &&
           !absl::StrContains(network.first, app + "_lan.");
  };
  return std::ranges::all_of(hosts_, [&](const auto& host) {
    return std::ranges::any_of(host->engine().networks(), is_of_another);
  });
}

int64_t Quiet::Running(const std::string& app, const std::string& service,
                       const std::string& image) const {
  int64_t running = 0;
  for (const auto& host : hosts_) {
    for (const auto& [id, container] : host->engine().containers()) {
      const JsonValue& labels = *container.body.Find("Labels");
      if (container.status != "running" || labels.TextOf("com.docker.compose.project") != app ||
          labels.TextOf("com.docker.compose.service") != service ||
          labels.TextOf("com.docker.compose.oneoff") == "True") {
        continue;
      }
      if (container.body.TextOf("Image") == image) ++running;
    }
  }
  return running;
}

}  // namespace keelson::sim
