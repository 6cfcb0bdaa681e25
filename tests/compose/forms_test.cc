// The small languages inside of compose files: variables, .env, commands, sizes, short forms.
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "cluster/compose/dotenv.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/text.h"
#include "cluster/compose/to_json.h"
#include "cluster/compose/units.h"
#include "cluster/compose/words.h"

namespace keelson::compose {
namespace {

std::string Filled(const std::string& text, const Variables& variables = {{"A", "a"}, {"E", ""}}) {
  Lookup lookup = LookupIn(variables);
  const auto filled = Interpolate(text, &lookup);
  return filled.ok() ? *filled : "! " + std::string(filled.status().message());
}

TEST(TemplateTest, EachFormOfAVariableIsKnown) {
  const std::pair<const char*, const char*> expected[] = {
      {"$A-${A}", "a-a"},
      {"$$A $${A}", "$A ${A}"},
      {"${X:-d}${X-d}", "dd"},
      {"${E:-d}${E-d}", "d"},
      {"${A:+r}${A+r}", "rr"},
      {"${E:+r}${E+r}", "r"},
      {"${X:+r}", ""},
      {"${X:-${E:-${A}b}}", "ab"},
      {"${X:-{\"a\": {}}}", "{\"a\": {}}"},
      {"$5 (costs) $", "$5 (costs) $"},
      {"${A:?no}", "a"},
      {"${X:-a:b-c?d}", "a:b-c?d"},
      {"$Ab.$A.b", ".a.b"},
      {"${A:-${X:?never asked}}", "a"},
  };
  for (const auto& [text, filled] : expected) EXPECT_EQ(Filled(text), filled) << text;
}

TEST(TemplateTest, WhatIsDemandedAndWhatIsNoVariableIsTold) {
  EXPECT_EQ(Filled("${X:?set $A}"), "! the variable X has to be set: set a");
  EXPECT_EQ(Filled("${X?}"), "! the variable X has to be set");
  EXPECT_EQ(Filled("a ${A b"), "! \"${A b\" is not a variable; write $$ for a literal dollar sign");
  EXPECT_EQ(Filled("${1}").substr(0, 8), "! \"${1}\"");
}

TEST(TemplateTest, VariablesThatDoubleOneAnotherComeToAnEnd) {
  const Variables large = {{"L", std::string(1 << 20, 'x')}};
  std::string text;
  for (int i = 0; i < 100; ++i) text += "$L";
  EXPECT_EQ(Filled(text, large), "! the text is too long after its variables are replaced");
}

// "NAME=value" for each, with line ends as |.
std::string VariablesIn(const std::string& text, const Variables& outer = {{"OUT", "side"}}) {
  Variables variables;
  const Lookup lookup = LookupIn(outer);
  const auto status = ReadVariables(text, lookup, &variables);
  if (!status.ok()) return std::string(status.message());
  return absl::StrJoin(variables, " ", absl::PairFormatter("="));
}

TEST(DotEnvTest, ValuesAreTakenAsComposeTakesThem) {
  const std::pair<const char*, const char*> expected[] = {
      {"A=1\nB = two words \n", "A=1 B=two words"},
      {"# no\n\nexport A=1 # comment\nB=x#y\n", "A=1 B=x#y"},
      {"A='$OUT \\n'\nB=\"$OUT \\$x\\t\\\"\"\n", "A=$OUT \\n B=side $x\t\""},
      {"A=a\nB=${A}b\nA=c\n", "A=c B=ab"},
      {"A=\"one\ntwo\"\nB: yaml\n", "A=one\ntwo B=yaml"},
      {"OUT\nNOWHERE\nA=1", "A=1 OUT=side"},
      {"A=\nB=\"\" # c\n", "A= B="},
      {"a.b-c[0]=1", "a.b-c[0]=1"},
  };
  for (const auto& [text, variables] : expected) EXPECT_EQ(VariablesIn(text), variables) << text;
}

TEST(DotEnvTest, MistakesAreToldWithTheirLine) {
  EXPECT_EQ(VariablesIn("A=1\nB C=2\n"),
            "line 2: \"B C\" is not a valid name, because it contains a space");
  EXPECT_EQ(VariablesIn("A=1\n\nB=\"x\n"), "line 3: the quote \" is not closed");
  EXPECT_EQ(VariablesIn("A!=1\n"), "line 1: \"A!\" is not a valid variable name");
  EXPECT_EQ(VariablesIn("A=${B\n"),
            "line 1: \"${B\" is not a variable; write $$ for a literal dollar sign");
}

std::string Split(const std::string& text) {
  const auto words = SplitCommand(text);
  if (!words.ok()) return "! " + std::string(words.status().message());
  return absl::StrJoin(words->words, "|") + (words->rest.empty() ? "" : " & " + words->rest);
}

TEST(WordsTest, ACommandIsSplitAsAShellWould) {
  EXPECT_EQ(Split("a  'b c' \"d e\" f\\ g ''"), "a|b c|d e|f g|");
  EXPECT_EQ(Split("sh -c 'a && b'"), "sh|-c|a && b");
  EXPECT_EQ(Split("a --x=\"1 2\"'3'"), "a|--x=1 23");
  EXPECT_EQ(Split("echo $(date +%s) `id -u`"), "echo|$(date +%s)|`id -u`");
  EXPECT_EQ(Split(""), "");
}

TEST(WordsTest, WhatNeedsAShellIsToldApart) {
  EXPECT_EQ(Split("a && b"), "a & && b");
  EXPECT_EQ(Split("a 2>file"), "a & >file");
  EXPECT_EQ(Split("a 'b"), "! has no closing '");
  EXPECT_EQ(Split("a (b)"), "! has a ( outside of quotes");
}

TEST(UnitsTest, SizesAndTimesHaveTheirUnits) {
  EXPECT_EQ(ParseSize("512m"), 512 << 20);
  EXPECT_EQ(ParseSize("1.5 GiB"), 1536LL << 20);
  EXPECT_EQ(ParseSize("64kb"), 64 << 10);
  EXPECT_EQ(ParseSize("10"), 10);
  for (const char* bad : {"", "m", "1mm", "-1", "1e9", "1.2.3", "99999999p"}) {
    EXPECT_EQ(ParseSize(bad), std::nullopt) << bad;
  }
  EXPECT_EQ(ParseTime("1m30s"), 90'000'000'000);
  EXPECT_EQ(ParseTime("1.5h"), 5'400'000'000'000);
  EXPECT_EQ(ParseTime("250ms"), 250'000'000);
  EXPECT_EQ(ParseTime("0"), 0);
  for (const char* bad : {"", "5", "s", "1x", "1m 30s", "-1s"}) {
    EXPECT_EQ(ParseTime(bad), std::nullopt) << bad;
  }
  EXPECT_EQ(ParseMode("0440"), 0440);
  EXPECT_EQ(ParseMode("9"), std::nullopt);
}

// The long forms as JSON, or what is wrong.
std::string Long(LongForm (*lengthen)(const Node&), const std::string& brief) {
  const LongForm form = lengthen({.kind = Node::Kind::kText, .text = brief});
  if (!form.error.empty()) return "! " + form.error;
  std::vector<std::string> texts;
  texts.reserve(form.nodes.size());
  for (const Node& node : form.nodes) texts.push_back(ToJson(ToJsonValue(node)));
  return absl::StrJoin(texts, " ");
}

TEST(ShortFormsTest, PortsMayHaveAnAddressARangeAndAProtocol) {
  EXPECT_EQ(Long(LongPort, "80"), R"({"target":80,"protocol":"tcp","mode":"ingress"})");
  EXPECT_EQ(
      Long(LongPort, "[::1]:8080:80/UDP"),
      R"({"target":80,"published":"8080","host_ip":"::1","protocol":"udp","mode":"ingress"})");
  EXPECT_EQ(Long(LongPort, "8000-8001:80-81"),
            R"({"target":80,"published":"8000","protocol":"tcp","mode":"ingress"} )"
            R"({"target":81,"published":"8001","protocol":"tcp","mode":"ingress"})");
  EXPECT_EQ(Long(LongPort, "8000-8010:80"),
            R"({"target":80,"published":"8000-8010","protocol":"tcp","mode":"ingress"})");
  EXPECT_EQ(Long(LongPort, "1-2:80-90"), "! has two ranges of different lengths");
  EXPECT_EQ(Long(LongPort, "80/ftp"), "! there is no protocol ftp; use tcp, udp or sctp");
  for (const char* bad : {"", "web", "80:", "99999:80", "90-80"}) {
    EXPECT_EQ(Long(LongPort, bad).substr(0, 9), "! must be") << bad;
  }
}

TEST(ShortFormsTest, AVolumeIsAPathOrAName) {
  EXPECT_EQ(Long(LongVolume, "/data"), R"({"type":"volume","target":"/data"})");
  EXPECT_EQ(Long(LongVolume, "db:/data:ro,nocopy"),
            R"({"type":"volume","source":"db","target":"/data","read_only":true,)"
            R"("volume":{"nocopy":true}})");
  EXPECT_EQ(Long(LongVolume, "./a:/b:Z"), R"({"type":"bind","source":"./a","target":"/b",)"
                                          R"("bind":{"selinux":"Z","create_host_path":true}})");
  EXPECT_EQ(Long(LongVolume, "a:/b:ro:d"), "! must be [SOURCE:]TARGET[:OPTIONS]");
  EXPECT_EQ(Long(LongVolume, "C:\\a:/b"),
            R"({"type":"bind","source":"C:\\a","target":"/b","bind":{"create_host_path":true}})");
  EXPECT_EQ(Long(LongVolume, "::"), "! must be [SOURCE:]TARGET[:OPTIONS]");
}

}  // namespace
}  // namespace keelson::compose
