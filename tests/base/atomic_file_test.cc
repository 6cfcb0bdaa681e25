#include "base/atomic_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>

#include "base/files.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class AtomicFileTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) const { return directory_.path() + "/" + name; }
  std::string Content(const std::string& name) const {
    return ReadFileContent(Path(name)).value_or("missing");
  }
  struct stat Facts(const std::string& name) const {
    struct stat facts = {};
    EXPECT_EQ(stat(Path(name).c_str(), &facts), 0) << name;
    return facts;
  }
  mode_t Mode(const std::string& name) const { return Facts(name).st_mode & 07777; }
  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path())) {
      names.push_back(entry.path().filename());
    }
    return names;
  }

  const testing::TempDir directory_;
};

TEST_F(AtomicFileTest, ReadersSeeTheOldContentUntilTheCommit) {
  ASSERT_TRUE(WriteFileAtomically(Path("f"), "old").ok());
  const auto file = AtomicFile::Create(Path("f"));
  ASSERT_TRUE(file.ok());
  EXPECT_TRUE((*file)->Append("ne").ok());
  EXPECT_TRUE((*file)->Append("w").ok());
  EXPECT_EQ(Content("f"), "old");
  EXPECT_TRUE((*file)->Commit().ok());
  EXPECT_EQ(Content("f"), "new");
  EXPECT_THAT(Names(), ElementsAre("f"));
}

TEST_F(AtomicFileTest, AnAbandonedWriteLeavesNothing) {
  EXPECT_TRUE(AtomicFile::Create(Path("f")).value()->Append("half").ok());
  EXPECT_THAT(Names(), ElementsAre());
}

TEST_F(AtomicFileTest, TheLastOfOverlappingWritersWins) {
  const auto slow = AtomicFile::Create(Path("f"));
  ASSERT_TRUE((*slow)->Append("slow").ok());
  ASSERT_TRUE(WriteFileAtomically(Path("f"), "a quick one").ok());
  EXPECT_TRUE((*slow)->Commit().ok());
  EXPECT_EQ(Content("f"), "slow");
}

TEST_F(AtomicFileTest, AFileIsPrivateUnlessAModeIsGiven) {
  ASSERT_TRUE(WriteFileAtomically(Path("f"), "", {.mode = 0666}).ok());
  EXPECT_EQ(Mode("f"), 0666u);
  ASSERT_TRUE(WriteFileAtomically(Path("f"), "").ok());
  EXPECT_EQ(Mode("f"), 0600u);
}

TEST_F(AtomicFileTest, SettingTheOwnerKeepsTheSetUserIdBit) {
  const AtomicFileOptions::Owner owner{.user = geteuid(), .group = getegid()};
  ASSERT_TRUE(WriteFileAtomically(Path("f"), "x", {.mode = 04750, .owner = owner}).ok());
  EXPECT_EQ(Mode("f"), 04750u);
}

TEST_F(AtomicFileTest, ALeftoverThatIsALinkIsNotWrittenThrough) {
  ASSERT_TRUE(WriteFileAtomically(Path("other"), "untouched").ok());
  std::filesystem::create_symlink("other", Path("f.part"));
  EXPECT_TRUE(WriteFileAtomically(Path("f"), "new", {.temporary_suffix = ".part"}).ok());
  EXPECT_EQ(Content("f"), "new");
  EXPECT_EQ(Content("other"), "untouched");
  EXPECT_EQ(Content("f.part"), "missing");
}

TEST_F(AtomicFileTest, AFailedRenameNamesTheFileAndRemovesTheTemporaryOne) {
  std::filesystem::create_directory(Path("d"));
  const absl::Status status = WriteFileAtomically(Path("d"), "x");
  EXPECT_THAT(std::string(status.message()), HasSubstr(Path("d") + ": Is a directory"));
  EXPECT_THAT(Names(), ElementsAre("d"));
}

TEST_F(AtomicFileTest, ReadingTellsAMissingFileFromAnUnreadableOne) {
  EXPECT_TRUE(absl::IsNotFound(ReadFileContent(Path("none")).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(ReadFileContent(directory_.path()).status()));
}

TEST_F(AtomicFileTest, OnlyANewDirectoryIsMadePrivate) {
  ASSERT_TRUE(CreatePrivateDirectory(Path("a/b")).ok());
  EXPECT_EQ(Mode("a/b"), 0700u);
  ASSERT_EQ(chmod(Path("a/b").c_str(), 0750), 0);
  ASSERT_TRUE(CreatePrivateDirectory(Path("a/b")).ok());
  EXPECT_EQ(Mode("a/b"), 0750u);
}

}  // namespace
}  // namespace keelson
