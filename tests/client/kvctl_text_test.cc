#include <gtest/gtest.h>

#include <sstream>

#include "base/json.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/output/table.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using Words = std::vector<std::string>;

TEST(SplitWordsTest, QuotesKeepBlanksAndDoubleOnesTakeEscapes) {
  EXPECT_EQ(*SplitWords("put key  value"), (Words{"put", "key", "value"}));
  EXPECT_EQ(*SplitWords(R"(put "a b" 'c "d"' "e\"\x41\n")"),
            (Words{"put", "a b", "c \"d\"", "e\"A\n"}));
  EXPECT_EQ(*SplitWords("put \"\" ''"), (Words{"put", "", ""}));
  EXPECT_TRUE(SplitWords("   ")->empty());
}

TEST(SplitWordsTest, AnOpenQuoteIsAnError) {
  EXPECT_FALSE(SplitWords("put \"a").ok());
  EXPECT_FALSE(SplitWords("put 'a").ok());
  EXPECT_FALSE(SplitWords("put \"a\\").ok());
  EXPECT_FALSE(SplitWords("put \"\\q\"").ok());
}

TEST(TextTest, IdsAreHexadecimal) {
  EXPECT_EQ(HexId(0x694d77aa9e38260f), "694d77aa9e38260f");
  EXPECT_EQ(LeaseText(0x94d77aa9e38260f), "094d77aa9e38260f");
  EXPECT_EQ(*ParseLeaseId("694d77aa9e38260f"), 0x694d77aa9e38260f);
  EXPECT_EQ(*ParseLeaseId("A"), 10);
  EXPECT_EQ(ParseMemberId("8e9e05c52164694d"), 0x8e9e05c52164694d);
  EXPECT_EQ(ParseMemberId("0x8E9E05C52164694D"), 0x8e9e05c52164694d);
  for (const char* text : {"", "0x", "xyz", "-1", "694d77aa9e38260f0", "99999999999999999999"}) {
    EXPECT_FALSE(ParseLeaseId(text).ok()) << text;
    EXPECT_FALSE(ParseMemberId(text).has_value()) << text;
  }
}

TEST(TextTest, TheNumberThatJsonHasForAnIdIsTakenBack) {
  EXPECT_EQ(ParseMemberId("10276657743932975437"), 0x8e9e05c52164694d);
  EXPECT_EQ(*ParseLeaseId("7587862072897379855"), 7587862072897379855);
}

TEST(TextTest, AFailureNamesAnAddressOnce) {
  EXPECT_EQ(
      FailureOf("http://127.0.0.1:1",
                "no member could be reached at 127.0.0.1:1 within 100ms: failed to connect to "
                "all addresses; last error: UNKNOWN: ipv4:127.0.0.1:1: Failed to connect to "
                "remote host: Connection refused"),
      "no member could be reached at 127.0.0.1:1 within 100ms: Connection refused");
  EXPECT_EQ(FailureOf("m1", "ipv4:127.0.0.1:1: Connection refused"), "m1: Connection refused");
  EXPECT_EQ(PlainFailure("no member could be reached at unix:/s within 2s: unix:/s: No such file"),
            "no member could be reached at unix:/s within 2s: No such file");
  EXPECT_EQ(PlainFailure("no member could be reached at h:1 within 2s: DNS resolution failed for "
                         "h:1: C-ares status is not ARES_SUCCESS qtype=A name=h is_balancer=0: "
                         "Domain name not found"),
            "no member could be reached at h:1 within 2s: DNS: Domain name not found");
  EXPECT_EQ(FailureBeside("http://h:1", "no member could be reached at h:1 within 2s: refused"),
            "no member could be reached within 2s: refused");
  for (const char* text : {"no answer from unix:/s within 2s: too late", "etcdserver: no leader"}) {
    EXPECT_EQ(PlainFailure(text), text);
  }
}

