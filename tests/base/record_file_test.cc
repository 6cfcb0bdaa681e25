#include "base/record_file.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace keelson {
namespace {

struct ScannedRecords {
  std::vector<std::string> payloads;
  uint64_t end = 0;
  absl::Status status;
};

ScannedRecords ScanRecords(const std::string& file) {
  RecordFileReader reader([&file](uint64_t offset, size_t size) -> absl::StatusOr<std::string> {
    return file.substr(std::min<size_t>(offset, file.size()), size);
  });
  ScannedRecords scanned;
  auto next = reader.Next();
  for (; next.ok() && next->has_value(); next = reader.Next()) scanned.payloads.push_back(**next);
  scanned.end = reader.offset();
  scanned.status = next.status();
  return scanned;
}

std::string FileOfRecords(const std::vector<std::string>& payloads) {
  std::string file;
  for (const std::string& payload : payloads) file += FrameRecord(file.size(), payload);
  return file;
}

TEST(RecordFileTest, RecordsAreReadInOrder) {
  const std::vector<std::string> payloads = {"a", "", std::string(100000, 'x')};
  EXPECT_EQ(ScanRecords(FileOfRecords(payloads)).payloads, payloads);
}

TEST(RecordFileTest, AnAppendThatEndsAtAnyByteLeavesTheEarlierRecords) {
  const std::string file = FileOfRecords({"first", "second"});
  const size_t first_end = FileOfRecords({"first"}).size();
  for (size_t size = first_end; size < file.size(); ++size) {
    const ScannedRecords scanned = ScanRecords(file.substr(0, size));
    EXPECT_TRUE(scanned.status.ok()) << size;
    EXPECT_EQ(scanned.end, first_end) << size;
  }
}

TEST(RecordFileTest, ZerosAreTheEndOnlyIfNothingFollowsThem) {
  const std::string file = FileOfRecords({"first"}) + std::string(200000, '\0');
  EXPECT_TRUE(ScanRecords(file).status.ok());
  EXPECT_TRUE(absl::IsDataLoss(ScanRecords(file + "x").status));
}

TEST(RecordFileTest, EveryFlippedBitIsDamage) {
  const std::string file = FileOfRecords({"first", "second", "third"});
  for (size_t bit = 0; bit < file.size() * 8; ++bit) {
    std::string flipped = file;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_TRUE(absl::IsDataLoss(ScanRecords(flipped).status)) << bit;
  }
}

TEST(RecordFileTest, AMissingRecordIsDamage) {
  const std::string file = FileOfRecords({"first", "second"});
  EXPECT_TRUE(absl::IsDataLoss(ScanRecords(file.substr(FileOfRecords({"first"}).size())).status));
}

}  // namespace
}  // namespace keelson
