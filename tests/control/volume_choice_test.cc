// No change of a project's mounts or name leaves its data behind.
#include "cluster/compose/data_places.h"
#include "tests/control/project_data_fixture.h"

namespace keelson::control {
namespace {

using VolumeChoiceTest = ProjectDataTest;

TEST_F(VolumeChoiceTest, AWidenedMountShowsTheFormerVolumeAtItsPlace) {
  Store({{"db", "./files/in:/x/files/in"}});
  const std::string own = MountOf("db").source;
  const int64_t release = Store({{"db", "'.:/x'"}});
  EXPECT_EQ(MountOf("db", 1).source, own);
  EXPECT_EQ(MountOf("db", 1).target, "/x/files/in");
  EXPECT_THAT(Reported<DataNotice>(), IsEmpty());
  EXPECT_FALSE(data_.sent.at("/shop").contains("files/in/c"));
  EXPECT_TRUE(data_.sent.at("/shop/files/in").contains("c"));
  EXPECT_EQ(Store({{"db", "'.:/x'"}}), release);
  Store({{"db", "./files/in:/x/files/in"}});
  EXPECT_EQ(MountOf("db").source, own);
}

TEST_F(VolumeChoiceTest, ANarrowedMountShowsItsPartOfTheFormerVolume) {
  Store({{"db", "./files:/x"}});
  const std::string outer = MountOf("db").source;
  Store({{"db", "./files/in:/x"}});
  EXPECT_EQ(MountOf("db").source, outer);
  EXPECT_EQ(MountOf("db").content->subpath, "in");
}

TEST_F(VolumeChoiceTest, ALaterBackupServiceSeesDirectoriesAndFilesThatAreAbsentHere) {
  data_.files["data/count"] = "0";
  Store({{"db", "./data/db:/db, ./data/count:/count"}});
  data_.files.erase("data/count");
  Store({{"db", "./data/db:/db, ./data/count:/count"}, {"backup", "'./data:/all:ro'"}});
  EXPECT_EQ(MountOf("backup").type, model::MountType::kData);
  EXPECT_EQ(MountOf("backup", 1).source, MountOf("db", 0).source);
  EXPECT_EQ(MountOf("backup", 2).source, MountOf("db", 1).source);
  EXPECT_TRUE(MountOf("backup", 1).read_only && MountOf("backup", 2).content->is_file);
}

TEST_F(VolumeChoiceTest, ABackupServiceThatIsDeployedAloneSeesTheDataOfItsWriter) {
  Store({{"db", "./files/in:/db"}});
  Store({{"backup", "'./files:/all:ro'"}}, {"backup"});
  EXPECT_EQ(MountOf("backup", 1).source, MountOf("db").source);
}

TEST_F(VolumeChoiceTest, AMountOfTheComposeFileGoesBeforeANestedOne) {
  Store({{"db", "./files/in:/db"}});
  Store({{"db", "./files/in:/db"}, {"web", "./files:/x, /x/in"}});
  EXPECT_EQ(Current().services.at("web")->mounts.size(), 2);
}

TEST_F(VolumeChoiceTest, VolumesOnTwoHostsCannotBeMountedTogether) {
  Store({{"db", "./files/in:/x, ./files/a:/y"}});
  Record(MountOf("db", 0).source, "h1");
  Record(MountOf("db", 1).source, "h2");
  EXPECT_THAT(RefusalOf({{"all", "./files:/x"}}), HasSubstr("bring the volumes to one host"));
}

TEST_F(VolumeChoiceTest, AWidenedMountIsRefusedIfThePathOfAVolumeIsUnknown) {
  Store({{"db", "./files/a+b:/x/a+b"}});
  Record(MountOf("db").source);
  EXPECT_THAT(RefusalOf({{"db", "./files:/x"}}), HasSubstr("Mount that directory as well"));
  Store({{"db", "./files:/x, ./files/a+b:/x/a+b"}});
}

TEST_F(VolumeChoiceTest, AReleasedServiceGetsANestedMountOnlyWithItsNextChange) {
  const Mounts project = {{"db", "./files/in:/db"}, {"web", "./files:/x"}};
  model::ApplicationSpec released = Packed(project).application;
  for (auto& [name, shared] : released.services) {
    model::ServiceSpec spec = *shared;
    spec.pinned = "good@sha256:1";
    spec.mounts[0].tree =
        ReleasedTreeOf(Value(data_.Scan(name == "db" ? "/shop/files/in" : "/shop/files", {})));
    shared = spec;
  }
  Value(StoreRelease(context_, shop_, released, [](auto&, const auto&) {}));
  Store(project);
  EXPECT_TRUE(model::IsSameDocument(Current(), released));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kNotNested), ElementsAre("./files/in web"));
  Value(Deploy(context_, {.package = Packed(project), .force_recreate = true}));
  EXPECT_EQ(MountOf("web", 1).source, MountOf("db").source);
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kNested),
              ElementsAre("./files/in " + MountOf("web").source));
}

