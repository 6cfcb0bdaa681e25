// WrittenData also ends a test if a write is lost, or if a container finds the wrong data.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "tests/hosts/seed_clients.h"
#include "tests/trash/data_cluster.h"

namespace keelson::sim {

class TrashTest : public ::testing::Test {
 protected:
  using Cause = model::DeletedVolume::Cause;

  static constexpr char kRows[] = "shop_rows";
  static constexpr int64_t kMiB = 1 << 20;

  ~TrashTest() override {
    sim_.loop->End();
    for (const auto& host : sim_.hosts) host->KillAgent();
    Pass(1);
  }

  void Pass(int seconds) {
    sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(seconds));
  }
  template <typename T>
  std::string Try(client::Future<T> future) {
    return sim_.Await(std::move(future)).status().ToString();
  }
  template <typename T>
  void Do(client::Future<T> future) {
    EXPECT_EQ(Try(std::move(future)), "OK");
    Pass(3);
  }
  // Returns the last write.
  int64_t RunAndRemove(int64_t copies = 1) {
    Do(sim_.Up(copies));
    first_host_ = &Holder();
    Do(sim_.Down(control::Disposal::kTrash));
    return Newest();
  }
  auto Undelete(const std::string& word) { return control::UndeleteVolume(sim_.admin(), word, {}); }
  bool StartsWith(int64_t write, int64_t copies = 1) {
    const int64_t before = Newest();
    Do(sim_.Up(copies));
    return write > 0 && Newest() > before && sim_.data().Contains(kRows, write);
  }
  // The host loses its power before its next change of a path with this part.
  void CutPowerAt(SimHost& host, const std::string& part) {
    host.before_change.emplace_back([&host, part, armed = true](const std::string& path) mutable {
      if (absl::StrContains(path, part) && std::exchange(armed, false)) host.LosePower();
    });
  }

  std::vector<control::TrashedCopy> Entries() {
    return sim_.Await(control::FindInTrash(sim_.admin(), kRows, {}))
        .value_or(std::vector<control::TrashedCopy>());
  }
  std::vector<Cause> Causes() {
    std::vector<Cause> causes;
    for (const control::TrashedCopy& entry : Entries()) causes.push_back(entry.cause);
    return causes;
  }
  // Returns an admin's context that adds the detail of each notice to `notices_`.
  control::Context Noting() {
    control::Context context = sim_.admin();
    context.on_progress = [this](const control::Progress& progress) {
      if (const auto* const notice = std::get_if<control::DataNotice>(&progress))
        notices_.push_back(notice->detail);
    };
    return context;
  }
  int64_t Newest() { return sim_.data().NewestOf(kRows); }
  SimHost& Holder() { return sim_.Host(sim_.rules.truth().resources().volumes().at(kRows).host); }
  std::string OtherHost() { return Holder().name() == "h1" ? "h2" : "h1"; }

  DataCluster sim_{SeedClients(), {.retention = absl::Seconds(150), .grace = absl::Seconds(40)}};
  SimHost* first_host_ = nullptr;
  std::vector<std::string> notices_;
};

}  // namespace keelson::sim
