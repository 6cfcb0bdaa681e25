#include "cluster/registry/template.h"

#include <unistd.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "cluster/registry/live_file.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

// The result, or the error.
std::string Rendered(const std::string& text) {
  const registry::Catalog catalog = {
      {"web",
       {{.service = "web",
         .address = {"192.0.2.1", 80},
         .tags = {"a", "b"},
         .meta = {{"weight", "5"}}},
        {.service = "web", .address = {"192.0.2.2", 80}, .problem = "down"},
        {.service = "web", .address = {"192.0.2.3", 81}}}}};
  const auto parsed = registry::Template::Parse(text);
  const auto result =
      parsed.ok()
          ? parsed->Render({{"/a/x.y", "<&>"}, {"/a/z", "{{id}}"}, {"/pem", "1\n2"}}, catalog)
          : parsed.status();
  return result.value_or(std::string(result.status().message()));
}

TEST(ConfigTemplateTest, ASectionRepeatsForEachHealthyInstance) {
  EXPECT_EQ(Rendered("{{#service web}}\ns{{index}} {{address}}:{{port}}{{#meta.weight}} w={{.}}"
                     "{{/meta.weight}}{{^last}},{{/last}}\n{{/service web}}\n"),
            "s1 192.0.2.1:80 w=5,\ns2 192.0.2.3:81\n");
  EXPECT_EQ(Rendered("{{#service b.web}}{{#tags}}{{.}}{{/tags}}{{/service b.web}}"), "ab");
  EXPECT_EQ(Rendered("{{^service db}}none{{/service db}}"), "none");
}

TEST(ConfigTemplateTest, ValuesStayText) {
  EXPECT_EQ(Rendered("{{#keys /a/}}{{name}}={{value}} {{/keys /a/}}"), "x.y=<&> z={{id}} ");
  EXPECT_THAT(Rendered("{{key /pem}}"), HasSubstr("has a line break"));
  EXPECT_EQ(Rendered("{{{key /pem}}}"), "1\n2");
}

TEST(ConfigTemplateTest, AMissingKeyFailsUnlessItHasADefault) {
  EXPECT_EQ(Rendered("{{key /b}}"), "the key /b does not exist");
  EXPECT_EQ(Rendered("{{#has /b}}{{key /b}}{{/has /b}}{{^has /b}}7{{/has /b}}"), "7");
}

TEST(ConfigTemplateTest, AMistakeNamesItsLineEvenInASectionThatIsEmptyNow) {
  for (const std::string text :
       {"{{#service db}}{{adress}}{{/service db}}", "{{#service db}}{{/service}}", "{{port}}",
        "{{>other}}", "{{", "{{}}", "{{service web}}", "{{range service \"web\"}}"})
    EXPECT_THAT(Rendered("a\n" + text), HasSubstr("line 2: ")) << text;
}

TEST(ConfigTemplateTest, AnApplicationCannotReadTheClustersRecords) {
  for (const char* text : {"{{key /keelson/apps/a/wanted}}", "{{#keys /k}}{{/keys /k}}"})
    EXPECT_FALSE(registry::Template::Parse(text)->CheckForApplication().ok()) << text;
}

class LiveFileTest : public ::testing::Test {
 protected:
  LiveFileTest() { std::filesystem::create_directories(directory_); }
  ~LiveFileTest() override { std::filesystem::remove_all(directory_); }

  const std::string directory_ = absl::StrCat(::testing::TempDir(), "live-file-", getpid());
  registry::LiveFile file_{directory_ + "/a.conf"};
};

TEST_F(LiveFileTest, AFailedCheckChangesNothing) {
  ASSERT_TRUE(*file_.Update("good"));
  file_.check = [this](const auto& name) {
    return absl::AbortedError(*ReadFileContent(directory_ + "/" + name));
  };
  EXPECT_THAT(file_.Update("bad").status().ToString(), HasSubstr("its check failed: bad"));
  EXPECT_EQ(*ReadFileContent(file_.path), "good");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(directory_), {}), 1);
}

TEST_F(LiveFileTest, AFailedReloadIsRepeatedUntilItSucceeds) {
  int reloads = 0;
  file_.reload = [&reloads] { return ++reloads == 1 ? absl::AbortedError("") : absl::OkStatus(); };
  EXPECT_FALSE(file_.Update("new").ok());
  EXPECT_TRUE(*file_.Update("new"));
  EXPECT_FALSE(*file_.Update("new"));
  EXPECT_EQ(reloads, 2);
}

}  // namespace
}  // namespace keelson::edge
