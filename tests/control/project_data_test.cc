// Which paths of a project become data, and where their files are sent.
#include "cluster/control/project_data.h"

#include "cluster/control/released_files.h"
#include "tests/compose/memory_files.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using ProjectFiles = std::map<std::string, std::string>;

// Scans the files of MemoryFiles, and records what is sent.
class FakeData final : public DataAccess, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;

  ProjectFiles files;  // below /shop
  content::Outcome outcome;

  Future<content::Manifest> Scan(std::string path, TransferCallback) override {
    content::Manifest manifest = {{"", {.owner = content::kDefaultOwner}}};
    for (const auto& [name, text] : files) {
      const std::string whole = "/shop/" + name;
      if (!model::IsAtOrBelow(whole, path)) continue;
      const std::string inner = whole.substr(std::min(path.size() + 1, whole.size()));
      manifest[content::ParentOf(inner)].owner = content::kDefaultOwner;
      manifest[inner] = {content::Entry::Kind::kFile, {0644}, text.size(), content::DigestOf(text)};
    }
    return Reply<content::Manifest>(manifest);
  }
  Future<content::Outcome> SendContent(api::HostAddress host, api::ContentOffer offer,
                                       TransferCallback) override {
    calls.push_back(offer.path + " to " + host.name);
    released = offer.released;
    return Reply<content::Outcome>(outcome);
  }
  Future<Done> CreateVolume(api::HostAddress, api::VolumeCreation) override {
    return Reply<Done>(absl::UnimplementedError("the lab tests this"));
  }
  Future<std::vector<api::ComposeMount>> ListComposeMounts(api::HostAddress, AppId,
                                                           api::ComposeAction) override {
    return Reply<std::vector<api::ComposeMount>>(std::vector<api::ComposeMount>());
  }

  std::optional<content::Manifest> released;
};

// The services have no replicas, because the simulated hosts cannot deliver content.
class ProjectDataTest : public ControlTest {
 protected:
  ProjectDataTest() {
    context_.data = &data_;
    data_.files = {{"files/a.txt", "a"}, {"files/a/b", "b"}, {"files/in/c", "c"}, {"count", "0"}};
  }

  // `mounts` has the volumes of each service, as in a compose file.
  compose::Package Packed(const std::map<std::string, std::string>& mounts) {
    ProjectFiles files = data_.files;
    for (const auto& [name, text] : files) workstation_.files["/shop/" + name] = text;
    files["compose.yaml"] = "services:\n";
    for (const auto& [service, volumes] : mounts) {
      absl::StrAppend(&files["compose.yaml"], "  ", service,
                      ": {image: 'good:1', scale: 0, volumes: [", volumes, "]}\n");
    }
    compose::MemoryFiles disk = compose::ShopFiles(files);
    return compose::Pack(compose::LoadShop(files), disk).value();
  }

  int64_t Store(const std::map<std::string, std::string>& mounts,
                std::vector<std::string> services = {}) {
    return Value(Deploy(context_, {.package = Packed(mounts), .services = std::move(services)}))
        .release;
  }

  // Stores the project in the form of release 8a4b631.
  void StoreAsReleased(const std::map<std::string, std::string>& mounts) {
    context_.agents = absl::FailedPreconditionError("not logged in");
    Store(mounts);
    context_.agents = &agents_;
    model::ApplicationSpec application = Current();
    for (auto& [name, shared] : application.services) {
      model::ServiceSpec spec = *shared;
      UndoFileOwners(&spec);
      spec.pinned = "good@sha256:1";
      shared = spec;
    }
    Value(StoreRelease(context_, shop_, application, [](auto&, const auto&) {}));
  }

  model::ApplicationSpec Current() {
    return Value(ReadApplication(context_, shop_)).DesiredRelease()->application;
  }
  model::MountSpec MountOf(const std::string& service, size_t index = 0) {
    return Current().services.at(service)->mounts.at(index);
  }
  bool IsInStore(const std::string& text) {
    return Stored("/keelson/files/" + content::DigestOf(text) + "/0") != "none";
  }

  FakeData data_{client::EventLoop(client_)};
};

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

TEST_F(ProjectDataTest, AMountThatIsWidenedNamesTheVolumeThatItNoLongerShows) {
  Store({{"db", "./files/in:/x/in"}});
  const std::string own = MountOf("db").source;
  Store({{"db", "./files:/x"}});
  EXPECT_EQ(Reported<DataNotice>().at(0).kind, DataNotice::Kind::kUnmounted);
  EXPECT_EQ(Reported<DataNotice>().at(0).detail, own);
}

TEST_F(ProjectDataTest, APathKeepsItsVolumeWhenAMountAboveItComesOrGoes) {
  Store({{"db", "./files/in:/x"}});
  const std::string own = MountOf("db").source;
  Store({{"all", "./files:/x"}, {"db", "./files/in:/x"}, {"late", "./files/a:/x"}});
  EXPECT_EQ(MountOf("db").source, own);
  EXPECT_EQ(Reported<DataNotice>().at(0).kind, DataNotice::Kind::kSeparate);
  const std::string outer = MountOf("all").source;
  Store({{"late", "./files/a:/x"}});
  EXPECT_EQ(MountOf("late").source, outer);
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

TEST_F(ProjectDataTest, AnonymousVolumesThatShareTheirDataKeepSharingIt) {
  Value(StoreRelease(context_, shop_, Packed({{"db", "/a/b, /a_b"}}).application,
                     [](auto&, const auto&) {}));
  Store({{"db", "/a/b, /a_b, /other"}});
  EXPECT_FALSE(MountOf("db", 0).volume.distinct || MountOf("db", 1).volume.distinct);
}

}  // namespace
}  // namespace keelson::control
