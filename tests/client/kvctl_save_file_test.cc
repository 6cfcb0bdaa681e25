// Where kvctl saves: only regular files are replaced.
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "kvctl/transfer/save_file.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

class SaveFileTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) const { return directory_.path() + "/" + name; }

  static std::string Contents(const std::string& path) {
    std::stringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
  }

  static void Save(const std::string& path, const std::string& text) {
    const auto file = SaveFile::Create(path);
    ASSERT_TRUE(file.ok()) << file.status();
    EXPECT_TRUE((*file)->Append(text).ok());
    EXPECT_TRUE((*file)->Commit().ok());
  }

  const keelson::testing::TempDir directory_;
};

TEST_F(SaveFileTest, ARegularFileIsReplacedOnceAllIsThere) {
  Save(Path("f"), "old");
  {
    const auto file = SaveFile::Create(Path("f"));
    ASSERT_TRUE(file.ok());
    EXPECT_TRUE((*file)->Append("half").ok());
  }
  EXPECT_EQ(Contents(Path("f")), "old");
  EXPECT_FALSE(std::filesystem::exists(Path("f.part")));
  Save(Path("f"), "new");
  EXPECT_EQ(Contents(Path("f")), "new");
}

TEST_F(SaveFileTest, APipeGetsTheBytesAndStaysAPipe) {
  ASSERT_EQ(mkfifo(Path("p").c_str(), 0600), 0);
  std::string read;
  std::thread reader([&] { read = Contents(Path("p")); });
  Save(Path("p"), "through");
  reader.join();
  EXPECT_EQ(read, "through");
  EXPECT_TRUE(std::filesystem::is_fifo(Path("p")));
}

TEST_F(SaveFileTest, ADeviceStaysOne) {
  // One of the test's own, as /dev/null is one.
  const bool made = mknod(Path("null").c_str(), S_IFCHR | 0600, makedev(1, 3)) == 0;
  if (!made || !std::ofstream(Path("null")).is_open()) GTEST_SKIP() << "no device can be made here";
  Save(Path("null"), "nothing");
  EXPECT_TRUE(std::filesystem::is_character_file(Path("null")));
  EXPECT_FALSE(std::filesystem::exists(Path("null.part")));
}

TEST_F(SaveFileTest, ALinkStaysOneAndItsTargetIsWritten) {
  std::filesystem::create_directory(Path("there"));
  std::filesystem::create_symlink("there/f", Path("link"));
  for (const char* text : {"new", "newer"}) {
    Save(Path("link"), text);
    EXPECT_TRUE(std::filesystem::is_symlink(Path("link")));
    EXPECT_EQ(Contents(Path("there/f")), text);
  }
}

TEST_F(SaveFileTest, ADashIsTheStandardOutput) {
  for (const char* name : {"-", "/dev/stdout"}) {
    std::ostringstream out;
    const auto file = SaveFile::Create(name, out);
    ASSERT_TRUE(file.ok());
    EXPECT_TRUE((*file)->Append("text").ok());
    EXPECT_TRUE((*file)->Commit().ok());
    EXPECT_EQ(out.str(), "text");
  }
}

}  // namespace
}  // namespace keelson::kvctl