TEST(AddressesTest, PastedListsAreRead) {
  const Words three = {"a:1", "b:2", "c:3"};
  for (const std::string text : {"a:1,b:2,c:3", "a:1, b:2, c:3,", "a:1;b:2; c:3", " a:1 b:2\tc:3\n",
                                 "[a:1 b:2 c:3]", "[\"a:1\", \"b:2\", \"c:3\"]",
                                 "\xe2\x80\x9c"
                                 "a:1,b:2,c:3\xe2\x80\x9d",
                                 "a:1,\xc2\xa0"
                                 "b:2,\xe2\x80\x8b"
                                 "c:3",
                                 "'a:1','b:2','c:3'"}) {
    EXPECT_EQ(*ReadEndpoints({text}), three) << text;
  }
  EXPECT_EQ(*ReadEndpoints({"HTTP://Host:1"}), (Words{"http://Host:1"}));
  EXPECT_EQ(*ReadEndpoints({"[[::1]:1,[fe80::1%eth0]:2]"}), (Words{"[::1]:1", "[fe80::1%eth0]:2"}));
  EXPECT_EQ(*ReadEndpoints({"unix:///run/a:b", "[::1]:2379"}),
            (Words{"unix:///run/a:b", "[::1]:2379"}));
  EXPECT_TRUE(ReadEndpoints({" , ;"})->empty());
}

TEST(AddressesTest, AnIpv6AddressWithoutBracketsIsRefusedWithTheRightForm) {
  for (const char* text : {"::1", "::1:2379", "http://fe80::1:2379"}) {
    const auto read = ReadEndpoints({text});
    ASSERT_FALSE(read.ok()) << text;
    EXPECT_NE(read.status().message().find("such as [::1]:2379"), std::string::npos);
  }
}

TEST(TextTest, BytesTimesAndQuotesReadWell) {
  EXPECT_EQ(HumanBytes(999), "999 B");
  EXPECT_EQ(HumanBytes(20480), "20 kB");
  EXPECT_EQ(HumanBytes(2147483648), "2.1 GB");
  EXPECT_EQ(HumanDuration(absl::Nanoseconds(1402638)), "1.402ms");
  EXPECT_EQ(HexBytes("fo\x01"), "\\x66\\x6f\\x01");
  EXPECT_EQ(Quoted("a\"b\n\xff\xc3\xa9"), "\"a\\\"b\\n\\xff\xc3\xa9\"");
}

TEST(JsonTest, StringsAreEscapedAndNeverInvalid) {
  EXPECT_EQ(JsonString("a\"b\\c\n\x01"), "\"a\\\"b\\\\c\\n\\u0001\"");
  EXPECT_EQ(JsonString("\xc3\xa9"), "\"\xc3\xa9\"");
  EXPECT_EQ(JsonString("a\xff"), "\"a\xef\xbf\xbd\"");
  EXPECT_EQ(JsonString("\xe2\x82"), "\"\xef\xbf\xbd\xef\xbf\xbd\"");
}

TEST(JsonTest, ObjectsKeepTheOrderAndLeaveOutWhatIsEmpty) {
  EXPECT_EQ(JsonObject().Int("b", -1).SomeInt("z", 0).SomeBytes("a", "foo").Done(),
            R"({"b":-1,"a":"Zm9v"})");
  EXPECT_EQ(JsonObject().Uint("m", 18446744073709551615u).Bool("t", false).Done(),
            R"({"m":18446744073709551615,"t":false})");
  EXPECT_EQ(JsonObject().Done(), "{}");
  EXPECT_EQ(JsonArray().Raw("1").Raw("{}").Done(), "[1,{}]");
}

TEST(TableTest, ColumnsAreAlignedByWhatIsSeen) {
  Table table({"A", "LONG NAME", "C"});
  table.Row({"\xc3\xa9t\xc3\xa9", "x", ""});
  table.Row({"b", "y", "z"});
  std::ostringstream out;
  table.Print(/*colour=*/false, out);
  EXPECT_EQ(out.str(),
            "A    LONG NAME  C\n"
            "\xc3\xa9t\xc3\xa9  x\n"
            "b    y          z\n");
}

}  // namespace
}  // namespace keelson::kvctl
