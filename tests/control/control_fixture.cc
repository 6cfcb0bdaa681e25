#include "tests/control/control_fixture.h"

#include <algorithm>

#include "base/json_value.h"
#include "client/keelson/internal/core.h"
#include "cluster/control/range_cache.h"
#include "cluster/model/keys.h"
#include "tests/hosts/seed_clients.h"

namespace keelson::control {

ControlTest::ControlTest()
    : cluster_(sim::SeedClients(), 3, sim::SimCluster::Stores::kCalm),
      rules_(cluster_),
      loop_(std::make_shared<sim::AgentLoop>(cluster_.world(), 0)),
      client_(std::make_shared<client::internal::Core>(
          client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
          std::make_shared<sim::MemberLink>(cluster_, loop_, way_))),
      agents_(client::EventLoop(client_)),
      workstation_(client::EventLoop(client_)),
      authority_(client::EventLoop(client_)),
      context_{.client = client_,
               .now = [] { return 1'800'000'000'000; },
               .random = [] { return 0xabcU; },
               .agents = &agents_,
               .authority = &authority_,
               .workstation = &workstation_,
               .user = "eve",
               .on_progress = [this](const Progress& event) { progress_.push_back(event); },
               .cache = std::make_shared<RangeCache>()} {
  cluster_.truth().LetValuesRepeat();
  cluster_.on_applied_too = [this](sim::SimMember&, std::span<const storage::Change> changes) {
    rules_.OnApplied(changes);
  };
  agents_.registry = {
      {"good:1", "good@sha256:1"}, {"good:2", "good@sha256:2"}, {"broken:1", "broken@sha256:3"}};
  AddHost();
  AddHost();
}

// A killed process never resumes its coroutines, so operations in progress get time to finish. Open
// calls release their callbacks once they notice that their process has ended.
ControlTest::~ControlTest() {
  const auto run_for = [this](std::chrono::seconds time) {
    cluster_.world().RunUntil(cluster_.world().now() + time, [] { return false; });
  };
  run_for(std::chrono::seconds(5));
  loop_->End();
  for (const auto& host : hosts_) WhenIdle(*host).KillAgent();
  run_for(std::chrono::seconds(1));
}

void ControlTest::AddHost() {
  const int number = static_cast<int>(hosts_.size()) + 1;
  hosts_.push_back(std::make_unique<sim::SimHost>(cluster_, rules_, number));
  hosts_.back()->StartAgent();
  RunUntil([this] {
    const std::string& name = hosts_.back()->name();
    const model::ClusterView& view = rules_.truth();
    return view.IsLive(name) && view.hosts().at(name).info && view.hosts().at(name).info->engine;
  });
}

sim::SimHost& ControlTest::WhenIdle(sim::SimHost& host) {
  RunUntil([this, &host] {
    return cluster_.world().now() > host.engine_busy_until() + std::chrono::milliseconds(100);
  });
  return host;
}

void ControlTest::RunUntil(const std::function<bool()>& condition) {
  cluster_.world().RunUntil(cluster_.world().now() + std::chrono::minutes(5), condition);
  EXPECT_TRUE(condition());
}

compose::Package ControlTest::Shop(const std::string& services, const std::string& rest) {
  const auto json =
      ParseJson(absl::StrCat(R"({"name":"shop","services":{)", services, "}", rest, "}"));
  return {.application = model::ReadApplicationSpec(json.value()).value()};
}

compose::Package ControlTest::Web(const std::string& image, int replicas) {
  return Shop(absl::StrCat(R"("web":{"deploy":{"replicas":)", replicas, R"(},"image":")", image,
                           R"(","restart":"always"})"));
}

RolloutOutcome ControlTest::Finish(const Rollout& rollout) {
  const RolloutOutcome outcome = Value(WaitForRollout(context_, rollout)).outcome;
  RunUntil([this] {
    const model::ClusterView::Tasks& tasks = rules_.truth().tasks();
    return std::none_of(tasks.begin(), tasks.end(), [](const auto& entry) {
      const model::Task& task = entry.second;
      return !task.allocation || (task.allocation->stopped && task.status && task.status->running);
    });
  });
  return outcome;
}

void ControlTest::Up(compose::Package package) {
  EXPECT_EQ(Finish(Deploy(context_, {.package = std::move(package)})), RolloutOutcome::kSucceeded);
}

void ControlTest::LoseRestarts() {
  model::DesiredState desired = Value(ReadApplication(context_, shop_)).desired.value();
  desired.renewed.clear();
  client::Txn txn;
  txn.Then(client::Op::Put(model::DesiredStateKey(shop_), model::ToJson(desired)));
  for (const auto* const entry : rules_.truth().TasksOf(shop_)) {
    model::Allocation allocation = entry->second.allocation.value();
    allocation.adopted =
        model::Adoption{model::Adoption::Kind::kAtDesiredState, desired.release, desired.attempt};
    txn.Then(client::Op::Put(model::AllocationKey(entry->first), model::ToJson(allocation)));
  }
  Value(client_.kv().CommitAsync(txn));
}

std::vector<std::string> ControlTest::Running() const {
  std::vector<std::string> running;
  for (const auto& host : hosts_) {
    for (const auto& [id, container] : host->engine().containers()) {
      if (container.status != "running") continue;
      const auto slot = model::SlotId::Parse(container.body.Find("Labels")->TextOf("keelson.seat"));
      running.push_back(
          absl::StrCat(slot.value().service.name, " ", container.body.TextOf("Image")));
    }
  }
  std::sort(running.begin(), running.end());
  return running;
}

std::string ControlTest::HostOf(const std::string& service) const {
  for (const auto* const entry : rules_.truth().TasksOf(shop_)) {
    const auto& allocation = entry->second.allocation;
    if (allocation && allocation->service() == service) return allocation->host;
  }
  return "none";
}

std::string ControlTest::Stored(const std::string& key) {
  const client::GetResult read = Value(client_.kv().GetAsync(client::KeyRange::Key(key)));
  return read.kvs.empty() ? "none" : read.kvs[0].value;
}

}  // namespace keelson::control
