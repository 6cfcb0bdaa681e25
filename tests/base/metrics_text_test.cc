#include "base/metrics_text.h"

#include <gtest/gtest.h>

namespace keelson {
namespace {

TEST(MetricsTextTest, SamplesOfOneMetricShareATypeLine) {
  MetricsPage page;
  page.Gauge("load", 0.25, MetricLabel("cpu", "0"));
  page.Gauge("load", 1234567.5, MetricLabel("cpu", "1"));
  page.Counter("bytes_total", UINT64_MAX);
  EXPECT_EQ(page.Take(), R"(# TYPE load gauge
load{cpu="0"} 0.25
load{cpu="1"} 1234567.5
# TYPE bytes_total counter
bytes_total 18446744073709551615
)");
}

TEST(MetricsTextTest, BucketsAreCumulative) {
  MetricsPage page;
  page.Histogram("wait", {.buckets = {{0.001, 2}, {0.002, 3}}, .count = 6, .sum = 1.5}, "a=\"b\"");
  EXPECT_EQ(page.Take(), R"(# TYPE wait histogram
wait_bucket{a="b",le="0.001"} 2
wait_bucket{a="b",le="0.002"} 5
wait_bucket{a="b",le="+Inf"} 6
wait_sum{a="b"} 1.5
wait_count{a="b"} 6
)");
}

TEST(MetricsTextTest, ALabelValueCannotEndItsLine) {
  EXPECT_EQ(MetricLabel("name", "a\"\n\\"), R"(name="a\"\n\\")");
}

}  // namespace
}  // namespace keelson
