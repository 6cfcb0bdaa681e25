// A cluster on paper to which anything may happen, from one seed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "cluster/schedule/placement.h"
#include "cluster/schedule/rebalance.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson::testing {

class RandomCluster : public ClusterMaker {
 public:
  explicit RandomCluster(uint64_t seed) : random_(seed) {
    for (int host = 0; host < 3; ++host) Join();
  }

  size_t Below(size_t end) { return std::uniform_int_distribution<size_t>(0, end - 1)(random_); }
  template <typename List>
  auto& OneOf(List& list) {
    return *std::next(list.begin(), static_cast<ptrdiff_t>(Below(list.size())));
  }

  // One thing that people, hosts or containers do.
  void Happen() {
    const std::string host = OneOf(view().hosts()).first;
    const std::string app = absl::StrCat("app", Below(6));
    const model::AppId id(app);
    const bool there = view().apps().contains(id) && view().apps().at(id).desired;
    switch (Below(12)) {
      case 0:
        return Join();
      case 1:
        return Lose(host);
      case 2:
        return Return(host);
      case 3:
        return Settings(host, {.labels = {{"disk", Below(2) == 0 ? "ssd" : "hdd"}},
                               .availability = AnyAvailability()});
      case 4:
        return there ? Down(app) : Up(app, Services());
      case 5:
      case 6:
        return Up(app, Services());
      case 7:
        if (there)
          Want(app, {.release = view().apps().at(id).desired->release, .attempt = ++tries_});
        return;
      case 8:
        return HoldPort(host, 8000 + static_cast<int64_t>(Below(3)), "nginx");
      case 9:
        return Measure();
      default:
        return Obey();
    }
  }

  // The members of "services": up to three, with any of what placement looks at.
  std::string Services() {
    std::string services;
    for (size_t i = 0, count = 1 + Below(3); i < count; ++i) {
      absl::StrAppend(&services, i > 0 ? "," : "{", "\"s", i, "\":", Spec());
    }
    return services + "}";
  }

  std::string Spec() {
    std::string spec = absl::StrFormat(R"({"image":"a%d")", Below(3));
    if (Below(4) == 0) absl::StrAppend(&spec, R"(,"x-priority":)", Below(11) * 10);
    if (Below(6) == 0) {
      constexpr const char* kMounts[] = {R"("volume","source":"v)", R"("bind","source":"/srv/)",
                                         R"("volume","x":")"};
      absl::StrAppend(&spec, R"(,"volumes":[{"target":"/d","type":)", kMounts[Below(3)], Below(4),
                      "\"}]");
    }
    if (Below(4) == 0) {
      absl::StrAppend(&spec, R"(,"ports":[{"mode":")", Below(3) == 0 ? "ingress" : "host",
                      R"(","target":80,"published":)", 8000 + Below(3), "}]");
    }
    absl::StrAppend(&spec, R"(,"deploy":{"replicas":)", Below(5));
    if (Below(8) == 0) absl::StrAppend(&spec, R"(,"mode":"global")");
    if (Below(2) == 0) {
      absl::StrAppendFormat(&spec, R"(,"resources":{"reservations":{"cpus":%g,"memory":%d}})",
                            0.1 * static_cast<double>(Below(12)), Below(16) << 27);
    }
    constexpr const char* kPlacements[] = {R"("constraints":["node.labels.disk == ssd"])",
                                           R"("constraints":["node.hostname != h1"])",
                                           R"("max_replicas_per_node":1)"};
    if (Below(3) == 0) {
      absl::StrAppend(&spec, R"(,"placement":{)", kPlacements[Below(3)], "}");
    }
    return spec + "}}";
  }

  // Does a move, which has to be possible: the host has room and may have it.
  void Carry(const schedule::Move& move) {
    for (const auto& [name, container] : view().tasks()) {
      if (name.host != move.from || !container.allocation) continue;
      const model::Allocation allocation = *container.allocation;
      if (allocation.slot != move.slot) continue;
      const auto service = schedule::ServiceOf(allocation.service(), allocation.spec);
      EXPECT_EQ(schedule::Placement(view()).Explain(allocation.app(), service).at(move.to), "")
          << move.slot.ToString() << ": " << move.reason;
      const model::TaskId from = name;
      const model::TaskId to{move.to, model::AllocationId(from.allocation.str() + "x")};
      Put(model::AllocationKey(to), model::ToJson(allocation));
      Say(to, *container.status);
      Delete(model::AllocationKey(from));
      Delete(model::TaskStatusKey(from));
      return;
    }
    ADD_FAILURE() << move.from << " has no " << move.slot.ToString();
  }

 private:
  model::Availability AnyAvailability() {
    const bool cordoned = Below(6) == 0;
    if (Below(8) == 0) return model::Availability::kDrained;
    return cordoned ? model::Availability::kCordoned : model::Availability::kActive;
  }

  void Join() {
    if (joined_ < 12) Host(absl::StrCat("h", ++joined_));
  }

  void Measure() {
    std::vector<model::TaskId> names;
    for (const auto& [name, container] : view().tasks()) {
      if (container.allocation) names.push_back(name);
    }
    if (names.empty()) return;
    Say(OneOf(names), {.phase = model::Phase::kRunning,
                       .health = model::Health::kReady,
                       .memory = static_cast<int64_t>(Below(20) << 26),
                       .cpus = 0.1 * static_cast<double>(Below(10))});
  }

  std::mt19937_64 random_;
  int joined_ = 0;
  int64_t tries_ = 0;
};

// Calls `check` with many seeds, or with the one that KEELSON_SEED names.
template <typename Check>
void WithSeeds(uint64_t count, const std::string& test, Check check) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const char* const fixed = std::getenv("KEELSON_SEED");
  const uint64_t first = fixed != nullptr ? std::strtoull(fixed, nullptr, 10) : 1;
  for (uint64_t seed = first; seed < first + (fixed != nullptr ? 1 : count); ++seed) {
    SCOPED_TRACE(absl::StrCat("replay: KEELSON_SEED=", seed, " build/release/bin/schedule_test ",
                              "--gtest_filter='", test, "'"));
    check(seed);
    if (::testing::Test::HasFailure()) return;
  }
}

}  // namespace keelson::testing
