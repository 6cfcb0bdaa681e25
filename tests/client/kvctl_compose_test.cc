// Docker Compose's command line: what is accepted, what is refused, and how lists are printed.
#include <fstream>
#include <set>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/compose/command_line.h"
#include "kvctl/compose/records.h"
#include "kvctl/compose/reference.h"
#include "tests/client/golden.h"
#include "tests/client/kvctl_run.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::vector<std::string> WordsIn(const std::string& line) {
  return absl::StrSplit(line, ' ', absl::SkipEmpty());
}

// Returns the verb and the words for kvctl's parser, or the error.
std::string Understood(const std::string& text) {
  const auto line = ReadComposeLine(WordsIn(text));
  if (!line.ok()) return std::string(line.status().message());
  return absl::StrCat(line->verb->name, " ", absl::StrJoin(line->words, " "));
}

const FlagSpec* FindComposeFlag(const std::vector<FlagSpec>& flags, const std::string& name) {
  for (const FlagSpec& flag : flags) {
    if (ComposeNameOf(flag) == name) return &flag;
  }
  return nullptr;
}

// compose_flags.py has made the list from the help of Docker Compose itself.
TEST(ComposeLineTest, EveryVerbAndFlagOfDockerComposeWorksOrIsRefused) {
  std::ifstream list("tests/client/golden/compose_flags.txt");
  std::string heading;
  std::getline(list, heading);
  std::set<std::string> verbs;
  for (std::string verb, name, letter, kind; list >> verb >> name >> letter >> kind;) {
    SCOPED_TRACE(absl::StrCat(verb, " --", name));
    const ComposeVerb* const found = FindComposeVerb(verb);
    ASSERT_TRUE(found != nullptr || verb == "-");
    if (found != nullptr) verbs.insert(verb);
    if (found != nullptr && (!found->refusal.empty() || name == "dry-run")) continue;
    const FlagSpec* const flag = FindComposeFlag(found ? found->flags : ComposeGlobalFlags(), name);
    ASSERT_NE(flag, nullptr);
    EXPECT_EQ(flag->short_name, letter == "-" ? "" : letter);
    EXPECT_EQ(flag->kind == FlagSpec::Kind::kBool, kind == "switch");
    EXPECT_NE(flag->help.empty(), flag->refusal.empty());
  }
  EXPECT_EQ(verbs.size(), ComposeVerbs().size());
}

TEST(ComposeLineTest, EachRefusalEndsTheCommandWithAReasonAndAnAlternative) {
  const auto expect_refused = [](const std::string& line, const std::string& refusal) {
    const Ran ran = RunWith(WordsIn("compose " + line));
    EXPECT_EQ(ran.code, 1) << line;
    EXPECT_THAT(ran.err, HasSubstr(refusal));
    EXPECT_THAT(refusal, HasSubstr("; ")) << "the alternative follows a semicolon";
  };
  const auto word = [](const FlagSpec& flag) {
    return absl::StrCat("--", flag.name, flag.kind == FlagSpec::Kind::kBool ? "" : "=2");
  };
  for (const FlagSpec& flag : ComposeGlobalFlags()) {
    if (!flag.refusal.empty()) expect_refused(word(flag) + " ps", flag.refusal);
  }
  for (const ComposeVerb& verb : ComposeVerbs()) {
    if (!verb.refusal.empty()) expect_refused(verb.name + " web", verb.refusal);
    if (verb.refusal.empty()) {
      EXPECT_NE(CommandOfComposeVerb(verb).run, nullptr);
    }
    for (const FlagSpec& flag : verb.flags) {
      if (!flag.refusal.empty()) expect_refused(verb.name + " " + word(flag), flag.refusal);
    }
  }
}