TEST_F(VolumeChoiceTest, AnEmptyDirectoryThatBecomesReadOnlyKeepsItsData) {
  Store({{"db", "./uploads:/x"}});
  const std::string own = MountOf("db").source;
  Store({{"db", "'./uploads:/x:ro'"}});
  EXPECT_EQ(MountOf("db").source, own);
}

TEST_F(VolumeChoiceTest, ALinkInsideTheProjectSharesTheVolumeOfItsTarget) {
  links_ = {{"/shop/current", "files/in"}, {"/shop/disk", "/mnt/disk"}};
  Store({{"db", "./current:/a, ./files/in:/b, ./disk:/c"}});
  EXPECT_EQ(MountOf("db", 0).source, MountOf("db", 1).source);
  EXPECT_THAT(MountOf("db", 2).source, HasSubstr("shop_disk-"));
}

TEST_F(VolumeChoiceTest, TwoLinksToOneDirectoryOutsideTheProjectGetAWarning) {
  links_ = {{"/shop/one", "/mnt/disk"}, {"/shop/two", "../mnt/disk"}, {"/shop/current", "files"}};
  EXPECT_THAT(Packed({{"db", "./one:/a, ./two:/b, ./current:/c, ./files/in:/d"}}).remarks,
              ElementsAre(HasSubstr("./one and ./two share files here")));
}

TEST_F(VolumeChoiceTest, AVolumeThatIsNamedAfterALinkAlsoServesItsTarget) {
  Store({{"db", "./current:/a"}});
  const std::string own = MountOf("db").source;
  links_ = {{"/shop/current", "files/in"}};
  Store({{"db", "./current:/a, ./files/in:/b"}});
  EXPECT_EQ(MountOf("db", 0).source, own);
  EXPECT_EQ(MountOf("db", 1).source, own);
}

TEST_F(VolumeChoiceTest, AnotherNameInTheSameDirectoryStartsEmptyOnlyOnRequest) {
  const Mounts project = {{"db", "./data:/x"}};
  Store(project);
  Record(MountOf("db").source);
  name_ = "other";
  const std::string fresh = Packed(project).mounts[0].places[0].volume;
  EXPECT_THAT(RefusalOf(project), HasSubstr("`kvctl up -p other --new-volume " + fresh + "`"));
  Value(Deploy(context_, {.package = Packed(project), .new_volumes = {fresh}}));
  Store(project);
}

TEST_F(VolumeChoiceTest, AnotherNameStartsFromLocalFilesWithANotice) {
  Store({{"db", "./files:/x"}});
  Record(MountOf("db").source);
  name_ = "other";
  Store({{"db", "./files:/x"}});
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kOfOtherApplication),
              ElementsAre("./files " + MountOf("db").source));
}

TEST_F(VolumeChoiceTest, ARenamedDirectoryStartsEmptyOnlyOnRequest) {
  Store({{"db", "./rows:/x"}});
  Record(MountOf("db").source);
  const Mounts renamed = {{"db", "./tables:/x"}};
  EXPECT_THAT(RefusalOf(renamed), HasSubstr("stay behind in " + MountOf("db").source));
  const std::string fresh = Packed(renamed).mounts[0].places[0].volume;
  Value(Deploy(context_, {.package = Packed(renamed), .new_volumes = {fresh}}));
  Store({{"db", "./tables:/x, ./logs:/y"}});
}

TEST_F(VolumeChoiceTest, ARenamedDirectoryIsNoticedAfterDown) {
  Record(Packed({{"db", "./rows:/x"}}).mounts[0].places[0].volume);
  EXPECT_THAT(RefusalOf({{"db", "./tables:/x"}}), HasSubstr("./tables would be empty"));
  Store({{"db", "./rows:/x, ./tables:/y"}});
}

class LeftVolumeTest : public ProjectDataTest {
 protected:
  void RecordAs(model::DataKind kind, const std::string& name, const std::string& path = "") {
    const model::Volume record{"h1", {{shop_, "db"}, 1}, kind, path, 1};
    Value(client_.kv().PutAsync(model::VolumeKey(name), model::ToJson(record)));
  }
  void DeployWithImageVolume(const std::string& mounts) {
    Value(Deploy(context_, {.package = With(mounts)}));
    RecordAs(model::DataKind::kAnonymousVolume, "shop_db_1_x", "/x");
  }
  compose::Package With(const std::string& mounts) {
    const ProjectFiles files = {{"compose.yaml",
                                 "volumes: {rows: {}, other: {}}\n"
                                 "services: {db: {image: 'good:1', scale: 0, volumes: [" +
                                     mounts + "]}}"}};
    compose::MemoryFiles disk = compose::ShopFiles(files);
    return compose::Pack(compose::LoadShop(files, {}), disk).value();
  }
  std::string ResultOf(const std::string& mounts, const std::vector<std::string>& fresh = {}) {
    const auto result = Await(Deploy(context_, {.package = With(mounts), .new_volumes = fresh}));
    return result.status().ToString();
  }
};

