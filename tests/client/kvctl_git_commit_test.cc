// The commit of a project, as the real git reports it.
#include <filesystem>
#include <fstream>

#include "base/subprocess.h"
#include "gtest/gtest.h"
#include "kvctl/apps/git_commit.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

class GitCommitTest : public ::testing::Test {
 protected:
  void SetUp() override {
    Git({"init"});
    std::ofstream(root_.path() + "/compose.yaml") << "services: {}\n";
    Git({"add", "compose.yaml"});
  }
  void Git(std::vector<std::string> words) const {
    words.insert(words.begin(), {"git", "-C", root_.path(), "-c", "user.name=Ann", "-c",
                                 "user.email=ann@example.com"});
    const auto result = RunSubprocess(words, {.inherit_environment = false});
    ASSERT_TRUE(result.ok());
    ASSERT_EQ(result->end, SubprocessResult::End::kSucceeded) << result->last_error_line;
  }
  void Commit() const { Git({"commit", "-m", "First"}); }

  keelson::testing::TempDir root_;
};

TEST_F(GitCommitTest, OnlyAnEditOfATrackedFileMakesTheCommitDirty) {
  Commit();
  std::ofstream(root_.path() + "/.env") << "A=1\n";
  const std::string hash = GitCommitOf(root_.path()).value_or("");
  EXPECT_EQ(hash.size(), 40U);
  std::ofstream(root_.path() + "/compose.yaml") << "name: shop\n";
  EXPECT_EQ(GitCommitOf(root_.path()), hash + "-dirty");
  EXPECT_EQ(ShortCommit(hash + "-dirty"), hash.substr(0, 12) + "-dirty");
}

TEST_F(GitCommitTest, NoProgramOfTheRepositoryRuns) {
  Commit();
  std::ofstream(root_.path() + "/.gitattributes") << "* filter=own\n";
  Git({"config", "filter.own.clean", "touch ran; cat"});
  Git({"config", "filter.own.required", "true"});
  Git({"config", "core.fsmonitor", "touch ran; false"});
  // Git reads a file whose time has changed.
  const std::string file = root_.path() + "/compose.yaml";
  std::filesystem::last_write_time(file,
                                   std::filesystem::last_write_time(file) - std::chrono::hours(1));
  EXPECT_EQ(GitCommitOf(root_.path()).value_or("").size(), 40U);
  EXPECT_FALSE(std::filesystem::exists(root_.path() + "/ran"));
}

TEST_F(GitCommitTest, ANewRepositoryHasNoCommit) { EXPECT_FALSE(GitCommitOf(root_.path())); }

TEST_F(GitCommitTest, AnUntrackedProjectDoesNotGetTheCommitOfAnEnclosingRepository) {
  Commit();
  std::filesystem::create_directory(root_.path() + "/blog");
  EXPECT_FALSE(GitCommitOf(root_.path() + "/blog"));
}

}  // namespace
}  // namespace keelson::kvctl
