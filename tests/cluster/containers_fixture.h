// An agent's containers on a FakeHost.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/agent/files/images.h"
#include "cluster/agent/monitors/stray_processes.h"
#include "cluster/agent/tasks/containers.h"
#include "gtest/gtest.h"
#include "tests/cluster/engine_sensors.h"
#include "tests/cluster/fake_host.h"
#include "tests/cluster/fake_volumes.h"
#include "tests/model/specs.h"

namespace keelson::testing {

class ContainersFixture : public ::testing::Test {
 protected:
  using Id = model::AllocationId;
  using Source = agent::Containers::Source;
  static constexpr char kWeb[] = "shop-web-1";

  ContainersFixture() {
    engine_.images().Add("nginx");
    containers_->Resync();
    Run();
  }

  static model::Allocation Web(const std::string& id, const std::string& spec) {
    return {.id = Id(id),
            .slot = {{model::AppId("shop"), "web"}, 1},
            .document_hash = "hash",
            .spec = Parsed<model::ServiceSpec>(spec)};
  }

  static agent::Allocations ById(const std::vector<model::Allocation>& allocations) {
    agent::Allocations by_id;
    for (const model::Allocation& allocation : allocations) by_id[allocation.id] = allocation;
    return by_id;
  }

  // The containers of an agent that has just started. Its statuses go to `statuses`.
  std::unique_ptr<agent::Containers> StartAgent(
      std::map<std::string, model::TaskStatus>& statuses) {
    const auto report = [this, &statuses](const Id& id, const auto& status) {
      statuses.erase(id.str());
      if (status) phases_.insert((statuses[id.str()] = *status).phase);
    };
    const agent::StartSteps::Services start{
        .save_desired_state = [this] { return plan_.Flush(); },
        .fetch_image = [this](const auto& spec) { return images_.Fetch({model::ImageOf(spec)}); },
        .acquire_lock = [this](const auto&) { return host_.Ready(fencing_token_); },
        .guard =
            [this](const Id&, const std::string& container) {
              guarded_ = container;
              return absl::OkStatus();
            },
        .records = &records_};
    auto containers = std::make_unique<agent::Containers>(
        agent::Containers::Parts{host_.loop, engine_, host_.workers, files_, volumes_.volumes,
                                 logs_},
        agent::Containers::Events{.report = report,
                                  .drain = [this](const std::string&) { return Drain(); },
                                  .start = start,
                                  .now = [] { return int64_t{1}; },
                                  .end_stray_processes = [this] { return EndStrays(); }});
    containers->SetSubnet({"10.210.0.0/16", 1});
    return containers;
  }

  void Want(const std::vector<model::Allocation>& allocations) {
    plan_.MarkChanged();
    containers_->SetDesired(ById(allocations), Source::kStore);
    Run();
  }
  void Run(absl::Duration time = absl::Milliseconds(10)) { volumes_.Advance(time); }
  void SendEvent(const std::string& name, std::optional<int64_t> exit_code = {}) {
    containers_->OnEngineEvent(engine_.Find(name)->id, exit_code);
    Run();
  }

  client::Future<std::vector<Id>> EndStrays() {
    return agent::EndStrayProcesses({host_.loop, engine_, host_.workers, sensors_});
  }

  client::Future<client::Done> Drain() {
    draining_ = true;
    KEELSON_AWAIT(host_.loop.Sleep(absl::Seconds(2)));
    draining_ = false;
    co_return client::Done();
  }

  model::RecordTables records_;
  FakeHost host_;
  FakeEngine& engine_ = host_.engine;
  EngineSensors sensors_{engine_};
  agent::SavedFile plan_{
      host_.loop,
      host_.workers,
      host_.disk,
      {.path = "/data/plan.json", .encode = [] { return "{}"; }, .failed = [](const auto&) {}}};
  agent::Files files_{host_.client, host_.workers, host_.disk, {"/data", "/run/secrets"}};
  FakeVolumes volumes_{host_, engine_, files_};
  agent::Images images_{
      {host_.loop, engine_, host_.workers, host_.disk},
      {.path = "/data/images.json",
       .logins = "/nonexistent",
       .find_copies = [this](const auto&) { return host_.Ready(std::vector<agent::ImageCopy>()); },
       .now = [] { return int64_t{1}; }}};
  agent::LogKeeper logs_{{host_.loop, engine_, host_.workers, host_.disk},
                         {.directory = "/data/logs", .now = [] { return int64_t{1}; }}};
  std::map<std::string, model::TaskStatus> states_;
  std::set<model::Phase> phases_;  // all that were reported
  bool draining_ = false;
  int64_t fencing_token_ = 42;
  std::string guarded_;
  const std::unique_ptr<agent::Containers> containers_ = StartAgent(states_);
};

}  // namespace keelson::testing
