// Runs use cases against a simulated store with simulated hosts, in simulated time.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/control/waits/rollout_wait.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/control/fakes.h"
#include "tests/hosts/member_link.h"
#include "tests/hosts/sim_host.h"

namespace keelson::control {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;
using RolloutOutcome = RolloutResult::Outcome;

// The hosts h1 and h2 have the images good:1, good:2 and broken:1.
class ControlTest : public ::testing::Test {
 protected:
  ControlTest();
  ~ControlTest() override;

  template <typename T>
  absl::StatusOr<T> Await(Future<T> future) {
    RunUntil([&future] { return future.IsReady(); });
    return future.Get(absl::ZeroDuration());
  }
  // Ends the process if the future fails.
  template <typename T>
  T Value(Future<T> future) {
    absl::StatusOr<T> result = Await(std::move(future));
    EXPECT_EQ(result.status(), absl::OkStatus());
    KEELSON_CHECK(result.ok(), "the test cannot continue without this result");
    return *std::move(result);
  }
  // Fails the test if `condition` does not hold within five simulated minutes.
  void RunUntil(const std::function<bool()>& condition);

  // Returns a package of the application "shop". `rest` is further members of its JSON.
  static compose::Package Shop(const std::string& services, const std::string& rest = "");
  // Returns "shop" with one service, "web".
  static compose::Package Web(const std::string& image, int replicas = 1);

  // Waits for the rollout, and then for the shutdown of the containers that it replaced or stopped.
  RolloutOutcome Finish(const Rollout& rollout);
  RolloutOutcome Finish(Future<Rollout> change) { return Finish(Value(std::move(change))); }
  // Deploys `package`, and expects it to become ready.
  void Up(compose::Package package);
  // Leaves the records of a store whose backup is older than the restarts of "shop", after the
  // adoption of its containers.
  void LoseRestarts();
  void AddHost();
  // Waits until the host's agent has no open request to its engine. An agent that is killed during
  // a request never frees that request's coroutines, which LeakSanitizer would report.
  sim::SimHost& WhenIdle(sim::SimHost& host);

  // Returns the running containers of all engines as "SERVICE IMAGE", sorted.
  std::vector<std::string> Running() const;
  // Returns the host of a task of "shop".
  std::string HostOf(const std::string& service) const;
  // Returns the value of `key`, or "none".
  std::string Stored(const std::string& key);

  template <typename Event>
  std::vector<Event> Reported() const {
    std::vector<Event> events;
    for (const Progress& progress : progress_) {
      if (const auto* const event = std::get_if<Event>(&progress)) events.push_back(*event);
    }
    return events;
  }

  const AppId shop_{"shop"};
  sim::SimCluster cluster_;
  sim::Rules rules_;
  std::vector<std::unique_ptr<sim::SimHost>> hosts_;
  const std::shared_ptr<sim::AgentLoop> loop_;
  const std::shared_ptr<sim::Way> way_ = std::make_shared<sim::Way>();
  const client::Client client_;
  FakeAgents agents_;
  FakeWorkstation workstation_;
  FakeAuthority authority_;
  std::vector<Progress> progress_;
  Context context_;
};

}  // namespace keelson::control
