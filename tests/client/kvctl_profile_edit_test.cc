// What `kvctl login` does to the file of profiles.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "client/keelson/internal/identity_files.h"
#include "kvctl/cli/profile_edit.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

const Settings kSettings = {{"endpoints", "a:1,b:2"}, {"identity", "/i"}};

TEST(ProfileEditTest, AnotherProfileGoesBehindTheOthers) {
  EXPECT_EQ(WithProfile("", "p", kSettings), "[p]\nendpoints = \"a:1,b:2\"\nidentity = \"/i\"\n");
  EXPECT_EQ(WithProfile("# mine\n[q]\nhex = true\n\n\n", "p", kSettings),
            "# mine\n[q]\nhex = true\n\n[p]\nendpoints = \"a:1,b:2\"\nidentity = \"/i\"\n");
}

TEST(ProfileEditTest, OnlyWhoTheMembersAreIsReplaced) {
  EXPECT_EQ(WithProfile("[p]  # production\nDISCOVERY_SRV = x\ncacert=/c\noutput = json\n[q]\n"
                        "endpoints = c:3\n",
                        "p", kSettings),
            "[p]  # production\nendpoints = \"a:1,b:2\"\nidentity = \"/i\"\noutput = json\n[q]\n"
            "endpoints = c:3\n");
}

TEST(ProfileEditTest, TheFileIsForItsOwnerAloneAndReadAgain) {
  const keelson::testing::TempDir directory;
  const std::string path = directory.path() + "/keelson/kvctl.conf";
  ASSERT_EQ(SaveProfile(path, "p", {{"identity", "/with \"quotes\" and \\"}}), absl::OkStatus());
  struct stat about = {};
  ASSERT_EQ(stat(path.c_str(), &about), 0);
  EXPECT_EQ(about.st_mode & 0777, 0600u);
  const std::vector<FlagSpec> specs = {{.name = "identity", .kind = FlagSpec::Kind::kString}};
  const auto read = ReadProfiles(path, specs);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->named.at("p").at("identity"), "/with \"quotes\" and \\");
}

}  // namespace
}  // namespace keelson::kvctl
