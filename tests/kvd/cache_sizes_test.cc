#include "server/kvd/cache_sizes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/kvd/flags.h"

namespace keelson::server {
namespace {

TEST(CacheSizesTest, VersionsGetFourFifthsOfAGivenSize) {
  NodeOptions options;
  ASSERT_EQ(SetCacheSizes(500 << 20, 1000 << 20, options), absl::OkStatus());
  EXPECT_EQ(options.recent_bytes, 400u << 20);
  EXPECT_EQ(options.block_cache_bytes, 100u << 20);
}

TEST(CacheSizesTest, TheDefaultIsAnEighthOfTheLimitUpTo160MiB) {
  NodeOptions options;
  ASSERT_EQ(SetCacheSizes(0, 512 << 20, options), absl::OkStatus());
  EXPECT_EQ(options.recent_bytes + options.block_cache_bytes, 64u << 20);
  ASSERT_EQ(SetCacheSizes(0, UINT64_MAX, options), absl::OkStatus());
  EXPECT_EQ(options.recent_bytes + options.block_cache_bytes, 160u << 20);
}

TEST(CacheSizesTest, MoreThanHalfOfTheLimitIsRefusedWithTheLargestSize) {
  NodeOptions options;
  EXPECT_THAT(SetCacheSizes((256 << 20) + 1, 512 << 20, options).ToString(),
              ::testing::ContainsRegex("--cache-bytes.* 512 MiB .* at most 268435456"));
}

TEST(CacheSizesTest, TheFlagRefusesLessThanOneMiB) {
  EXPECT_EQ(ParseFlags({"--cache-bytes=1048576"}, {}).value().cache_bytes, 1 << 20);
  for (const char* flag : {"--cache-bytes=512", "--cache-bytes=-1"}) {
    EXPECT_THAT(ParseFlags({flag}, {}).status().ToString(),
                ::testing::HasSubstr("at least 1048576 bytes"));
  }
}

}  // namespace
}  // namespace keelson::server
