#include "cluster/control/images/image_delivery.h"

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/deploy/forecast.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

// A pull occupies one of the agent's worker threads.
constexpr size_t kMaxPullsPerHost = 4;

struct Need {
  api::HostAddress host = {};
  model::Shared<model::ServiceSpec> spec = {};  // of a service that is pinned to the image
  std::string service = {};
  bool is_for_failover = false;
};
using HostAndImage = std::pair<std::string, std::string>;
using Needs = std::map<HostAndImage, Need>;

Needs PlannedNeeds(const model::ClusterView& view, const AppId& app,
                   const model::ApplicationSpec& spec, model::Millis now) {
  std::map<std::string, api::HostAddress> agents;
  for (const api::HostAddress& host : LiveAgents(view)) agents[host.name] = host;
  Needs needs;
  const model::ClusterView after = ForecastDeployment(view, app, spec, now);
  for (const auto* const entry : after.TasksOf(app)) {
    const auto host = agents.find(entry->first.host);
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (!allocation || !allocation->spec->pinned || host == agents.end()) continue;
    needs[{host->first, *allocation->spec->pinned}] = {host->second, allocation->spec,
                                                       allocation->service()};
  }
  return needs;
}

// Returns the images that other hosts would need if the only host that has them were lost.
Needs FailoverNeeds(const model::ClusterView& view, const AppId& app,
                    const model::ApplicationSpec& spec, const Needs& planned, model::Millis now) {
  std::map<std::string, int> copies;
  for (const auto& [key, need] : planned) ++copies[key.second];
  std::map<std::string, std::set<std::string>> only_copies;  // by host
  for (const auto& [key, need] : planned) {
    if (copies[key.second] == 1) only_copies[key.first].insert(key.second);
  }
  Needs spares;
  for (const auto& [lost, images] : only_copies) {
    model::ClusterView without = view;
    without.Apply(model::LiveKey(lost), nullptr, view.revision() + 1).IgnoreError();
    for (auto& [key, need] : PlannedNeeds(without, app, spec, now)) {
      need.is_for_failover = true;
      if (images.contains(key.second)) spares[key] = need;
    }
  }
  return spares;
}

// Returns once the transfers have begun.
Future<Done> BeginPulls(Agents& agents, const Needs& needs) {
  std::vector<Future<Done>> pulls;
  for (const auto& [key, need] : needs) {
    pulls.push_back(agents.PullImage(need.host, key.second, need.spec->platform, nullptr));
  }
  for (Future<Done>& pull : pulls) (void)co_await std::move(pull);
  co_return Done();
}

// Pulls in parallel, and reports the sum of the progress.
class ParallelPull {
 public:
  explicit ParallelPull(const Context& context) : context_(context) {}

  Future<Done> Run(const Needs& needs) {
    for (const auto& [key, need] : needs) queues_[key.first].push_back(&need);
    std::vector<Future<Done>> pulls;
    for (auto& [host, queue] : queues_) {
      for (size_t i = 0; i < kMaxPullsPerHost; ++i) pulls.push_back(PullFrom(queue));
    }
    for (Future<Done>& pull : pulls) (void)co_await std::move(pull);
    context_.Report(TransferEnded());
    for (const ImageNotice& warning : warnings_) context_.Report(warning);
    if (hosts_by_failure_.empty()) co_return Done();
    std::vector<std::string> lines;
    lines.reserve(hosts_by_failure_.size());
    for (const auto& [cause, hosts] : hosts_by_failure_) {
      lines.push_back(absl::StrCat(absl::StrJoin(hosts, ", "), ": ", cause));
    }
    co_return absl::FailedPreconditionError(absl::StrJoin(lines, "\n"));
  }

 private:
  using Queue = std::deque<const Need*>;

  Future<Done> PullFrom(Queue& queue) {
    while (!queue.empty()) {
      const Need& need = *queue.front();
      queue.pop_front();
      const HostAndImage key(need.host.name, *need.spec->pinned);
      const auto on_progress = [this, key](int64_t done, int64_t total) {
        Update(key, {static_cast<uint64_t>(done), static_cast<uint64_t>(total)});
      };
      KEELSON_AWAIT_RESULT(
          pulled,
          (*context_.agents)->PullImage(need.host, key.second, need.spec->platform, on_progress));
      if (!pulled.ok()) NoteFailure(need, pulled.status());
    }
    co_return Done();
  }

  void NoteFailure(const Need& need, const absl::Status& status) {
    if (need.is_for_failover) {
      warnings_.push_back(
          {ImageNotice::Kind::kWarning, need.service, need.spec->image,
           absl::StrCat("has no copy for a failover on ", need.host.name, ": ", status.message())});
      return;
    }
    // A host that has gone, or whose agent is too old, pulls the image when it needs it.
    if (absl::IsUnavailable(status) || absl::IsUnimplemented(status)) return;
    hosts_by_failure_[std::string(status.message())].insert(need.host.name);
  }

  void Update(const HostAndImage& key, TransferProgress progress) {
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
  std::map<std::string, Queue> queues_;  // by host
  std::vector<ImageNotice> warnings_;
  std::map<HostAndImage, TransferProgress> transfers_;  // used only by the callbacks of the agents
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
  absl::StatusOr<std::string> result =
      Refused(absl::UnavailableError("the cluster has no live host"));
  for (const api::HostAddress& host : hosts) {
    KEELSON_AWAIT_RESULT(uploaded, agents.UploadImage(host, id, on_progress));
    result = std::move(uploaded);
    if (!absl::IsUnavailable(result.status())) break;
  }
  context.Report(TransferEnded());
  co_return result;
}

Future<Done> PrefetchImages(const Context& context, const model::ClusterView& view, AppId app,
                            const model::ApplicationSpec& spec) {
  KEELSON_CHECK(context.agents.ok(), "images are delivered by agents");
  Needs first;
  std::map<std::string, size_t> pulls;  // by host
  for (const auto& [key, need] : PlannedNeeds(view, app, spec, context.now())) {
    if (!engine::IsImageId(key.second) && ++pulls[key.first] <= kMaxPullsPerHost) first[key] = need;
  }
  KEELSON_AWAIT(BeginPulls(**context.agents, first));
  co_return Done();
}

Future<Done> DeliverImages(const Context& context, const model::ClusterView& view, AppId app,
                           const model::ApplicationSpec& spec, Delivery delivery) {
  KEELSON_CHECK(context.agents.ok(), "images are delivered by agents");
  const Needs planned = PlannedNeeds(view, app, spec, context.now());
  Needs awaited;
  for (const auto& [key, need] : planned) {
    const Delivery part =
        engine::IsImageId(key.second) ? Delivery::kRemaining : Delivery::kFromRegistries;
    if (delivery == Delivery::kAll || delivery == part) awaited[key] = need;
  }
  Needs in_background;
  if (delivery != Delivery::kFromRegistries) {
    for (const auto& [key, need] : FailoverNeeds(view, app, spec, planned, context.now())) {
      (engine::IsImageId(key.second) ? awaited : in_background)[key] = need;
    }
  }
  ParallelPull pull(context);
  KEELSON_AWAIT_OK(pull.Run(awaited));
  KEELSON_AWAIT(BeginPulls(**context.agents, in_background));
  co_return Done();
}

}  // namespace keelson::control
