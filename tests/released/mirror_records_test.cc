// Today's scheduler and agents on a mirror of d3e5289: README.md.
#include "cluster/mirror/controllers/controller.h"
#include "cluster/mirror/saved_mirrors.h"
#include "cluster/mirror/steps.h"
#include "cluster/schedule/planner.h"
#include "tests/cluster/fake_disk.h"
#include "tests/released/kept_records.h"

namespace keelson::released {
namespace {

constexpr const char* kMirrorStates[] = {"current", "stale", "forced"};
constexpr model::Millis kAfterTheSimulation = 1'800'000'600'000;

struct KeptMirror : KeptRecords {
  explicit KeptMirror(const std::string& state)
      : KeptRecords("mirrors/" + state + "/records.json"), folder("mirrors/" + state + "/") {}

  std::string FileOf(const std::string& host) const { return KeptText(folder + host + ".json"); }

  mirror::SavedMirrors SavedBy(const std::string& host) const {
    testing::FakeDisk disk;
    EXPECT_EQ(disk.Write("/mirrors.json", FileOf(host), {}), absl::OkStatus());
    return mirror::LoadMirrors(disk, "").value();
  }

  mirror::Situation situation() const {
    return {.view = view, .store = record.store.value(), .now = kAfterTheSimulation};
  }

  // The device is as a healthy one of the host's role. A kept image has no connection, and is
  // mounted for reading.
  mirror::Facts FactsOf(const std::string& host) const {
    const bool primary = host == record.primary;
    return {.host = host,
            .saved = SavedBy(host).mirrors.at(name),
            .device = {.image_bytes = record.bytes,
                       .up = true,
                       .primary = primary,
                       .mounted = primary,
                       .disk = mirror::DiskState::kUpToDate,
                       .peer_disk = mirror::DiskState::kUpToDate,
                       .connection = record.kept.contains(host) ? mirror::Connection::kStandAlone
                                                                : mirror::Connection::kConnected},
            .is_valid = true,
            .copy_is_current = IsCopyCurrent(view, name, record),
            .peer = FindMirrorReport(view, name, primary ? record.copy : record.primary),
            .is_kept_mounted = record.kept.contains(host),
            .now = kAfterTheSimulation};
  }

  const std::string folder;
  const std::string name = view.resources().volumes().at("shop_rows").mirror.value();
  const model::Mirror record = view.records().Of<model::Mirror>().at({name});
};

TEST(ReleasedMirrorTest, EveryFieldOfTheRecordsIsRead) {
  for (const char* state : kMirrorStates) {
    const KeptMirror kept(state);
    kept.ExpectWholeTable<model::Mirror>();
    kept.ExpectWholeTable<model::CopyState>();
    kept.ExpectWholeTable<model::MirrorHost>();
    for (const auto& [name, volume] : VolumesOfMirror(kept.view, kept.name)) {
      kept.ExpectWhole(model::VolumeKey(name), volume);
    }
    const std::string key = model::KeyFor<model::MirrorSecret>({kept.name, kept.record.primary});
    kept.ExpectWhole(key, model::DecodeText<model::MirrorSecret>(kept.texts.TextOf(key)).value());
  }
}

TEST(ReleasedMirrorTest, TheFilesOfTheAgentsAreWrittenBackUnchanged) {
  for (const char* state : kMirrorStates) {
    const KeptMirror kept(state);
    for (const std::string& host : kept.record.hosts()) {
      EXPECT_EQ(ToJson(kept.SavedBy(host)), kept.FileOf(host)) << state;
    }
  }
}

// The released scheduler did not store which of the waiting replicas fit on no host.
bool OnlyMarksUnplaced(const model::ClusterView& view, schedule::Action action) {
  auto* const put = std::get_if<schedule::PutRolloutStatus>(&action.change);
  if (put == nullptr) return false;
  for (model::Waiting& waiting : put->status.waiting) waiting.unplaced = false;
  return put->status == view.apps().at(put->app).status;
}

TEST(ReleasedMirrorTest, TheSchedulerOnlyMarksUnplacedReplicas) {
  for (const char* state : kMirrorStates) {
    const KeptMirror kept(state);
    EXPECT_TRUE(DecideMirrors(kept.situation()).empty()) << state;
    EXPECT_TRUE(DecideVolumes(kept.situation()).empty()) << state;
    for (const auto& action : schedule::Schedule(kept.view, kAfterTheSimulation).actions) {
      EXPECT_TRUE(OnlyMarksUnplaced(kept.view, action)) << state << ": " << KeyOf(action);
    }
  }
}

TEST(ReleasedMirrorTest, NoAgentTouchesItsImage) {
  for (const char* state : {"current", "forced"}) {
    const KeptMirror kept(state);
    for (const std::string& host : kept.record.hosts()) {
      EXPECT_EQ(NextStep(kept.FactsOf(host)), mirror::Step::kNone) << state << " " << host;
    }
  }
}

TEST(ReleasedMirrorTest, OnlyACurrentCopyTakesOverFromALostPrimary) {
  for (const std::string state : {"current", "stale"}) {
    KeptMirror kept(state);
    const std::string& lost = kept.record.primary;
    ASSERT_TRUE(kept.view.Apply(model::LiveKey(lost), nullptr, kept.view.revision() + 1).ok());
    mirror::Situation situation = kept.situation();
    situation.long_lost = {lost};
    const model::Mirror next = DecideMirrors(situation)[kept.name].next.value_or(kept.record);
    EXPECT_EQ(next.primary, state == "current" ? kept.record.copy : lost);
  }
}

}  // namespace
}  // namespace keelson::released
