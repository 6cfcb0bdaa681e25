// An agent's volumes on a FakeHost, with a scheduler that records each report a moment later.
#pragma once

#include <string>

#include "cluster/agent/volumes/volumes.h"
#include "cluster/schedule/volumes.h"
#include "gtest/gtest.h"
#include "tests/cluster/fake_host.h"

namespace keelson::testing {

struct FakeVolumes {
  FakeVolumes(FakeHost& fake, engine::Link& link, agent::Files& files)
      : host(fake), volumes({link, fake.workers, fake.disk, files, ledger}) {}

  void Put(const std::string& key, const std::string& value, bool restored = false) {
    EXPECT_EQ(view.Apply(key, &value, view.revision() + 1), absl::OkStatus());
    ledger.OnViewChanged(restored);
  }

  void Advance(absl::Duration time) {
    host.Advance(time);
    if (!store_is_up) return;
    Put(model::InfoKey("h1"), model::ToJson(report.info()));
    schedule::VolumeIndex index(view);
    for (const std::string& name : index.TakeChanged()) {
      auto action = schedule::ReconcileVolumeRecord(name, view, index);
      if (action) ApplyAction(*std::move(action), view.revision() + 1, &view);
    }
    ledger.OnViewChanged(false);
    host.Advance(absl::ZeroDuration());
  }

  FakeHost& host;
  bool store_is_up = true;
  model::ClusterView view;
  const agent::LocalState local;
  agent::Publisher publisher{host.client};
  agent::HostReport report{publisher, local, {.host = "h1"}};
  agent::VolumeLedger ledger{
      {host.loop, host.workers, host.disk, view, report},
      {"h1", "/data/volumes.json", [this] { return absl::ToInt64Milliseconds(host.loop.Now()); }}};
  agent::Volumes volumes;
};

}  // namespace keelson::testing