TEST(ComposeLineTest, AShortFlagMeansWhatItsPlaceSays) {
  EXPECT_EQ(Understood("-f a.yaml -fb.yaml -p=shop logs -ftn5 web"),
            "logs --file=a.yaml --file=b.yaml --project-name=shop --follow=true --timestamps=true "
            "--tail=5 -- web");
  EXPECT_EQ(Understood("run -p 9:80 -it web ls -l --help"),
            "run --publish=9:80 --interactive=true --tty=true -- web ls -l --help");
  EXPECT_EQ(Understood("--workdir /a exec --workdir /b --no-TTY web pwd"),
            "exec --project-directory=/a --workdir=/b --no-tty=true -- web pwd");
  EXPECT_EQ(Understood("down web -vt 1"), "down --volumes=true --timeout=1 -- web");
  EXPECT_EQ(Understood("config -o all.yaml"), "config --output-file=all.yaml --");
}

TEST(ComposeLineTest, AMistakeIsNamed) {
  EXPECT_THAT(Understood("up --profile a"), HasSubstr("put it before the verb"));
  EXPECT_THAT(Understood("up --detatch"), HasSubstr("did you mean --detach?"));
  EXPECT_THAT(Understood("up -dx"), HasSubstr("unknown flag -x"));
  EXPECT_THAT(Understood("stop -t"), HasSubstr("--timeout needs a value"));
  EXPECT_THAT(Understood("stop -t soon"), HasSubstr("give a number"));
  EXPECT_THAT(Understood("exec web"), HasSubstr("takes SERVICE PROGRAM"));
  EXPECT_THAT(Understood("upp"), HasSubstr("did you mean \"up\"?"));
  EXPECT_THAT(Understood("--dry-run down -v"), HasSubstr("has no plan to show"));
  EXPECT_THAT(Understood("--progress json up"), HasSubstr("give one of"));
}

TEST(ComposeLineTest, FlagsThatExcludeEachOtherFailBeforeTheClusterIsAsked) {
  for (const char* line : {"up -d --exit-code-from a", "up --force-recreate --no-recreate",
                           "up -d -t 1", "run -P -p 1:1 a", "logs -f --until 1m"}) {
    const Ran ran = RunWith(WordsIn(absl::StrCat("--endpoints 127.0.0.1:1 compose ", line)));
    EXPECT_EQ(ran.code, 1) << line;
    EXPECT_THAT(ran.err, HasSubstr("--")) << line;
    EXPECT_THAT(ran.err, Not(HasSubstr("member"))) << line;
  }
}

TEST(ComposeLineTest, TheVersionHasTheFormThatScriptsParse) {
  EXPECT_EQ(RunWith({"compose", "--version"}).out, "Docker Compose version v5.5.1-keelson\n");
  EXPECT_EQ(RunWith({"compose", "version", "--short"}).out, "5.5.1-keelson\n");
}

TEST(ComposeLineTest, TheManualAndTheHelpAreMadeFromTheTable) {
  keelson::testing::ExpectGolden("docs/reference/compose-reference.md", ComposeReference());
  EXPECT_THAT(RunWith({"compose"}).out, HasSubstr("--project-directory"));
  EXPECT_THAT(RunWith({"compose", "up", "--help"}).out, HasSubstr("--exit-code-from SERVICE"));
}

class ComposeConfigTest : public ::testing::Test {
 protected:
  ComposeConfigTest() {
    std::ofstream(file_) << "name: shop\nservices:\n"
                            "  web: {build: ./web, depends_on: [db]}\n"
                            "  db: {image: d, volumes: ['rows:/rows']}\n"
                            "  cache: {image: c}\n"
                            "  tool: {image: t, profiles: [tools]}\n"
                            "volumes: {rows: {}, unused: {}}\n";
  }
  // FILE stands for the compose file.
  Ran Kvctl(const std::string& line) const {
    std::vector<std::string> words = WordsIn(line);
    std::replace(words.begin(), words.end(), std::string("FILE"), file_);
    return RunWith(words);
  }

  const testing::TempDir directory_;
  const std::string file_ = directory_.path() + "/compose.yaml";
};

