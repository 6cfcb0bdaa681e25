#include "cluster/control/image_delivery.h"

#include <map>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/forecast.h"
#include "cluster/control/tasks.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

struct HostNeeds {
  api::HostAddress address = {};
  std::map<std::string, std::string> platforms = {};  // by image reference
};
using NeedsByHost = std::map<std::string, HostNeeds>;

NeedsByHost PlannedNeeds(const model::ClusterView& view, const AppId& app,
                         const model::ApplicationSpec& spec, model::Millis now) {
  NeedsByHost needs;
  for (const api::HostAddress& host : LiveAgents(view)) needs[host.name].address = host;
  const model::ClusterView after = ForecastDeployment(view, app, spec, now);
  for (const auto* const entry : after.TasksOf(app)) {
    const auto host = needs.find(entry->first.host);
    if (!entry->second.allocation || host == needs.end()) continue;
    const model::ServiceSpec& service = *entry->second.allocation->spec;
    if (service.pinned) host->second.platforms[*service.pinned] = service.platform;
  }
  return needs;
}

// Returns the images that other hosts would need if the only host that has them were lost.
NeedsByHost FailoverNeeds(const model::ClusterView& view, const AppId& app,
                          const model::ApplicationSpec& spec, const NeedsByHost& planned,
                          model::Millis now) {
  std::map<std::string, int> copies;
  for (const auto& [host, needs] : planned) {
    for (const auto& [image, platform] : needs.platforms) ++copies[image];
  }
  NeedsByHost spares;
  for (const auto& [lost, needs] : planned) {
    const auto is_only_copy = [&copies](const auto& entry) { return copies[entry.first] == 1; };
    if (absl::c_none_of(needs.platforms, is_only_copy)) continue;
    model::ClusterView without = view;
    without.Apply(model::LiveKey(lost), nullptr, view.revision() + 1).IgnoreError();
    for (const auto& [host, then] : PlannedNeeds(without, app, spec, now)) {
      for (const auto& [image, platform] : then.platforms) {
        if (copies[image] != 1 || !needs.platforms.contains(image)) continue;
        spares[host].address = then.address;
        spares[host].platforms[image] = platform;
      }
    }
  }
  return spares;
}

// Pulls on several hosts in parallel, and reports the sum of their progress.
class ParallelPull {
 public:
  explicit ParallelPull(const Context& context) : context_(context) {}

  Future<Done> Run(const NeedsByHost& planned) {
    std::vector<Future<Done>> pulls;
    for (const auto& [host, needs] : planned) pulls.push_back(PullOn(needs));
    for (Future<Done>& pull : pulls) (void)co_await std::move(pull);
    context_.Report(TransferEnded());
    if (hosts_by_failure_.empty()) co_return Done();
    std::vector<std::string> lines;
    for (const auto& [cause, hosts] : hosts_by_failure_) {
      lines.push_back(absl::StrCat(absl::StrJoin(hosts, ", "), ": ", cause));
    }
    co_return absl::FailedPreconditionError(absl::StrJoin(lines, "\n"));
  }

 private:
  using PullKey = std::pair<std::string, std::string>;  // host and image

  Future<Done> PullOn(const HostNeeds& needs) {
    for (const auto& entry : needs.platforms) {
      const PullKey key(needs.address.name, entry.first);
      const auto on_progress = [this, key](int64_t done, int64_t total) {
        Update(key, {static_cast<uint64_t>(done), static_cast<uint64_t>(total)});
      };
      KEELSON_AWAIT_RESULT(
          pulled,
          (*context_.agents)->PullImage(needs.address, entry.first, entry.second, on_progress));
      // A host that has gone, or whose agent is too old, pulls the image when it needs it.
      const absl::Status& status = pulled.status();
      if (status.ok() || absl::IsUnavailable(status) || absl::IsUnimplemented(status)) continue;
      hosts_by_failure_[std::string(status.message())].insert(needs.address.name);
    }
    co_return Done();
  }

  void Update(const PullKey& key, TransferProgress progress) {
    transfers_[key] = progress;
    TransferProgress sum;
    bool total_is_known = true;
    for (const auto& [name, transfer] : transfers_) {
      sum.done += transfer.done;
      sum.total += transfer.total;
      total_is_known = total_is_known && (transfer.total > 0 || transfer.done == 0);
    }
    if (!total_is_known) sum.total = 0;
    if (sum.done > 0) context_.Report(sum);
  }

  const Context& context_;
  std::map<PullKey, TransferProgress> transfers_;  // used only by the callbacks of the agents
  std::map<std::string, std::set<std::string>> hosts_by_failure_;
};

}  // namespace

Future<std::string> UploadImage(const Context& context, std::vector<api::HostAddress> hosts,
                                std::string id) {
  KEELSON_CHECK(context.agents.ok(), "images are uploaded to agents");
  Agents& agents = **context.agents;
  for (const api::HostAddress& host : hosts) {
    KEELSON_AWAIT_RESULT(found, agents.InspectImage(host, id));
    if (found.ok() && !found->id.empty()) co_return id;
  }
  const auto on_progress = [&context](int64_t done, int64_t total) {
    context.Report(TransferProgress{static_cast<uint64_t>(done), static_cast<uint64_t>(total)});
  };
  absl::StatusOr<std::string> result = absl::UnavailableError("the cluster has no live host");
  for (const api::HostAddress& host : hosts) {
    KEELSON_AWAIT_RESULT(uploaded, agents.UploadImage(host, id, on_progress));
    result = std::move(uploaded);
    if (!absl::IsUnavailable(result.status())) break;
  }
  context.Report(TransferEnded());
  co_return result;
}

Future<Done> DeliverImages(const Context& context, const model::ClusterView& view, AppId app,
                           const model::ApplicationSpec& spec) {
  KEELSON_CHECK(context.agents.ok(), "images are delivered by agents");
  const NeedsByHost planned = PlannedNeeds(view, app, spec, context.now());
  ParallelPull pull(context);
  KEELSON_AWAIT_OK(pull.Run(planned));
  const NeedsByHost spares = FailoverNeeds(view, app, spec, planned, context.now());
  for (const auto& spare : spares) {
    const HostNeeds& needs = spare.second;
    for (const auto& entry : needs.platforms) {
      KEELSON_AWAIT(
          (*context.agents)->PullImage(needs.address, entry.first, entry.second, nullptr));
    }
  }
  co_return Done();
}

}  // namespace keelson::control
