// The text that export writes and import reads; the quantiles of a load.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "kvctl/members/load.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<std::vector<client::KeyValue>> Read(const std::string& text) {
  std::vector<client::KeyValue> pairs;
  const absl::Status status = ReadExport(text, [&](client::KeyValue pair) {
    pairs.push_back(std::move(pair));
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return pairs;
}

TEST(ExportTest, AnyBytesComeBackFromLinesAndFromADocument) {
  const client::KeyValue odd{.key = std::string("\0\xff\n", 3), .value = "\"", .lease = 16};
  const client::KeyValue plain{.key = "a", .value = ""};
  const ExportHeader header{.revision = 7, .count = 2};
  const std::string lines =
      absl::StrCat(ToJson(header, false), "\n", PairToJson(odd), "\n", PairToJson(plain), "\n");
  const std::string document =
      absl::StrCat(ToJson(header, true), "\n", PairToJson(odd), ",\n", PairToJson(plain), "\n]}\n");
  for (const std::string& text : {lines, document}) {
    const auto pairs = Read(text);
    ASSERT_TRUE(pairs.ok()) << pairs.status();
    ASSERT_EQ(pairs->size(), 2u);
    EXPECT_EQ((*pairs)[0].key, odd.key);
    EXPECT_EQ((*pairs)[0].value, odd.value);
    EXPECT_EQ((*pairs)[0].lease, 16);
    EXPECT_EQ((*pairs)[1].key, "a");
  }
}

TEST(ExportTest, WhatGetPrintsIsReadToo) {
  const auto pairs = Read(
      R"({"header":{"revision":7},"kvs":[{"key":"YQ==","value":"MQ==","lease":"16"}],"count":1})");
  ASSERT_TRUE(pairs.ok()) << pairs.status();
  ASSERT_EQ(pairs->size(), 1u);
  EXPECT_EQ((*pairs)[0].lease, 16);
  EXPECT_EQ(Read(R"({"header":{"revision":7}})")->size(), 0u);
}

TEST(ExportTest, AnEmptyTextIsRefusedAndAnExportWithoutKeysIsNot) {
  for (const char* text : {"", " \n\n"}) {
    EXPECT_EQ(Read(text).status().message(),
              "there is nothing to import: was it cut off? (an export without keys has a header)");
  }
  EXPECT_EQ(Read(ToJson({.revision = 7}, false))->size(), 0u);
}

TEST(ExportTest, WhatIsWrongIsNamedWithItsLine) {
  const std::string good = "{\"key\":\"YQ==\"}\n";
  EXPECT_EQ(Read(good + "\n{\"key\":\"?\"}\n").status().message(),
            "line 3: pair 2: \"?\" is not base64");
  EXPECT_EQ(Read(good + "{\"key\" \"YQ==\"}\n").status().message(),
            "line 2: not JSON: a colon is missing near: \"YQ==\"}");
}

TEST(ExportTest, LinesThatAToolHasJoinedAreRead) {
  const std::string header = ToJson({.revision = 7, .count = 2}, false);
  EXPECT_EQ(Read("[" + header + ",{\"key\":\"YQ==\"},{\"key\":\"Yg==\"}]")->size(), 2u);
}

TEST(ExportTest, ThePairsOfADocumentArriveBeforeItsEndIsParsed) {
  for (const char* begin : {R"({"kvs":[)", "[", R"([{"kvs":[)"}) {
    int taken = 0;
    const absl::Status status =
        ReadExport(absl::StrCat(begin, R"({"key":"YQ=="},{"ke)"), [&](const client::KeyValue&) {
          ++taken;
          return absl::OkStatus();
        });
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    EXPECT_EQ(taken, 1) << begin;
  }
  EXPECT_EQ(Read(R"({"header":{"kvs":[{"key":"YQ=="}]}})")->size(), 0u);
}

TEST(ExportTest, AFailureToStoreIsNoFailureOfTheText) {
  const absl::Status status = ReadExport("{\"key\":\"YQ==\"}", [](const client::KeyValue&) {
    return absl::InvalidArgumentError("etcdserver: request is too large");
  });
  EXPECT_EQ(status.message(), "etcdserver: request is too large");
}

TEST(ExportTest, WhatIsCutOffOrMalformedIsRefused) {
  const std::string header = ToJson({.revision = 7, .count = 2}, false);
  for (const std::string& text :
       {header + "\n{\"key\":\"YQ==\"}\n", std::string("{\"key\":\"?\"}"),
        std::string("{\"value\":\"YQ==\"}"), std::string("{\"key\":\"\"}"),
        std::string("{\"key\":\"YQ==\",\"lease\":\"x\"}"), std::string("{\"format\":\"other\"}"),
        std::string("{\"key\":\"YQ==\""), std::string("key")}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Read(text).status())) << text;
  }
}

TEST(LoadTest, QuantilesAndTheDeviationAreOfWhatWasDone) {
  LoadResult result{.took = absl::Seconds(2), .latencies = {}};
  EXPECT_EQ(result.Quantile(0.5), absl::ZeroDuration());
  for (int i = 1; i <= 4; ++i) result.latencies.push_back(absl::Milliseconds(i * 10));
  EXPECT_EQ(result.Rate(), 2);
  EXPECT_EQ(result.Quantile(0.5), absl::Milliseconds(20));
  EXPECT_EQ(result.Quantile(0.51), absl::Milliseconds(30));
  EXPECT_EQ(result.Quantile(1), absl::Milliseconds(40));
  EXPECT_NEAR(absl::ToDoubleMilliseconds(result.StandardDeviation()), 11.18, 0.01);
}

}  // namespace
}  // namespace keelson::kvctl
