// Keelson's own keys: wrong values, wrong names and wrong places.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/compose/keys_extensions.h"
#include "cluster/compose/pack.h"
#include "tests/compose/memory_files.h"

namespace keelson::compose {
namespace {

// `keys` belong to the service "w", and `top` stands at the top level.
std::map<std::string, std::string> FileWith(const std::string& keys, const std::string& top = "") {
  return {{"compose.yaml", absl::StrCat("services:\n  w: {image: a, ", keys, "}\n", top)}};
}

absl::StatusOr<Package> PackWith(const std::string& keys, const std::string& top = "") {
  MemoryFiles disk = ShopFiles(FileWith(keys, top));
  return Pack(LoadShop(FileWith(keys, top)), disk);
}

std::string NoticesWith(const std::string& keys, const std::string& top = "") {
  std::string texts;
  for (const Notice& notice : LoadShop(FileWith(keys, top)).notices) texts += notice.Text();
  return texts;
}

TEST(ExtensionsTest, ASwitchMayComeFromAVariable) {
  for (const char* const value : {"'${P:-true}'", "yes"}) {
    const auto package = PackWith(absl::StrCat("x-proxy-protocol: ", value));
    ASSERT_TRUE(package.ok()) << package.status();
    EXPECT_TRUE(package->application.services.at("w")->proxy_protocol) << value;
  }
  EXPECT_THAT(WrongInShop(FileWith("x-proxy-protocol: maybe")),
              ::testing::HasSubstr("true or false"));
}

TEST(ExtensionsTest, ASingleTolerationNeedsNoList) {
  EXPECT_THAT(PackWith("x-tolerations: gpu")->application.services.at("w")->tolerations,
              ::testing::ElementsAre("gpu"));
}

TEST(ExtensionsTest, AMisspeltOrMisplacedKeyIsReportedWithItsCorrection) {
  EXPECT_EQ(NoticesWith("", "x-backups: {target: nas}"),
            "compose.yaml:3: x-backups has no effect; did you mean x-backup?");
  EXPECT_EQ(NoticesWith("deploy: {x-exclusive: true}"),
            "compose.yaml:2: services.w.deploy.x-exclusive has no effect; x-exclusive belongs "
            "directly below the service");
  EXPECT_THAT(NoticesWith("x-backup: true"),
              ::testing::HasSubstr("`volumes`, or at the top level"));
  EXPECT_THAT(NoticesWith("", "x-ports: [a.test:80]"), ::testing::HasSubstr("below the service"));
}

TEST(ExtensionsTest, AnAnchorAtTheTopLevelMayHaveAnyName) {
  EXPECT_EQ(NoticesWith("", "x-ports: &ports ['80']\nx-service: &service {init: true}"), "");
}

TEST(ExtensionsTest, APriorityBeyondItsRangeIsReported) {
  EXPECT_EQ(NoticesWith("x-priority: 500"),
            "compose.yaml:2: services.w.x-priority goes from 0 to 100, so 500 counts as 100");
}

// A reader that meets an unknown field lists its own after "keys", "fields" or "those are".
std::set<std::string> FieldsOfReader(const std::string& keys, const std::string& top) {
  const std::string message(PackWith(keys, top).status().message());
  const std::string line = message.substr(0, message.find('\n'));
  std::set<std::string> fields;
  for (const absl::string_view word :
       absl::StrSplit(line, absl::ByAnyChar(", "), absl::SkipEmpty())) {
    if (word != "and") fields.emplace(word);
    if (word == "keys" || word == "fields" || word == "are") fields.clear();
  }
  return fields;
}

TEST(ExtensionsTest, TheTableHasTheFieldsThatTheReadersAccept) {
  const auto expect = [](const Key& key, const std::string& keys, const std::string& top) {
    std::set<std::string> in_table;
    for (const Key& field : key.fields) in_table.insert(field.name);
    EXPECT_EQ(FieldsOfReader(keys, top), in_table) << key.name;
  };
  for (const Key& key : RowOf(FileKey(), "services")->keys) {
    if (key.fields.count > 0) expect(key, absl::StrCat(key.name, ": {odd: 1}"), "");
  }
  expect(kApplicationBackupKey, "", "x-backup: {target: t, odd: 1}");
  expect(kVolumeBackupKey, "volumes: ['v:/v']", "volumes: {v: {x-backup: {odd: 1}}}");
  expect(kTemplateKey, "configs: [c]", "configs: {c: {content: a, x-template: {odd: 1}}}");
}

}  // namespace
}  // namespace keelson::compose
