// Which paths of a project become data, and where their files are sent.
#include "cluster/control/data/project_data.h"

#include "cluster/control/data/undelivered_edits.h"
#include "cluster/control/deploy/released_files.h"
#include "tests/control/project_data_fixture.h"

namespace keelson::control {
namespace {

TEST_F(ProjectDataTest, WritablePathsGoToAnAgentAndNotIntoTheStore) {
  Store({{"db", "./files/in:/in, ./count:/count, './files/a:/a:ro'"}});
  EXPECT_THAT(data_.calls, ElementsAre("/shop/files/in to h1", "/shop/count to h1"));
  EXPECT_FALSE(IsInStore("c") || IsInStore("0"));
  EXPECT_TRUE(IsInStore("b"));
  EXPECT_TRUE(MountOf("db", 1).content->is_file);
}

TEST_F(ProjectDataTest, ReadOnlyPathsAboveAndBelowAWritableOneAreTheSameData) {
  Store({{"all", "'./files:/x:ro'"}, {"writer", "./files/a:/x"}, {"one", "'./files/a/b:/x:ro'"}});
  EXPECT_EQ(MountOf("writer").source, MountOf("all").source);
  EXPECT_EQ(MountOf("one").source, MountOf("all").source);
  EXPECT_EQ(MountOf("one").content->subpath, "a/b");
}

TEST_F(ProjectDataTest, AReaderThatIsDeployedAloneKeepsTheDataOfItsWriter) {
  Store({{"writer", "./files:/x"}, {"reader", "'./files/in:/x:ro'"}});
  Store({{"reader", "'./files/in:/x:ro'"}}, {"reader"});
  EXPECT_EQ(MountOf("reader").source, MountOf("writer").source);
}

TEST_F(ProjectDataTest, ACheckoutWithoutThePathsAddsNoRelease) {
  const int64_t release = Store({{"db", "./files:/x"}});
  data_.files.clear();
  EXPECT_EQ(Store({{"db", "./files:/x"}}), release);
}

TEST_F(ProjectDataTest, AnEditThatIsWithheldIsReportedAndChangesNoMount) {
  Store({{"db", "./files:/x"}});
  const model::MountSpec before = MountOf("db");
  data_.files["files/a.txt"] = "edited";
  data_.outcome = {.last = before.content->manifest, .conflicts = {"a.txt"}};
  Store({{"db", "./files:/x"}});
  EXPECT_EQ(MountOf("db"), before);
  EXPECT_EQ(Reported<DataNotice>().at(0).path, "./files/a.txt");
}

TEST_F(ProjectDataTest, ACopyOfLiveDataIsRefusedWithTheWayToRestoreIt) {
  const int64_t release = Store({{"db", "./files:/x"}});
  data_.files["files/a.txt"] = "restored";
  data_.outcome = {.conflicts = {""}, .copies = {""}};
  EXPECT_THAT(RefusalOf({{"db", "./files:/x"}}), HasSubstr("volume rm " + MountOf("db").source));
  data_.outcome = {.conflicts = {"in"}, .copies = {"in"}};
  EXPECT_THAT(RefusalOf({{"db", "./files:/x"}}),
              HasSubstr("volume cp --archive ./files/in/. " + MountOf("db").source + ":in`"));
  EXPECT_EQ(Value(ReadApplication(context_, shop_)).desired->release, release);
}

TEST_F(ProjectDataTest, OnlyTheEditedMountsOfSelectedServicesAreReportedAsUndelivered) {
  const Mounts project = {{"db", "./files/in:/in, './count:/count:ro', './files/a:/a:ro'"},
                          {"other", "'./count:/count:ro'"}};
  Store(project);
  Value(ReportUndeliveredEdits(context_, Packed(project), {"db"}));
  EXPECT_THAT(Reported<DataNotice>(), IsEmpty());
  data_.files["files/in/c"] = data_.files["count"] = "edited";
  Value(ReportUndeliveredEdits(context_, Packed(project), {"db"}));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kEdited), ElementsAre("/in db", "/count db"));
}

TEST_F(ProjectDataTest, AReleasedServiceWithoutEditsHasNothingUndelivered) {
  const Mounts project = {{"db", "./files:/x, ./count:/count"}};
  StoreAsReleased(project);
  Value(ReportUndeliveredEdits(context_, Packed(project), {"db"}));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kEdited), IsEmpty());
  data_.files["files/in/c"] = "edited";
  Value(ReportUndeliveredEdits(context_, Packed(project), {"db"}));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kEdited), ElementsAre("/x db"));
}

TEST_F(ProjectDataTest, NoReleaseIsStoredIfNoAgentTakesTheFiles) {
  agents_.unreachable = {"h1", "h2"};
  EXPECT_FALSE(Await(Deploy(context_, {.package = Packed({{"db", "./files:/x"}})})).ok());
  EXPECT_EQ(Stored("/keelson/apps/shop/wanted"), "none");
}

TEST_F(ProjectDataTest, AReleasedServiceKeepsItsFormUntilItsFilesAreEdited) {
  const std::map<std::string, std::string> project = {{"db", "./files:/x, ./count:/count"}};
  StoreAsReleased(project);
  EXPECT_TRUE(IsInStore("b"));
  EXPECT_EQ(MountOf("db").tree,
            Packed({{"db", "'./files:/x:ro'"}}).application.services.at("db")->mounts[0].source);
  const model::ApplicationSpec released = Current();
  Store(project);
  EXPECT_TRUE(model::IsSameDocument(Current(), released));
  EXPECT_THAT(data_.calls, IsEmpty());
  data_.files["files/a.txt"] = "edited";
  Store({{"db", "./files:/x"}});
  EXPECT_EQ(data_.released->at("a.txt").value, content::DigestOf("a"));
}

TEST_F(ProjectDataTest, AnonymousVolumesWithOneUsualNameStayApartInAnyOrder) {
  Store({{"db", "/a/b, /a_b"}});
  EXPECT_FALSE(MountOf("db", 0).volume.distinct);
  EXPECT_TRUE(MountOf("db", 1).volume.distinct);
  Store({{"db", "/a_b, /a/b"}});
  EXPECT_TRUE(MountOf("db", 0).volume.distinct);
  EXPECT_FALSE(MountOf("db", 1).volume.distinct);
}

TEST_F(ProjectDataTest, ServicesWithOneUsualNameGetSeparateAnonymousVolumes) {
  Store({{"a-b", "/data"}, {"a_b", "/data"}});
  EXPECT_NE(model::AnonymousVolumeName({{shop_, "a-b"}, 1}, MountOf("a-b")),
            model::AnonymousVolumeName({{shop_, "a_b"}, 1}, MountOf("a_b")));
}

TEST_F(ProjectDataTest, AnonymousVolumesThatShareTheirDataKeepSharingIt) {
  Value(StoreRelease(context_, shop_, Packed({{"db", "/a/b, /a_b"}}).application,
                     [](auto&, const auto&) {}));
  Store({{"db", "/a/b, /a_b, /other"}});
  EXPECT_FALSE(MountOf("db", 0).volume.distinct || MountOf("db", 1).volume.distinct);
}

}  // namespace
}  // namespace keelson::control
