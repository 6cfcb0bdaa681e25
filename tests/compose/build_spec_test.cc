// What the `build` section of a service refers to: paths, secrets and other services.
#include "cluster/compose/pack.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/compose/memory_files.h"

namespace keelson::compose {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

absl::StatusOr<BuildSpec> BuildOfWeb(const std::map<std::string, std::string>& files) {
  MemoryFiles disk = ShopFiles(files);
  const auto package = Pack(LoadShop(files), disk);
  if (!package.ok()) return package.status();
  for (const Build& build : package->builds) {
    if (build.service == "web") return build.spec;
  }
  return absl::NotFoundError("web has no build");
}

std::string BuildRefusal(const std::string& services) {
  return std::string(BuildOfWeb({{"compose.yaml", "services:\n" + services}}).status().message());
}

TEST(BuildSpecTest, AttestationsAndCacheFiltersAreAcceptedWithoutANotice) {
  const std::map<std::string, std::string> files = {
      {"compose.yaml",
       "services:\n  web:\n    build: {sbom: true, provenance: mode=max, no_cache_filter: [a]}\n"}};
  EXPECT_TRUE(LoadShop(files).notices.empty());
  const auto spec = BuildOfWeb(files);
  ASSERT_TRUE(spec.ok()) << spec.status();
  EXPECT_EQ(spec->sbom, "true");
  EXPECT_EQ(spec->provenance, "mode=max");
  EXPECT_THAT(spec->no_cache_filter, ElementsAre("a"));
}

TEST(BuildSpecTest, ContextsAndKeysAreRelativeToTheFileThatNamesThem) {
  const auto spec = BuildOfWeb(
      {{"compose.yaml", "include: [sub/compose.yaml]\n"},
       {"sub/compose.yaml",
        "services:\n  web:\n    build:\n      context: .\n      ssh: [default, deploy=keys/id]\n"
        "      additional_contexts: {docs: docs, tool: 'docker-image://tool:1'}\n"}});
  ASSERT_TRUE(spec.ok()) << spec.status();
  EXPECT_THAT(spec->ssh, ElementsAre(Pair("default", ""), Pair("deploy", "/shop/sub/keys/id")));
  EXPECT_THAT(spec->additional_contexts,
              ElementsAre(Pair("docs", "/shop/sub/docs"), Pair("tool", "docker-image://tool:1")));
}

TEST(BuildSpecTest, AServiceContextBecomesTheImageOfThatService) {
  const auto spec =
      BuildOfWeb({{"compose.yaml",
                   "services:\n  a: {build: a}\n  b: {build: b, image: 'own:1'}\n"
                   "  web: {build: {additional_contexts: ['x=service:a', 'y=service:b']}}\n"}});
  ASSERT_TRUE(spec.ok()) << spec.status();
  EXPECT_THAT(spec->additional_contexts,
              ElementsAre(Pair("x", "docker-image://shop-a"), Pair("y", "docker-image://own:1")));
  EXPECT_THAT(spec->context_services, ElementsAre("a", "b"));
}

TEST(BuildSpecTest, AServiceContextThatCannotBeBuiltIsRefused) {
  const std::string web = "  web: {build: {additional_contexts: {x: 'service:a'}}}\n";
  EXPECT_THAT(BuildRefusal(web), HasSubstr("web.build.additional_contexts: a is not a service"));
  EXPECT_THAT(BuildRefusal(web + "  a: {image: a}\n"), HasSubstr("a has no `build`"));
  EXPECT_THAT(BuildRefusal(web + "  a: {build: {additional_contexts: {x: 'service:web'}}}\n"),
              HasSubstr("web -> a -> web"));
}

TEST(BuildSpecTest, ASecretOfABuildIsResolvedButNotShipped) {
  const std::map<std::string, std::string> files = {
      {".env", "TOKEN=hush\n"},
      {"key.txt", "key"},
      {"compose.yaml",
       "services:\n  web: {build: {secrets: [key, {source: token, target: npm}]}}\n"
       "secrets: {key: {file: key.txt}, token: {environment: TOKEN}}\n"}};
  MemoryFiles disk = ShopFiles(files);
  const auto package = Pack(LoadShop(files), disk);
  ASSERT_TRUE(package.ok()) << package.status();
  EXPECT_TRUE(package->files.empty());
  const std::vector<BuildSecret>& secrets = package->builds.at(0).spec.secrets;
  ASSERT_EQ(secrets.size(), 2U);
  EXPECT_EQ(secrets[0].id + " " + secrets[0].file.value_or(""), "key /shop/key.txt");
  EXPECT_EQ(secrets[1].id + " " + secrets[1].content, "npm hush");
}

TEST(BuildSpecTest, AnUndefinedSecretIsRefused) {
  EXPECT_THAT(BuildRefusal("  web: {build: {secrets: [key]}}\n"),
              HasSubstr("web.build.secrets: there is no secret \"key\""));
}

}  // namespace
}  // namespace keelson::compose
