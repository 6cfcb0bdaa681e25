// Runs the product's agents on the model of DRBD. SimMirrors ends the test if an acknowledged write
// is lost.
#pragma once

#include <gtest/gtest.h>

#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/mirror/controllers/status.h"
#include "cluster/mirror/saved_mirrors.h"
#include "tests/hosts/seed_clients.h"
#include "tests/mirror/mirrored_cluster.h"

namespace keelson::sim {

class CopiesTest : public ::testing::Test {
 protected:
  // No scenario disturbs the store, whose replication would take most of the time.
  CopiesTest() : sim_(SeedClients(), 3, /*members=*/1) {}
  // Open calls release their callbacks once they notice that their process has ended.
  ~CopiesTest() override {
    sim_.loop->End();
    for (const auto& host : sim_.hosts) {
      if (host->has_agent()) host->KillAgent();
    }
    Pass(1);
  }

  void Pass(int seconds) { world().RunUntil(world().now() + std::chrono::seconds(seconds)); }
  bool Eventually(const std::function<bool()>& holds) {
    for (int second = 0; second < 400 && !holds(); ++second) Pass(1);
    return holds();
  }
  template <typename T>
  absl::StatusOr<T> Await(client::Future<T> future) {
    const auto result = std::make_shared<std::optional<absl::StatusOr<T>>>();
    std::move(future).Then([result](absl::StatusOr<T> got) { result->emplace(std::move(got)); });
    if (!Eventually([&] { return result->has_value(); })) return absl::InternalError("no result");
    return **result;
  }

  absl::Status Up(control::DeployRequest request = MirroredCluster::Request("shop")) {
    Pass(5);
    const auto rollout = Await(control::Deploy(sim_.context, std::move(request)));
    if (!rollout.ok()) return rollout.status();
    absl::Status status = Await(control::WaitForRollout(sim_.context, *rollout)).status();
    status.Update(Await(control::WaitForCopies(sim_.context, rollout->app, Ignore)).status());
    return status;
  }
  static void Ignore(const std::string& /*text*/) {}

  bool Writes() {
    const size_t before = sim_.mirrors.AcknowledgedOn("shop_rows");
    Pass(3);
    return sim_.mirrors.AcknowledgedOn("shop_rows") > before;
  }
  bool Heals() {
    return Eventually([this] { return sim_.mirrors.Trouble().empty() && Writes(); });
  }
  std::string Warnings() {
    std::string text;
    for (const mirror::Warning& warning : mirror::WarningsIn(view())) text += warning.text + "\n";
    return text;
  }
  // Leaves the primary without power, after it has written alone. Returns the record before that.
  model::Mirror LosePrimaryWithStaleCopy() {
    model::Mirror before = record();
    sim_.Host(*before.copy).LosePower();
    Pass(15);
    sim_.Host(before.primary).LosePower();
    sim_.Host(*before.copy).Boot();
    Pass(90);
    return before;
  }

  World& world() { return sim_.cluster.world(); }
  const model::ClusterView& view() { return sim_.rules.truth(); }
  std::string name() { return view().resources().volumes().at("shop_rows").mirror.value(); }
  model::Mirror record() { return *FindMirror(view(), name()); }
  testing::ModelDevice& DeviceOn(const std::string& host) {
    return sim_.mirrors.KernelOf(sim_.Host(host)).devices()[mirror::kResourcePrefix + name()];
  }

  MirroredCluster sim_;
};

}  // namespace keelson::sim
