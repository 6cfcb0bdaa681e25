// A view of the cluster that a test fills from compose files and records.
#pragma once

#include <string>

#include "cluster/compose/pack.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/codec.h"
#include "gmock/gmock.h"
#include "tests/compose/memory_files.h"

namespace keelson::edge {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// An application whose only service, `web`, has these keys in YAML's flow style.
inline absl::StatusOr<model::ApplicationSpec> Packed(const std::string& keys,
                                                     const std::string& app = "shop") {
  const std::map<std::string, std::string> files = {
      {"compose.yaml", "services:\n  web: {image: i, " + keys + "}\n"}};
  compose::MemoryFiles disk = compose::ShopFiles(files);
  const auto package = compose::Pack(compose::LoadShop(files, {.project_name = app}), disk);
  if (!package.ok()) return package.status();
  return package->application;
}

inline model::Millis Utc(const std::string& text) {
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime("%Y-%m-%d %H:%M", text, &time, nullptr)) << text;
  return absl::ToUnixMillis(time);
}

inline absl::TimeZone Zone(const std::string& name) {
  absl::TimeZone zone;
  EXPECT_TRUE(absl::LoadTimeZone(name, &zone)) << "the package tzdata lacks " << name;
  return zone;
}

struct View : model::ClusterView {
  void Put(const std::string& key, const std::string& value) {
    EXPECT_EQ(Apply(key, &value, revision() + 1), absl::OkStatus());
  }
  void Delete(const std::string& key) { Apply(key, nullptr, revision() + 1).IgnoreError(); }
  template <typename Record>
  void Store(const model::RecordName& name, const Record& record) {
    Put(model::KeyFor<Record>(name), model::EncodeText(record));
  }

  // Stores the application as a release that is ready.
  void Deploy(const model::ApplicationSpec& application) {
    const model::AppId& app = application.name;
    const int64_t number = revision() + 1;
    Put(ReleaseKey(app, number),
        ToJson(model::Release{.number = number, .application = application}));
    Put(DesiredStateKey(app), ToJson(model::DesiredState{number}));
    Put(RolloutStatusKey(app),
        ToJson(model::RolloutStatus{model::RolloutStatus::Step::kReady, number, number}));
  }
};

}  // namespace keelson::edge
