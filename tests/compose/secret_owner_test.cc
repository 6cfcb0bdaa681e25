// A private `mode` does not lock a service out of a secret that comes from a file.
#include "cluster/compose/pack.h"
#include "tests/compose/memory_files.h"

namespace keelson::compose {
namespace {

// The file belongs to user 1000. Returns the user who owns it in the container.
int64_t OwnerOfSecret(const std::string& keys, const std::string& use, uint32_t file_mode) {
  const std::map<std::string, std::string> files = {
      {"compose.yaml", "services:\n  web: {image: a, " + keys + "secrets: [{source: key, " + use +
                           "}]}\nsecrets: {key: {file: ./key}}\n"},
      {"key", "private"}};
  MemoryFiles disk = ShopFiles(files);
  disk.file_mode = file_mode;
  disk.file_uid = 1000;
  const model::MountSpec mount =
      Pack(LoadShop(files), disk).value().application.services.at("web")->mounts.at(0);
  return mount.owner ? mount.owner->uid : mount.uid;
}

TEST(SecretOwnerTest, ThePrivateSecretBelongsToTheUserOfTheService) {
  EXPECT_EQ(OwnerOfSecret("user: '7:7', ", "mode: 0400", 0644), 7);
}

TEST(SecretOwnerTest, WithoutANumericUserAPrivateFileKeepsItsOwner) {
  EXPECT_EQ(OwnerOfSecret("user: node, ", "mode: 0400", 0600), 1000);
  EXPECT_EQ(OwnerOfSecret("", "mode: 0400", 0644), 0);
}

TEST(SecretOwnerTest, AGivenOwnerAndAPublicModeChangeNothing) {
  EXPECT_EQ(OwnerOfSecret("user: '7', ", "mode: 0400, uid: '9'", 0600), 9);
  EXPECT_EQ(OwnerOfSecret("user: '7', ", "mode: 0444", 0600), 0);
}

}  // namespace
}  // namespace keelson::compose
