// The scheduler gives a confined application no container that reaches its host.
#include "cluster/model/confinement.h"

#include "cluster/schedule/priorities.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ConfinementTest : public testing::DataFixture {
 protected:
  ConfinementTest() { Confine({}); }

  static std::string Key() { return model::KeyFor<model::Confinement>({"shop"}); }
  void Confine(model::Exceptions allow) {
    cluster_.Put(Key(),
                 model::EncodeText(model::Confinement{model::AppId("shop"), std::move(allow)}));
    cluster_.Settle();
  }
  static std::string Bind(const std::string& path) {
    return R"({"type":"bind","target":"/d","source":")" + path + "\"}";
  }
};

TEST_F(ConfinementTest, EachForbiddenKeyIsRefusedUntilItsExceptionIsGiven) {
  const std::pair<const char*, const char*> cases[] = {
      {R"("privileged":true)", "privileged"},
      {R"("pre_stop":[{"command":["a"],"privileged":true}])", "privileged"},
      {R"("pre_start":[{"privileged":true}])", "privileged"},
      {R"("cap_add":["cap_sys_admin"])", "cap_add=SYS_ADMIN"},
      {R"("security_opt":["seccomp:unconfined"])", "security_opt=seccomp"},
      {R"("devices":[{"source":"/dev/fuse"}])", "devices"},
      {R"("network_mode":"host")", "network_mode=host"},
      {R"("pid":"container:other")", "pid=container:other"},
      {R"("userns_mode":"host")", "userns_mode"},
      {R"("volumes_from":["container:other"])", "volumes_from"},
      {R"("logging":{"driver":"syslog"})", "logging=syslog"},
      {R"("labels":{"keelson.pre-stop":"[]"})", "labels=keelson.pre-stop"},
      {R"("x-priority":51)", "x-priority"},
      {R"("x-tolerations":["db"])", "x-tolerations"},
      {R"("neighbours":{"apart":["*/db"]})", "x-placement"},
      {R"("ports":[{"mode":"host","target":80}])", "host-ports"},
      {R"("volumes":[{"type":"bind","source":"/srv/","target":"/d","read_only":true}])", "/srv:ro"},
      {R"("volumes":[{"type":"volume","source":"other","target":"/d"}])", "volume=other"},
      {R"("volumes":[{"type":"volume","source":"shop_bound","target":"/d"}])", "driver_opts"},
      {R"("volumes":[{"type":"file","source":"../a","target":"/d"}])", "privileged"},
      {R"("volumes":[{"type":"data","source":"shop_d","target":"/d","content":{"subpath":"a"}}])",
       "subpaths"}};
  for (const auto& [keys, exception] : cases) {
    Up(absl::StrCat(R"("web":{)", keys, "}"), R"({"shop_bound":{"driver_opts":{"o":"bind"}}})");
    EXPECT_THAT(cluster_.StatusOf("shop").message,
                HasSubstr(absl::StrCat("may not use ", exception, ";")));
    EXPECT_THAT(cluster_.HostsOf("web"), IsEmpty()) << keys;
    EXPECT_TRUE(model::IsException(exception)) << exception;
    Confine({exception});
    EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady) << keys;
    cluster_.Down("shop");
    Confine({});
  }
}

TEST_F(ConfinementTest, AnOrdinaryServiceNeedsNoException) {
  Up(Service("web", R"({"type":"volume","source":"shop_rows","target":"/d"},{"target":"/e"})",
             R"(,"cap_drop":["ALL"],"cap_add":["CHOWN"],"security_opt":["no-new-privileges:true"],
                "ports":[{"target":80,"published":80}],"environment":{"A":"b"},"mem_limit":1000)"));
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(ConfinementTest, AnExceptionForAPathAllowsNeitherWritesNorOtherPaths) {
  Confine({"/srv/a:ro", "/srv/b"});
  for (const char* path : {"/srv/a", "/srv/b/c", "/srv/b/.."}) {
    Up(Service("web", Bind(path)));
    EXPECT_THAT(cluster_.HostsOf("web"), IsEmpty()) << path;
  }
}

TEST_F(ConfinementTest, TheRefusalOfAWritablePathSaysThatItMayBeRead) {
  Confine({"/srv/a:ro"});
  Up(Service("web", Bind("/srv/a")));
  EXPECT_THAT(cluster_.StatusOf("shop").message, HasSubstr("it may mount /srv/a with `:ro`"));
}

TEST_F(ConfinementTest, AJobMountsAHostPathOnlyIfARestoreHasFetchedIt) {
  cluster_.Run("shop", "trial", R"({"volumes":[)" + Bind("/spool/1") + "]}");
  Up(Service("web", ""));
  EXPECT_THAT(Waiting(), HasSubstr("may not use /spool/1"));
  cluster_.Put(model::KeyFor<model::TrialPaths>({"shop", "h1"}), R"({"paths":["/spool/1"]})");
  cluster_.Settle();
  EXPECT_EQ(cluster_.HostsOf("trial").size(), 1U);
}

TEST_F(ConfinementTest, AnUnreadableConfinementAllowsNothing) {
  cluster_.Delete(Key());
  cluster_.PutUnreadable(Key(), "{");
  Up(Service("web", Bind("/srv")));
  EXPECT_THAT(cluster_.HostsOf("web"), IsEmpty());
}

TEST_F(ConfinementTest, ARefusedReleaseDoesNotRaiseThePriorityOfTheRunningOne) {
  Up(Service("web", ""));
  Up(Service("web", "", R"(,"x-priority":100)"));
  schedule::Priorities priorities(cluster_.view());
  priorities.Refresh();
  EXPECT_EQ(priorities.Of(model::AppId("shop"), "web"), 50);
}

}  // namespace
}  // namespace keelson
