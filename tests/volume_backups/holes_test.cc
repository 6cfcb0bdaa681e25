#include "cluster/backup/holes.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/files.h"
#include "cluster/drivers/rsync/listing.h"
#include "tests/harness/temp_dir.h"

namespace keelson::backup {
namespace {

TEST(HolesTest, ZerosGiveUpTheirSpaceAndTheFileKeepsItsContentAndTime) {
  const testing::TempDir tree;
  const std::string path = tree.path() + "/file";
  for (const size_t size : {4 << 20, (4 << 20) + 1}) {
    std::string content(size, '\0');
    content[(1 << 20) - 1] = content[2 << 20] = 'x';
    content.back() = static_cast<char>(size % 2);
    std::ofstream(path) << content;
    const auto time = std::filesystem::last_write_time(path) - std::chrono::hours(1);
    std::filesystem::last_write_time(path, time);
    ASSERT_EQ(DigHoles(tree.path(), [] { return false; }), absl::OkStatus());
    EXPECT_LT(rsync::List(path, rsync::Writers::kStopped)->bytes, 512 << 10);
    EXPECT_TRUE(ReadFileContent(path).value_or("") == content);
    EXPECT_TRUE(std::filesystem::last_write_time(path) == time);
  }
}

}  // namespace
}  // namespace keelson::backup
