// The commands of Docker's command line that the flags of `build` and `push` become.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/client/kvctl_run.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

// Records builds and pushes. The push of an image named "refused" fails.
constexpr char kRecordingDocker[] = R"(#!/bin/sh
case $1 in
version) echo '{"Client":{"Version":"27.0.0"},"Server":{"Os":"linux","Arch":"amd64"}}' ;;
build | push) echo "$*" >> "${0%/*}/calls"; echo "output of $1" ;;
esac
test "$*" != 'push example.test/refused'
)";

class ImageFlagsTest : public ::testing::Test {
 protected:
  ImageFlagsTest() {
    const std::string docker = directory_.path() + "/docker";
    std::ofstream(docker) << kRecordingDocker;
    std::filesystem::permissions(docker, std::filesystem::perms::owner_all);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    setenv("PATH", directory_.path().c_str(), /*overwrite=*/1);
    std::ofstream(directory_.path() + "/compose.yaml")
        << "name: shop\nservices:\n"
           "  bad: {build: ./bad, image: example.test/refused}\n"
           "  db: {build: ./db, image: example.test/db}\n"
           "  local: {build: ./local}\n"
           "  web: {build: ./web, image: example.test/web, depends_on: [db]}\n";
  }
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
  ~ImageFlagsTest() override { setenv("PATH", path_.c_str(), /*overwrite=*/1); }

  // Returns the calls of `docker` that the command line has made.
  std::vector<std::string> CallsOf(const std::string& line, int code = 0) {
    std::vector<std::string> words = absl::StrSplit(line, ' ');
    words.insert(words.begin(), {"compose", "-f", directory_.path() + "/compose.yaml"});
    const Ran ran = RunWith(words);
    EXPECT_EQ(ran.code, code) << ran.err;
    printed_ = ran.out + ran.err;
    std::vector<std::string> calls;
    std::ifstream file(directory_.path() + "/calls");
    for (std::string call; std::getline(file, call);) calls.push_back(call);
    std::filesystem::remove(directory_.path() + "/calls");
    return calls;
  }

  const testing::TempDir directory_;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const std::string path_ = std::getenv("PATH");
  std::string printed_;
};

TEST_F(ImageFlagsTest, EachFlagOfBuildReachesDocker) {
  const std::string plain = CallsOf("build web").at(0);
  for (const char* flag : {"--no-cache", "--pull", "--compress", "--builder=far", "--ssh=default",
                           "--provenance=false", "--sbom=true", "--memory=1g", "--build-arg A=1"}) {
    EXPECT_THAT(CallsOf(absl::StrCat("build ", flag, " web")), ElementsAre(HasSubstr(flag)));
    EXPECT_THAT(plain, Not(HasSubstr(flag)));
  }
}

TEST_F(ImageFlagsTest, DependenciesAreBuiltOnlyOnRequest) {
  EXPECT_THAT(CallsOf("build web"), ElementsAre(HasSubstr("--tag example.test/web")));
  EXPECT_THAT(CallsOf("build --with-dependencies web"),
              UnorderedElementsAre(HasSubstr("example.test/db"), HasSubstr("example.test/web")));
}

TEST_F(ImageFlagsTest, ABuildIsPushedOnRequest) {
  EXPECT_THAT(CallsOf("build --push web"),
              ElementsAre(HasSubstr("build --tag example.test/web"), "push example.test/web"));
}

TEST_F(ImageFlagsTest, APushSkipsImagesWithoutANameAndIncludesDependenciesOnRequest) {
  EXPECT_THAT(CallsOf("push web local"), ElementsAre("push example.test/web"));
  EXPECT_THAT(CallsOf("push --include-deps web"),
              UnorderedElementsAre("push example.test/db", "push example.test/web"));
}

TEST_F(ImageFlagsTest, AFailedPushFailsTheCommandUnlessItIsIgnored) {
  EXPECT_THAT(CallsOf("push bad", 1), ElementsAre("push example.test/refused"));
  EXPECT_THAT(CallsOf("push --ignore-push-failures bad web"),
              UnorderedElementsAre("push example.test/refused", "push example.test/web"));
}

TEST_F(ImageFlagsTest, AQuietPushOmitsTheOutputOfDocker) {
  CallsOf("push web");
  EXPECT_THAT(printed_, HasSubstr("output of push"));
  CallsOf("push -q web");
  EXPECT_EQ(printed_, "");
}

}  // namespace
}  // namespace keelson::kvctl
