// Parts of the commands about applications that need no cluster.
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/copy_files.h"
#include "kvctl/apps/local_archive.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

class ArchiveTest : public ::testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = At(name);
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  std::string Read(const std::string& name) const {
    std::ifstream in(At(name));
    std::ostringstream text;
    text << in.rdbuf();
    return in ? text.str() : "none";
  }
  std::string At(const std::string& name) const { return directory_.path() + "/" + name; }

  std::string Pack(const std::string& path, const std::string& name) const {
    std::string archive;
    const absl::Status status = PackFiles(At(path), name, [&archive](std::string_view part) {
      archive.append(part);
      return true;
    });
    EXPECT_TRUE(status.ok()) << status;
    return archive;
  }
  absl::Status Unpack(std::string archive, const std::string& where,
                      const std::string& name = "") const {
    std::filesystem::create_directories(At(where));
    // In parts, as it comes from a host.
    return UnpackFiles(
        [&archive]() -> absl::StatusOr<std::string> {
          constexpr size_t kPart = 700;
          std::string part = archive.substr(0, kPart);
          archive.erase(0, part.size());
          return part;
        },
        At(where), name);
  }

  const testing::TempDir directory_;
};

TEST_F(ArchiveTest, ADirectoryComesBackWithAllThatIsInIt) {
  Write("from/conf/a.conf", "a\n");
  Write("from/conf/deep/b.conf", std::string(100000, 'b'));
  std::filesystem::create_symlink("a.conf", At("from/conf/link"));
  ASSERT_TRUE(Unpack(Pack("from/conf", "conf"), "to").ok());
  EXPECT_EQ(Read("to/conf/a.conf"), "a\n");
  EXPECT_EQ(Read("to/conf/deep/b.conf").size(), 100000u);
  EXPECT_EQ(std::filesystem::read_symlink(At("to/conf/link")), "a.conf");
}

TEST_F(ArchiveTest, AFileGetsTheNameThatItIsToHave) {
  Write("a.conf", "a\n");
  ASSERT_TRUE(Unpack(Pack("a.conf", "a.conf"), "to", "b.conf").ok());
  EXPECT_EQ(Read("to/b.conf"), "a\n");
  EXPECT_EQ(Read("to/a.conf"), "none");
}

TEST_F(ArchiveTest, TheContentsOfADirectoryComeWithoutIt) {
  Write("conf/a.conf", "a\n");
  ASSERT_TRUE(Unpack(Pack("conf/.", ""), "to").ok());
  EXPECT_EQ(Read("to/a.conf"), "a\n");
}

TEST_F(ArchiveTest, NothingIsWrittenOutsideOfTheDirectory) {
  Write("a.conf", "a\n");
  EXPECT_FALSE(Unpack(Pack("a.conf", "../outside"), "to").ok());
  EXPECT_EQ(Read("outside"), "none");
  std::filesystem::create_directory(At("elsewhere"));
  std::filesystem::create_symlink(At("elsewhere"), At("link"));
  ASSERT_TRUE(Unpack(Pack("link", "link"), "to").ok());
  EXPECT_FALSE(Unpack(Pack("a.conf", "link/a.conf"), "to").ok());
  EXPECT_EQ(Read("elsewhere/a.conf"), "none");
}

TEST(CopyEndTest, APathOfAServiceHasItsNameAndAColonInFront) {
  EXPECT_EQ(ParseCopyEnd("web:/etc/app").owner, "web");
  EXPECT_EQ(ParseCopyEnd("web:/etc/app").path, "/etc/app");
  for (const char* here : {"./a:b", "/tmp/a:b", "dir/a:b", "file", "-"}) {
    EXPECT_EQ(ParseCopyEnd(here).owner, "") << here;
    EXPECT_EQ(ParseCopyEnd(here).path, here);
  }
}

TEST(UpFlagsTest, AnUnknownPullPolicyIsRefused) {
  const std::vector<FlagSpec> flags = UpCommands().at(0).flags;
  const auto parsed = ParseFlags(flags, {"--pull", "never", "--build"});
  ASSERT_TRUE(parsed.ok()) << parsed.status();
  EXPECT_TRUE(parsed->Bool("build"));
  EXPECT_FALSE(ParseFlags(flags, {"--pull", "hourly"}).ok());
}

}  // namespace
}  // namespace keelson::kvctl