TEST_F(LeftVolumeTest, AnEmptyVolumeHidesThatOfAnImageOnlyOnRequest) {
  DeployWithImageVolume("");
  EXPECT_THAT(ResultOf("rows:/x"), HasSubstr("--new-volume shop_rows"));
  EXPECT_THAT(ResultOf("./absent:/x"), HasSubstr("anonymous volume shop_db_1_x"));
  EXPECT_EQ(ResultOf("rows:/x", {"shop_rows"}), "OK");
  EXPECT_EQ(ResultOf("rows:/x, other:/y"), "OK");
}

TEST_F(LeftVolumeTest, AVolumeThatChangesItsTargetIsRefusedToo) {
  DeployWithImageVolume("rows:/x/data");
  RecordAs(model::DataKind::kNamedVolume, "shop_rows");
  EXPECT_THAT(ResultOf("rows:/x"), HasSubstr("anonymous volume shop_db_1_x"));
}

TEST_F(LeftVolumeTest, TheConfirmationOfANewTargetLetsNoOtherHostStartTheVolumeEmpty) {
  DeployWithImageVolume("rows:/x/data");
  RecordAs(model::DataKind::kNamedVolume, "shop_rows");
  Value(client_.kv().PutAsync(model::LiveKey("h1"), "boot"));
  EXPECT_EQ(ResultOf("rows:/x", {"shop_rows"}), "OK");
  EXPECT_THAT(Stored(model::DesiredStateKey(shop_)), ::testing::Not(HasSubstr("shop_rows")));
  EXPECT_EQ(ResultOf("rows:/x", {"shop_rows"}), "OK");
  EXPECT_THAT(Stored(model::DesiredStateKey(shop_)), HasSubstr("shop_rows"));
}

TEST_F(LeftVolumeTest, APreparedVolumeTakesThePlaceWithANotice) {
  DeployWithImageVolume("/x");
  RecordAs(model::DataKind::kNamedVolume, "shop_rows");
  EXPECT_EQ(ResultOf("rows:/x"), "OK");
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kUnmounted), ElementsAre("db:/x shop_db_1_x"));
}

TEST_F(LeftVolumeTest, ARenamedVolumeIsNamed) {
  EXPECT_EQ(ResultOf("rows:/x"), "OK");
  RecordAs(model::DataKind::kNamedVolume, "shop_rows");
  EXPECT_EQ(ResultOf("rows:/y"), "OK");
  EXPECT_EQ(ResultOf("other:/y"), "OK");
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kUnmounted), ElementsAre("db:/y shop_rows"));
}

class RenamedProjectTest : public ProjectDataTest {
 protected:
  void LeaveData(const std::string& app) {
    name_ = app;
    const model::Volume record{
        "h1", {{AppId(app), "db"}, 1}, model::DataKind::kProjectDirectory, "", 1};
    const std::string volume = Packed(project_).mounts[0].places[0].volume;
    Value(client_.kv().PutAsync(model::VolumeKey(volume), model::ToJson(record)));
    name_.clear();
  }
  absl::Status DeployAfter(const std::optional<std::string>& former_name) {
    compose::Package package = Packed(project_);
    package.former_name = former_name;
    return Await(Deploy(context_, {.package = std::move(package)})).status();
  }

  const Mounts project_ = {{"db", "./rows:/x"}};
};

TEST_F(RenamedProjectTest, ItDoesNotStartWithoutTheDataOfItsFormerName) {
  LeaveData("first");
  EXPECT_THAT(DeployAfter("first").ToString(), HasSubstr("pass `-p first`"));
}

TEST_F(RenamedProjectTest, AnotherProjectWithTheSameFileStartsWithANotice) {
  LeaveData("first");
  EXPECT_EQ(DeployAfter(std::nullopt), absl::OkStatus());
  EXPECT_EQ(NoticesOf(DataNotice::Kind::kOfOtherApplication).size(), 1);
}

TEST_F(RenamedProjectTest, APipelineThatNamesEachRunGoesOn) {
  LeaveData("first");
  LeaveData("second");
  EXPECT_EQ(DeployAfter("second"), absl::OkStatus());
}

TEST_F(VolumeChoiceTest, TheNameOfAVolumeLeadsBackToItsPath) {
  for (const std::string path : {"./a", "./a-b/c d/e.f", "./.hidden/.x", "../up", "./count"}) {
    const auto place = Packed({{"db", "'" + path + ":/x'"}}).mounts[0].places[0];
    const auto root = compose::RootOfVolume("shop", place.volume);
    ASSERT_TRUE(root) << path;
    EXPECT_EQ(root->path, path);
    EXPECT_EQ(root->place.is_file, path == "./count");
  }
  EXPECT_FALSE(compose::RootOfVolume("shop", "shop_rows"));
}

}  // namespace
}  // namespace keelson::control
