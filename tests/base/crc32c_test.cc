#include "base/crc32c.h"

#include <gtest/gtest.h>

#include <numeric>
#include <string>

namespace keelson {
namespace {

uint32_t Crc32cBitByBit(std::string_view data) {
  uint32_t crc = ~0U;
  for (const char byte : data) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * 0x82f63b78);
  }
  return ~crc;
}

TEST(Crc32cTest, MatchesTheExamplesOfRfc3720) {
  EXPECT_EQ(Crc32c(std::string(32, '\0')), 0x8a9136aaU);
  EXPECT_EQ(Crc32c(std::string(32, '\xff')), 0x62a8ab43U);
}

TEST(Crc32cTest, ContinuesFromEveryLengthAndAlignment) {
  std::string bytes(41, '\0');
  std::iota(bytes.begin(), bytes.end(), 110);
  const std::string_view data = bytes;
  for (size_t cut = 0; cut <= data.size(); ++cut) {
    const uint32_t first = Crc32c(data.substr(0, cut));
    EXPECT_EQ(first, Crc32cBitByBit(data.substr(0, cut))) << cut;
    EXPECT_EQ(Crc32c(data.substr(cut), first), Crc32cBitByBit(data)) << cut;
  }
}

}  // namespace
}  // namespace keelson
