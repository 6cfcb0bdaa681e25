// No command reaches another cluster than the one that its user has named.
#include <filesystem>
#include <fstream>

#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "tests/client/kvctl_run.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// Each cluster is a socket in the test's directory, at which nothing listens.
class ContextTest : public ::testing::Test {
 protected:
  ContextTest() {
    std::filesystem::create_directory(root_ + "/keelson");
    Configure({"default", "staging", "both"});
    std::ofstream(root_ + "/compose.yaml")
        << "name: shop\nservices:\n  db: {image: d}\n  tool: {image: t, profiles: [tools, both]}\n";
  }

  std::string Socket(const std::string& name) const { return "unix://" + root_ + "/" + name; }

  void Configure(const std::vector<std::string>& names) const {
    const std::string path = root_ + "/keelson/kvctl.conf";
    std::ofstream file(path);
    for (const std::string& name : names)
      file << "[" << name << "]\nendpoints = " << Socket(name) << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }

  // Returns what the command prints on stderr. FILE stands for the flag with the compose file.
  std::string Said(const std::string& line,
                   std::map<std::string, std::string> variables = {}) const {
    std::vector<std::string> words = absl::StrSplit(line, ' ');
    std::replace(words.begin(), words.end(), std::string("FILE"),
                 "--file=" + root_ + "/compose.yaml");
    variables.insert({{"XDG_CONFIG_HOME", root_},
                      {"KVCTL_COMMAND_TIMEOUT", "10ms"},
                      {"KVCTL_DIAL_TIMEOUT", "10ms"}});
    return RunWith(words, "", std::move(variables)).err;
  }

  auto Reaches(const std::string& name) const {
    return StartsWith("Cluster: " + name + " (" + Socket(name) + ")\n");
  }

  const keelson::testing::TempDir directory_;
  const std::string root_ = directory_.path();
};

TEST_F(ContextTest, ContextNamesTheClusterBeforeAndAfterTheCommand) {
  for (const char* line :
       {"--context staging del a", "del a --context=staging", "exec FILE --context staging db ls",
        "--context staging compose FILE exec db ls", "compose --context staging FILE exec db ls",
        "compose FILE exec --context staging db ls"}) {
    EXPECT_THAT(Said(line), Reaches("staging")) << line;
  }
  EXPECT_THAT(Said("del a", {{"KVCTL_CONTEXT", "staging"}}), Reaches("staging"));
}

TEST_F(ContextTest, TheEnvironmentDoesNotRedirectAContext) {
  for (const char* name : {"KVCTL_ENDPOINTS", "KVCTL_PROFILE", "KVCTL_CONTEXT"})
    EXPECT_THAT(Said("del a --context staging", {{name, Socket("other")}}), Reaches("staging"));
}

TEST_F(ContextTest, TwoClustersOrAnEmptyNameAreRefused) {
  EXPECT_THAT(Said("del a --context staging --profile both"), HasSubstr("different clusters"));
  EXPECT_THAT(Said("del a --context="), HasSubstr("--context is empty"));
  EXPECT_THAT(Said("del a", {{"KVCTL_CONTEXT", "staging"}, {"KVCTL_ENDPOINTS", Socket("other")}}),
              HasSubstr("unset one of them"));
}

TEST_F(ContextTest, AProfileThatMayMeanAClusterIsRefused) {
  for (const char* line :
       {"down FILE --volumes --profile staging", "down -p shop --profile staging",
        "compose FILE --profile staging down", "rm FILE -s --profile staging",
        "ps FILE --profile both", "--profile both down FILE", "--profile both stop db FILE"}) {
    EXPECT_THAT(Said(line), HasSubstr("may mean a cluster or a profile")) << line;
  }
}

TEST_F(ContextTest, AMistypedClusterDoesNotChangeTheDefaultOne) {
  EXPECT_THAT(Said("down FILE --profile stagign"), HasSubstr("no cluster has that name"));
}

TEST_F(ContextTest, AProfileWithOneMeaningKeepsIt) {
  EXPECT_THAT(Said("del a --profile staging"), Reaches("staging"));
  EXPECT_THAT(Said("--profile staging exec FILE db ls"), Reaches("staging"));
  EXPECT_THAT(Said("exec FILE --cluster-profile both db ls"), Reaches("both"));
  EXPECT_THAT(Said("exec FILE --profile tools db ls"), Reaches("default"));
  EXPECT_THAT(Said("--context staging --profile both exec FILE db ls"), Reaches("staging"));
  EXPECT_THAT(Said("compose FILE --profile both exec db ls", {{"KVCTL_CONTEXT", "staging"}}),
              Reaches("staging"));
}

TEST_F(ContextTest, AClusterAmongTheArgumentsOfAProgramIsRefused) {
  EXPECT_THAT(Said("run FILE db migrate --context staging"), HasSubstr("passed to the program"));
  EXPECT_THAT(Said("exec FILE db -- aws --profile staging"), Reaches("default"));
}

TEST_F(ContextTest, OnlyAChangeAmongSeveralClustersNamesItsCluster) {
  EXPECT_THAT(Said("get a"), Not(HasSubstr("Cluster:")));
  EXPECT_THAT(Said("del a", {{"KVCTL_ENDPOINTS", Socket("other")}}),
              StartsWith("Cluster: " + Socket("other")));
  Configure({"default"});
  EXPECT_THAT(Said("del a"), Not(HasSubstr("Cluster:")));
}

TEST_F(ContextTest, TwoContextsMustNameTheSameCluster) {
  for (const char* line : {"--context both del a --context staging",
                           "--context both compose FILE exec --context=staging db ls",
                           "compose --context both FILE exec --context staging db ls"})
    EXPECT_THAT(Said(line), HasSubstr("different clusters")) << line;
  EXPECT_THAT(Said("--context staging del a --context staging"), Reaches("staging"));
  EXPECT_THAT(Said("--context staging exec FILE db ls --context both"), Reaches("staging"));
}

TEST_F(ContextTest, ATerminalRefusesAVerboseLookingRemovalOfVolumes) {
  const Ran ran = RunAtTerminal({"-v", "down", "-p", "shop"}, "", {{"XDG_CONFIG_HOME", root_}});
  EXPECT_THAT(ran.err, HasSubstr("-v before the command"));
}

TEST_F(ContextTest, ShortFlagsKeepTheirReleasedMeaningInScripts) {
  for (const char* line : {"-v down FILE", "-w /srv exec FILE db ls"})
    EXPECT_THAT(Said(line), Reaches("default")) << line;
  EXPECT_THAT(Said("run FILE -p 8080 db"),
              ::testing::AllOf(HasSubstr("--publish"), HasSubstr("Cluster: default")));
}

TEST_F(ContextTest, TheEnvironmentDoesNotSendAProfileToAnotherCluster) {
  for (const char* line : {"--profile staging down FILE -v", "del a --profile staging"})
    EXPECT_THAT(Said(line, {{"KVCTL_ENDPOINTS", Socket("default")}}),
                HasSubstr("different members"));
  EXPECT_THAT(Said("del a --profile staging", {{"KVCTL_ENDPOINTS", Socket("staging")}}),
              StartsWith("Cluster: " + Socket("staging")));
}

}  // namespace
}  // namespace keelson::kvctl
