// A writable path of the host is data, too.
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

using HostPathsTest = testing::DataFixture;

std::string Bind(const std::string& path, const std::string& more = "") {
  return R"({"type":"bind","target":"/d","bind":{"create_host_path":true},"source":")" + path +
         "\"" + more + "}";
}
constexpr char kReadOnly[] = R"(,"read_only":true)";

TEST_F(HostPathsTest, AServiceStaysWithThePathThatItHasWrittenTo) {
  Up(Service("ledger", Bind("/srv/books")));
  const std::string home = HostOf("ledger");
  Restart("ledger");
  Lose(home);
  EXPECT_EQ(HostOf("ledger"), home);
  EXPECT_THAT(Waiting(), HasSubstr("shop/ledger/1:/srv/books"));
  AskForNew("shop/ledger/1:/srv/books");
  EXPECT_NE(HostOf("ledger"), home);
}

TEST_F(HostPathsTest, SocketsSystemPathsAndPathsThatAreOnlyReadTieNothing) {
  Up(Service("web", Bind("/var/run/docker.sock") + "," + Bind("/etc/localtime") + "," +
                        Bind("/var/log/") + "," + Bind("/srv/www", kReadOnly)));
  const std::string home = HostOf("web");
  Lose(home);
  EXPECT_NE(HostOf("web"), home);
}

TEST_F(HostPathsTest, ServicesThatShareAPathRunOnOneHostWhicheverIsPlacedFirst) {
  Up(Service("a", Bind("/srv/tray/in", kReadOnly)) + "," + Service("b", Bind("/srv/tray")) + "," +
     Service("c", Bind("/srv/tray", kReadOnly)));
  EXPECT_EQ(HostOf("a"), HostOf("b"));
  EXPECT_EQ(HostOf("c"), HostOf("b"));
}

TEST_F(HostPathsTest, ConstraintsKeepServicesWithTheSamePathApart) {
  Up(Service("one", Bind("/data"), On("h1")) + "," + Service("two", Bind("/data"), On("h2")));
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(HostPathsTest, ReplicasShareTheirPathUnlessItIsEphemeral) {
  Up(Service("web", Bind("/srv/a"), R"(,"deploy":{"replicas":2})") + "," +
     Service("free", Bind("/srv/b"), R"(,"deploy":{"replicas":3},"x-ephemeral":true)"));
  EXPECT_EQ(cluster_.HostsOf("web").at(0), cluster_.HostsOf("web").at(1));
  EXPECT_THAT(cluster_.HostsOf("free"), ElementsAre("h1", "h2", "h3"));
}

TEST_F(HostPathsTest, ARenamedServiceFindsItsPath) {
  Up(Service("db", Bind("/srv/db"), On("h3")));
  Up(Service("postgres", Bind("/srv/db")));
  EXPECT_EQ(HostOf("postgres"), "h3");
}

TEST_F(HostPathsTest, TheHostThatHasThePathIsFound) {
  cluster_.lacking["/srv/photos"] = {"h1", "h3"};
  Up(Service("gallery", Bind("/srv/photos")));
  EXPECT_EQ(HostOf("gallery"), "h2");
}

TEST_F(HostPathsTest, TheLastOfTwentyHostsIsAskedForThePathToo) {
  cluster_.lacking["/srv/photos"] = {"h1", "h2", "h3"};
  for (int number = 4; number < 20; ++number) {
    cluster_.Host("h" + std::to_string(number));
    cluster_.lacking["/srv/photos"].insert("h" + std::to_string(number));
  }
  cluster_.Host("last");
  Up(Service("gallery", Bind("/srv/photos")));
  EXPECT_EQ(HostOf("gallery"), "last");
}

TEST_F(HostPathsTest, ANewVolumeIsCreatedOnAHostThatLacksThePath) {
  cluster_.lacking["/srv/w"] = {"h1", "h2"};
  Up(Service("db", Bind("/srv/w")));
  Lose("h3");
  AskForNew("shop/db/1:/srv/w");
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
  EXPECT_THAT(HostOf("db"), ::testing::AnyOf("h1", "h2"));
}

TEST_F(HostPathsTest, APathThatNoHostHasIsCreated) {
  cluster_.lacking["/srv/new"] = {"h1", "h2", "h3"};
  Up(Service("store", Bind("/srv/new")));
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

}  // namespace
}  // namespace keelson
