// Plays every file of tests/raft/transcripts and compares. After a change that is meant:
//   KEELSON_REWRITE_GOLDEN=1 raft_transcript_test      (from the root of the repository)
// Then read the difference.
#include "tests/raft/transcript.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace keelson::raft::testing {
namespace {

constexpr const char* kFolder = "tests/raft/transcripts";

std::string ReadFile(const std::filesystem::path& path) {
  std::ifstream in(path);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

std::vector<std::filesystem::path> Files() {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(kFolder)) {
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  }
  std::sort(files.begin(), files.end());
  return files;
}

TEST(Transcripts, PlayAsWritten) {
  const std::vector<std::filesystem::path> files = Files();
  ASSERT_GE(files.size(), 8u);
  for (const auto& file : files) {
    SCOPED_TRACE(file);
    const std::string text = ReadFile(file);
    const std::string played = Transcript().Play(text);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    if (std::getenv("KEELSON_REWRITE_GOLDEN") != nullptr) std::ofstream(file) << played;
    EXPECT_EQ(played, ReadFile(file));
  }
}

}  // namespace
}  // namespace keelson::raft::testing
