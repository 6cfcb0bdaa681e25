// A view with three hosts and the application "shop", which is made from a compose file.
#pragma once

#include <optional>
#include <string>

#include "cluster/backup/restore_plan.h"
#include "cluster/compose/pack.h"
#include "cluster/model/codec.h"
#include "cluster/status/problem.h"
#include "gmock/gmock.h"
#include "tests/compose/memory_files.h"

namespace keelson::backup {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

inline constexpr model::Millis kHour = 3'600'000;
inline constexpr model::Millis kDay = 24 * kHour;
inline constexpr char kDatabase[] =
    "services: {db: {image: db, volumes: ['rows:/rows', 'logs:/logs']}}\n"
    "volumes: {rows: {}, logs: {}}\n";

class ShopTest : public ::testing::Test {
 protected:
  ShopTest() {
    for (const char* host : {"h1", "h2", "h3"}) {
      model::HostInfo info;
      info.subnet = 1;
      info.engine.emplace();
      info.features[model::kBackupsFeature] = {};
      Put(model::InfoKey(host), ToJson(info));
      Put(model::LiveKey(host), "boot");
    }
  }

  static absl::StatusOr<compose::Package> Packed(const std::string& text) {
    compose::MemoryFiles disk = compose::ShopFiles({{"compose.yaml", text}});
    return compose::Pack(compose::LoadShop({{"compose.yaml", text}}), disk);
  }
  static std::string Mistake(const std::string& text) {
    return std::string(Packed(text).status().message());
  }
  static std::string With(const std::string& rule) { return kDatabase + ("x-backup: " + rule); }

  static model::Volume RecordOf(const std::string& app) {
    return {.host = "h1", .owner = {{model::AppId(app), "db"}, 1}, .generation = 1};
  }
  static model::VolumeBackup Saved(const std::string& volume, model::Millis time,
                                   const std::string& app = "shop") {
    return {.time = time,
            .volume = app + "_" + volume,
            .record = RecordOf(app),
            .mount = "/" + volume,
            .parts = 1,
            .entry = "data",
            .snapshot = volume + std::to_string(time / kDay)};
  }

  void Put(const std::string& key, const std::string& value) {
    EXPECT_EQ(view_.Apply(key, &value, view_.revision() + 1), absl::OkStatus());
  }
  void Erase(const std::string& key) {
    EXPECT_TRUE(view_.Apply(key, nullptr, view_.revision() + 1).ok());
  }
  template <typename T>
  void Store(const model::RecordName& name, const T& record) {
    Put(model::KeyFor<T>(name), model::EncodeText(record));
  }

  // The named volumes are on h1.
  void Deploy(const std::string& text) {
    application_ = Packed(text).value().application;
    Put(model::ReleaseKey(shop_, 1),
        ToJson(model::Release{.number = 1, .application = *application_}));
    Put(model::DesiredStateKey(shop_), ToJson(model::DesiredState{.release = 1}));
    Put(model::RolloutStatusKey(shop_),
        ToJson(model::RolloutStatus{
            .step = model::RolloutStatus::Step::kReady, .release = 1, .good = 1}));
    for (const auto& [name, volume] : application_->volumes)
      Put(model::VolumeKey(name), ToJson(RecordOf("shop")));
  }
  model::BackupCoverage Coverage() const { return CoverageOf(view_, shop_); }
  // Each is "ID: CAUSE".
  std::vector<std::string> BackupProblems(model::Millis now) const {
    std::vector<std::string> texts;
    for (const status::Problem& one : status::ProblemsOf(view_, now)) {
      if (one.IsOfBackup()) texts.push_back(one.id() + ": " + one.cause);
    }
    return texts;
  }

  const model::AppId shop_{"shop"};
  model::ClusterView view_;
  std::optional<model::ApplicationSpec> application_;
};

}  // namespace keelson::backup
