#include "cluster/schedule/placement.h"

#include <cmath>
#include <optional>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/schedule/random_cluster.h"

namespace keelson {
namespace {

using keelson::testing::ClusterMaker;
using keelson::testing::RandomCluster;
using keelson::testing::SpecOf;
using keelson::testing::WithSeeds;
using model::AppId;
using schedule::Placement;
using schedule::ServiceOf;
using ::testing::HasSubstr;

TEST(PlacementTest, AHostIsChosenIfAndOnlyIfNothingSpeaksAgainstIt) {
  WithSeeds(20, "PlacementTest.*", [](uint64_t seed) {
    RandomCluster cluster(seed);
    for (int turn = 0; turn < 60; ++turn) {
      cluster.Happen();
      cluster.Make(schedule::Schedule(cluster.view(), turn), 100);
    }
    Placement placement(cluster.view());
    for (int i = 0; i < 20; ++i) {
      const auto spec = SpecOf(cluster.Spec());
      const schedule::Service service = ServiceOf("s0", spec);
      bool any = false;
      for (const auto& [host, objection] : placement.Explain(AppId("app0"), service)) {
        any = any || objection.empty();
        EXPECT_EQ(placement.Choose(AppId("app0"), service, {}, host).host == host,
                  objection.empty())
            << objection;
      }
      EXPECT_EQ(placement.Choose(AppId("app0"), service, {}, {}).host.has_value(), any);
    }
  });
}

// A host as it would be with one more container, in the plainest way to say it.
struct Outlook {
  std::string host = {};
  int64_t replicas = 0;
  double score = 0;
};

struct Sums {
  double cpus = 0, memory = 0, containers = 0;
  int64_t replicas = 0;
};

// Hosts have 2 processors and 4 GiB; every container reserves what it uses.
std::vector<Outlook> Judge(const model::ClusterView& view, const schedule::Service& service) {
  std::map<std::string, Sums> hosts;
  for (const auto& [name, host] : view.hosts()) hosts[name];
  double all_cpus = service.cpus / 2;
  double all_memory = std::ldexp(static_cast<double>(service.memory), -32);
  for (const auto& [name, container] : view.tasks()) {
    const auto load = schedule::LoadOf(*container.allocation->spec);
    Sums& sums = hosts[name.host];
    sums.cpus += load.cpus / 2;
    sums.memory += std::ldexp(static_cast<double>(load.memory), -32);
    ++sums.containers;
    if (container.allocation->service() == service.name) ++sums.replicas;
    all_cpus += load.cpus / 2;
    all_memory += std::ldexp(static_cast<double>(load.memory), -32);
  }
  std::vector<Outlook> outlooks;
  for (const auto& [name, sums] : hosts) {
    const double cpus = sums.cpus + service.cpus / 2;
    const double memory = sums.memory + std::ldexp(static_cast<double>(service.memory), -32);
    if (cpus > 1.0001 || memory > 1.0001) continue;
    const double busy = std::floor(16 * std::max(sums.cpus, sums.memory)) / 16;
    const double calm = 1 / (1 + sums.containers / 8) + 1 - busy;
    const double more = std::max(all_cpus, all_memory);
    const double stranded = std::abs(cpus * all_memory - memory * all_cpus) / more;
    const bool nearly_empty =
        std::max(cpus, memory) <= std::min(0.5, 2.0 / static_cast<double>(hosts.size()));
    const bool reserves = service.cpus > 0 || service.memory > 0;
    outlooks.push_back(
        {name, sums.replicas,
         nearly_empty || !reserves ? 2 + calm : 1 + 0.2 * std::max(cpus, memory) - stranded});
  }
  return outlooks;
}

TEST(PlacementTest, TheChosenHostIsTheBestOfAll) {
  WithSeeds(15, "PlacementTest.*", [](uint64_t seed) {
    RandomCluster cluster(seed);
    for (int host = 10; host < 10 + static_cast<int>(cluster.Below(150)); ++host) {
      cluster.Host(absl::StrCat("h", host));
    }
    for (int turn = 0; turn < 60; ++turn) {
      const std::string spec = absl::StrFormat(
          R"({"s%d":{"deploy":{"resources":{"reservations":{"cpus":%g,"memory":%d}}}}})",
          cluster.Below(5), 0.125 * static_cast<double>(cluster.Below(8)), cluster.Below(12) << 27);
      const JsonValue services = *ParseJson(spec);
      const auto service =
          ServiceOf(services.members[0].first, SpecOf(ToJson(services.members[0].second)));
      const std::string chosen =
          Placement(cluster.view()).Choose(AppId("app"), service, {}, {}).host.value_or("");
      std::optional<Outlook> best, taken;
      for (const Outlook& one : Judge(cluster.view(), service)) {
        if (one.host == chosen) taken = one;
        const bool better = !best || one.replicas < best->replicas ||
                            (one.replicas == best->replicas && one.score > best->score);
        if (better) best = one;
      }
      ASSERT_EQ(taken.has_value(), best.has_value()) << chosen;
      if (!best) continue;
      EXPECT_EQ(taken->replicas, best->replicas) << best->host;
      EXPECT_NEAR(taken->score, best->score, 1e-4) << best->host << ", not " << chosen;
      cluster.Allocate("app", service.name, chosen, service.spec);
    }
  });
}

TEST(PlacementTest, TheReasonSaysWhatMadeTheHostTheBest) {
  ClusterMaker cluster;
  for (const char* name : {"h1", "h2", "h3"}) cluster.Host(name);
  const auto web = SpecOf(R"({"image":"a"})");
  const auto big = SpecOf(R"({"deploy":{"resources":{"reservations":{"memory":2500000000}}}})");
  Placement placement(cluster.view());
  const auto choose = [&](const std::string& name, const auto& spec) {
    const auto choice = placement.Choose(AppId("shop"), ServiceOf(name, spec), {}, {});
    if (choice.host) placement.Add(*choice.host, AppId("shop"), ServiceOf(name, spec));
    return choice.reason;
  };
  EXPECT_EQ(choose("web", web), "the best of 3 that fit: the least busy");
  EXPECT_EQ(choose("web", web),
            "the best of 3 that fit: it has the fewest replicas of the service");
  EXPECT_EQ(choose("a", big), "the best of 3 that fit: its capacity is used best");
  EXPECT_EQ(choose("b", big), "the best of 2 that fit: its capacity is used best");
  EXPECT_EQ(choose("c", big), "the only one that fits");
  EXPECT_THAT(choose("d", big), HasSubstr("have too little free memory"));
  EXPECT_THAT(placement.Explain(AppId("shop"), ServiceOf("d", big)).begin()->second,
              HasSubstr("MiB are free"));
}

TEST(PlacementTest, AReasonNamesOnlySomeOfManyHosts) {
  ClusterMaker cluster;
  for (int host = 1; host <= 40; ++host) cluster.Host(absl::StrFormat("h%02d", host));
  const auto huge = SpecOf(R"({"deploy":{"resources":{"reservations":{"cpus":64}}}})");
  EXPECT_EQ(Placement(cluster.view()).Choose(AppId("shop"), ServiceOf("a", huge), {}, {}).reason,
            "h01, h02, h03, h04, h05, h06, h07, h08 and 32 more have too few free CPUs");
}

}  // namespace
}  // namespace keelson
