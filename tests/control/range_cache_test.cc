// A second read of a large range is as current as the first, and downloads less.
#include "cluster/control/range_cache.h"

#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class RangeCacheTest : public ControlTest {
 protected:
  static constexpr size_t kValueBytes = 5000;

  void PutEach(const std::string& names, char filling) {
    for (const char name : names)
      Value(
          client_.kv().PutAsync(std::string("/large/") + name, std::string(kValueBytes, filling)));
  }
  // Returns the name and the filling of each pair.
  std::string ReadCached(int64_t revision = 0) {
    std::string text;
    const auto range = client::KeyRange::Prefix("/large/");
    for (const auto& pair : Value(cache_.Read(client_.kv(), range, revision, {})))
      text += {pair.key.back(), pair.value.at(kValueBytes - 1)};
    return text;
  }

  RangeCache cache_;
};

TEST_F(RangeCacheTest, OnlyChangedAndNewValuesAreDownloadedAgain) {
  PutEach("abde", '1');
  ASSERT_EQ(ReadCached(), "a1b1d1e1");
  PutEach("bc", '2');
  Value(client_.kv().DeleteAsync(client::KeyRange::Key("/large/d")));
  way_->received_bytes = 0;
  EXPECT_EQ(ReadCached(), "a1b2c2e1");
  EXPECT_LT(way_->received_bytes, 3 * kValueBytes);
}

TEST_F(RangeCacheTest, ManyChangesAllArrive) {
  PutEach("abcdef", '1');
  ASSERT_EQ(ReadCached(), "a1b1c1d1e1f1");
  PutEach("abcde", '2');
  EXPECT_EQ(ReadCached(), "a2b2c2d2e2f1");
}

TEST_F(RangeCacheTest, AnEarlierRevisionHasItsOwnValues) {
  PutEach("ab", '1');
  const int64_t earlier = Value(client_.kv().PutAsync("/other", "")).header.revision;
  PutEach("bc", '2');
  ASSERT_EQ(ReadCached(), "a1b2c2");
  EXPECT_EQ(ReadCached(earlier), "a1b1");
}

}  // namespace
}  // namespace keelson::control
