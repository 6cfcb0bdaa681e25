// The `docker build` command that a `build` section becomes.
#include "cluster/control/adapters/build_command.h"

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/compose/memory_files.h"

namespace keelson::control {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// `build` is the section in YAML's flow style, and `rest` is the end of the compose file.
absl::StatusOr<BuildCommand> CommandFor(const std::string& build, const BuildOptions& options = {},
                                        DockerBuilder builder = DockerBuilder::kBuildx,
                                        const std::string& rest = "") {
  const std::map<std::string, std::string> files = {
      {".env", "TOKEN=hush\n"},
      {"compose.yaml", "services:\n  web:\n    build: " + build + "\n" + rest}};
  compose::MemoryFiles disk = compose::ShopFiles(files);
  const auto package = compose::Pack(compose::LoadShop(files), disk);
  if (!package.ok()) return package.status();
  return MakeBuildCommand(package->builds.at(0), options, builder);
}

std::string LineOf(const absl::StatusOr<BuildCommand>& command) {
  return command.ok() ? absl::StrJoin(command->words, "|") : command.status().ToString();
}

TEST(BuildCommandTest, AllThatTheFileSaysReachesDockersCommandLine) {
  EXPECT_EQ(
      LineOf(CommandFor("{context: /src/web, dockerfile: prod.Dockerfile, args: {A: two words},"
                        " labels: {team: blue}, cache_from: [old], network: host, target: run,"
                        " shm_size: 64, extra_hosts: ['h=10.0.0.1', 'h=10.0.0.2'], tags: ['x:1'],"
                        " ulimits: {nofile: {soft: 1, hard: 2}}, no_cache: true, pull: true}",
                        {.arguments = {"B=1"}, .platform = "linux/arm64", .flags = {"--check"}})),
      "docker|build|--tag|shop-web|--tag|x:1|--file|/src/web/prod.Dockerfile|--build-arg|"
      "A=two words|--build-arg|B=1|--label|team=blue|--cache-from|old|--add-host|h:10.0.0.1|"
      "--add-host|h:10.0.0.2|--ulimit|nofile=1:2|--network|host|--target|run|--shm-size|64|"
      "--platform|linux/arm64|--no-cache|--pull|--check|/src/web");
}

TEST(BuildCommandTest, AFileInTheComposeFileIsReadFromTheInput) {
  EXPECT_EQ(LineOf(CommandFor("{context: /s, dockerfile_inline: FROM a}")),
            "docker|build|--tag|shop-web|--file|-|/s");
}

TEST(BuildCommandTest, TheContentOfASecretIsNotAmongTheWords) {
  const auto command = CommandFor("{secrets: [a, b], ssh: [default]}", {}, DockerBuilder::kBuiltIn,
                                  "secrets: {a: {file: 'x,y'}, b: {environment: TOKEN}}\n");
  ASSERT_TRUE(command.ok()) << command.status();
  EXPECT_THAT(LineOf(command), HasSubstr("|--secret|id=a,\"src=/shop/x,y\""
                                         "|--secret|id=b,env=KEELSON_BUILD_SECRET_0"
                                         "|--ssh|default|/shop"));
  EXPECT_THAT(command->variables, ElementsAre("KEELSON_BUILD_SECRET_0=hush"));
}

TEST(BuildCommandTest, WithoutBuildxAKeyThatOnlyAddsACacheIsLeftOutWithAWarning) {
  const std::string build = "{cache_to: [type=inline], provenance: false}";
  EXPECT_THAT(LineOf(CommandFor(build)), HasSubstr("|--cache-to=type=inline|--provenance=false|"));
  const auto command = CommandFor(build, {}, DockerBuilder::kBuiltIn);
  ASSERT_EQ(LineOf(command), "docker|build|--tag|shop-web|--file|/shop/Dockerfile|/shop");
  EXPECT_THAT(command->warnings, ElementsAre(HasSubstr("build.cache_to needs Docker 23")));
}

TEST(BuildCommandTest, WithoutBuildxAKeyThatChangesTheImageIsRefused) {
  EXPECT_THAT(LineOf(CommandFor("{additional_contexts: {a: b}}", {}, DockerBuilder::kBuiltIn)),
              HasSubstr("FAILED_PRECONDITION: build.additional_contexts needs Docker 23"));
}

TEST(BuildCommandTest, TheImageOfAServiceContextIsNotPulled) {
  const auto command = CommandFor("{additional_contexts: {a: 'service:x'}}", {.pull = true},
                                  DockerBuilder::kBuildx, "  x: {build: .}\n");
  ASSERT_EQ(LineOf(command),
            "docker|build|--tag|shop-web|--file|/shop/Dockerfile|"
            "--build-context=a=docker-image://shop-x|/shop");
  EXPECT_THAT(command->warnings, ElementsAre(HasSubstr("base images are not pulled")));
}

}  // namespace
}  // namespace keelson::control
