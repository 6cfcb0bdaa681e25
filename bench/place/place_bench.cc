// What it costs to decide where containers go, with 5,000 hosts and 50,000 containers there. One
// core, nothing is written: what the store and the agents do with a decision is not in it.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <string>
#include <vector>

#include "bench/place/large_cluster.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/planner.h"

namespace keelson::bench {
namespace {

constexpr int kHosts = 5'000;
constexpr int kContainers = 50'000;

LargeCluster& Cluster() {
  static auto* const cluster = new LargeCluster(kHosts, kContainers);
  return *cluster;
}

// Containers of new applications, `replicas` of each service: a fourth has to be in one zone, and
// a fourth out of one.
void BM_Place(benchmark::State& state) {
  constexpr int kApps = 500;
  std::vector<std::pair<model::AppId, schedule::Service>> services;
  for (int app = 0; app < kApps; ++app) {
    const model::ApplicationSpec application = LargeCluster::ApplicationOf(app);
    for (const auto& [name, spec] : application.services) {
      services.emplace_back("new" + std::to_string(app), schedule::ServiceOf(name, spec));
    }
  }
  const auto replicas = state.range(0);
  int64_t placed = 0;
  size_t next = 0;
  schedule::Placement placement(Cluster().view);
  for (auto _ : state) {
    const auto& [app, service] = services[next++ % services.size()];
    for (int64_t i = 0; i < replicas; ++i) {
      const auto choice = placement.Choose(app, service, {}, {});
      if (!choice.host) return state.SkipWithError("no room is left");
      placement.Add(*choice.host, app, service);
      ++placed;
    }
  }
  state.SetItemsProcessed(placed);
}
BENCHMARK(BM_Place)->Arg(1)->Arg(5)->Unit(benchmark::kMicrosecond);

// A container that waits because all hosts are full: it asks again after each change.
void BM_FitNowhere(benchmark::State& state) {
  model::ServiceSpec spec;
  spec.deploy.resources.reservations.cpus = 17;
  const schedule::Service service = schedule::ServiceOf("huge", spec);
  schedule::Placement placement(Cluster().view);
  for (auto _ : state) {
    if (placement.Choose(model::AppId("huge"), service, {}, {}).host) {
      return state.SkipWithError("it fits");
    }
  }
}
BENCHMARK(BM_FitNowhere)->Unit(benchmark::kMicrosecond);

// One application gets a container more, or loses it again; what was decided is done at once.
void BM_DecideAfterOneChange(benchmark::State& state) {
  LargeCluster cluster = Cluster();
  schedule::Planner planner(cluster.view);
  planner.Decide(1);
  const model::AppId app = LargeCluster::AppName(7);
  int64_t replicas = 5;
  for (auto _ : state) {
    replicas = 11 - replicas;
    const model::DesiredState wanted{.release = 1, .scale = {{"service-0", replicas}}};
    cluster.Put(model::DesiredStateKey(app), model::ToJson(wanted));
    const auto decision = planner.Decide(1);
    if (decision.actions.empty()) return state.SkipWithError("nothing was decided");
    for (const schedule::Action& action : decision.actions) {
      for (const schedule::Write& write : WritesOf(action)) {
        cluster.view.Apply(write.key, write.value ? &*write.value : nullptr, ++cluster.revision)
            .IgnoreError();
      }
    }
  }
}
BENCHMARK(BM_DecideAfterOneChange)->Unit(benchmark::kMicrosecond);

// As after an election: nothing is known but the view.
void BM_DecideAnew(benchmark::State& state) {
  for (auto _ : state) {
    if (!schedule::Schedule(Cluster().view, 1).actions.empty())
      return state.SkipWithError("not at rest");
  }
}
BENCHMARK(BM_DecideAnew)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace keelson::bench

BENCHMARK_MAIN();