TEST_F(ComposeConfigTest, ServicesAndResourcesAreThoseThatComposeLists) {
  EXPECT_EQ(Kvctl("compose -f FILE config --services web").out, "db\nweb\n");
  EXPECT_EQ(Kvctl("compose -f FILE config --volumes").out, "rows\n");
  EXPECT_EQ(Kvctl("compose -f FILE --all-resources config --volumes").out, "rows\nunused\n");
  EXPECT_THAT(Kvctl("compose -f FILE config").out, HasSubstr(directory_.path() + "/web\n"));
  EXPECT_THAT(Kvctl("compose -f FILE config --no-path-resolution").out, HasSubstr(" ./web\n"));
  EXPECT_THAT(Kvctl("compose -f FILE config --hash db").out, ::testing::MatchesRegex("db \\w+\n"));
  EXPECT_EQ(Kvctl("compose -f FILE config nobody").code, 1);
  EXPECT_EQ(Kvctl("config -f FILE nobody").code, 2);
}

TEST_F(ComposeConfigTest, AProfileBeforeAShortVerbIsTheProjectsOnlyIfTheProjectHasIt) {
  EXPECT_THAT(Kvctl("-f FILE --profile tools config --services").out, HasSubstr("tool\n"));
  EXPECT_THAT(Kvctl("-f FILE --profile prdo config").err, HasSubstr("no profile \"prdo\""));
}

TEST_F(ComposeConfigTest, AHelpFlagAfterTheProgramBelongsToTheProgram) {
  EXPECT_THAT(Kvctl("exec -f FILE -it db psql -h primary").err, HasSubstr("kvctl login"));
  EXPECT_THAT(Kvctl("exec -f FILE db -h").out, HasSubstr("Usage: kvctl exec"));
}

std::string Formatted(const std::string& format) {
  const std::vector<Record> records = {
      {JsonValue::Object({{"Name", JsonValue::Text("web-1")}, {"ExitCode", JsonValue::Int(7)}}),
       {{"tier", "front"}}}};
  std::ostringstream out;
  const absl::Status status =
      PrintRecords(records, {"{{.Name}}\t{{.ExitCode}}", {{"ExitCode", "CODE"}}}, format, out);
  return out.str() + std::string(status.message());
}

TEST(ComposeRecordsTest, FormatsAreThoseOfDocker) {
  EXPECT_EQ(Formatted(""), "NAME   CODE\nweb-1  7\n");
  EXPECT_EQ(Formatted("json"), "{\"Name\":\"web-1\",\"ExitCode\":7}\n");
  EXPECT_EQ(Formatted(R"({{ json .Name }}\t{{upper .Label "tier"}})"), "\"web-1\"\tFRONT\n");
  EXPECT_EQ(Formatted("table {{.ExitCode}}"), "CODE\n7\n");
  EXPECT_THAT(Formatted("{{.Nmae}}"), HasSubstr("the fields are Name, ExitCode"));
  EXPECT_THAT(Formatted("{{if .Name}}x{{end}}"), HasSubstr("{{if .Name}} is not supported"));
}

TEST(ComposeRecordsTest, SizesAndTimesAreThoseOfDocker) {
  EXPECT_EQ(DecimalSize(1234567), "1.23MB");
  EXPECT_EQ(BinarySize(1536), "1.5KiB");
  EXPECT_EQ(RoughDuration(absl::Seconds(70)), "About a minute");
  const absl::Time now = absl::FromUnixSeconds(1000);
  EXPECT_EQ(ParseMoment("10m", now).value(), absl::FromUnixSeconds(400));
  EXPECT_EQ(ParseMoment("1970-01-01T00:00:05Z", now).value(), absl::FromUnixSeconds(5));
  EXPECT_EQ(ParseMoment("12", now).value(), absl::FromUnixSeconds(12));
  EXPECT_FALSE(ParseMoment("yesterday", now).ok());
}

}  // namespace
}  // namespace keelson::kvctl
