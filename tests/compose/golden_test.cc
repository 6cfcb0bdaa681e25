// Compose files as compose-go reads them: golden/NAME/expected.json was made by golden/make.sh.
//
// KEELSON_COMPOSE_CORPUS=DIR compares the directories below DIR besides.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/pack.h"
#include "cluster/compose/units.h"
#include "cluster/compose/written.h"
#include "tests/compose/project_directory.h"

namespace keelson::compose {
namespace {

using Kind = JsonValue::Kind;

// "./conf" and the like as compose-go has them: absolute.
void MakeAbsolute(const std::string& directory, const std::string& name, JsonValue* value) {
  constexpr const char* kPaths[] = {"source", "file", "context", "path"};
  const bool is_path = std::any_of(std::begin(kPaths), std::end(kPaths),
                                   [&name](const char* path) { return name == path; });
  if (is_path && value->is_text() && value->text.starts_with('.')) {
    value->text = std::filesystem::path(directory + "/" + value->text).lexically_normal().string();
    while (value->text.ends_with('/')) value->text.pop_back();
  }
  for (auto& [inner, member] : value->members) MakeAbsolute(directory, inner, &member);
  for (JsonValue& item : value->items) MakeAbsolute(directory, name, &item);
}

bool IsNothing(const JsonValue& value) {
  return value.is_null() || (value.kind == Kind::kBool && value.text == "false") ||
         ((value.is_array() || value.is_object()) && value.items.empty() && value.members.empty());
}

// Leaves out what means the same as nothing, and puts in order what has none.
void Normalize(const std::string& name, JsonValue* value) {
  // compose-go's names in blkio_config.
  if (value->Find("Path") != nullptr) {
    for (auto& [inner, member] : value->members) absl::AsciiStrToLower(&inner);
  }
  for (auto& [inner, member] : value->members) Normalize(inner, &member);
  for (JsonValue& item : value->items) Normalize("", &item);
  std::erase_if(value->members, [](const auto& member) { return IsNothing(member.second); });
  std::sort(value->members.begin(), value->members.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  if (name == "command" || name == "entrypoint" || name == "test") return;
  std::sort(value->items.begin(), value->items.end(),
            [](const JsonValue& a, const JsonValue& b) { return ToJson(a) < ToJson(b); });
}

// Whether two scalars mean the same size, time, mode or number.
bool MeansTheSame(const std::string& ours, const std::string& theirs) {
  double a = 0;
  double b = 0;
  if (ours == theirs) return true;
  if (absl::SimpleAtod(ours, &a) && absl::SimpleAtod(theirs, &b)) return a == b;
  const auto time = ParseTime(ours);
  if (time && time == ParseTime(theirs)) return true;
  const auto size = ParseSize(ours);
  return size && size == ParseSize(theirs);
}

void Compare(const std::string& path, const JsonValue& ours, const JsonValue& theirs,
             std::vector<std::string>* differences) {
  // A limit that is one number stands for both.
  if (ours.is_object() && theirs.kind == Kind::kNumber) {
    return Compare(path, *ours.Find("soft"), theirs, differences);
  }
  const bool scalar =
      ours.members.empty() && ours.items.empty() && theirs.members.empty() && theirs.items.empty();
  if (scalar && MeansTheSame(ours.text, theirs.text)) return;
  if (scalar || ours.kind != theirs.kind || ours.items.size() != theirs.items.size()) {
    differences->push_back(absl::StrCat(path, ": ", ToJson(ours), " is not ", ToJson(theirs)));
    return;
  }
  for (size_t i = 0; i < ours.items.size(); ++i) {
    Compare(absl::StrCat(path, ".", i), ours.items[i], theirs.items[i], differences);
  }
  for (const auto& [name, member] : ours.members) {
    const JsonValue* const there = theirs.Find(name);
    Compare(absl::StrCat(path, ".", name), member, there != nullptr ? *there : JsonValue(),
            differences);
  }
  for (const auto& [name, member] : theirs.members) {
    if (ours.Find(name) == nullptr) {
      differences->push_back(absl::StrCat(path, ".", name, " is missing: ", ToJson(member)));
    }
  }
}

std::vector<std::string> Directories() {
  std::vector<std::string> names;
  std::vector<std::string> roots = {"tests/compose/golden"};
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  if (const char* const more = std::getenv("KEELSON_COMPOSE_CORPUS")) roots.emplace_back(more);
  for (const std::string& root : roots) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root)) {
      if (entry.path().filename() == "expected.json") {
        names.push_back(entry.path().parent_path().string());
      }
    }
  }
  std::sort(names.begin(), names.end());
  return names;
}

class ComposeGoldenTest : public ::testing::TestWithParam<std::string> {
 protected:
  ComposeGoldenTest() : files_(GetParam()) {}

  ProjectDirectory files_;
};

TEST_P(ComposeGoldenTest, TheProjectIsThatOfComposeGo) {
  const auto project = Load(files_.Surroundings(), files_);
  ASSERT_TRUE(project.ok()) << project.status();
  std::ifstream file(GetParam() + "/expected.json");
  auto expected = ParseJson(std::string(std::istreambuf_iterator<char>(file), {}));
  ASSERT_TRUE(expected.ok()) << expected.status();
  JsonValue model = project->model;
  MakeAbsolute(files_.seen(), "", &model);
  for (JsonValue* value : {&model, &*expected}) {
    std::erase_if(value->members, [](const auto& member) { return member.first[0] == 'x'; });
    Normalize("", value);
  }
  std::vector<std::string> differences;
  Compare("", model, *expected, &differences);
  EXPECT_TRUE(differences.empty()) << absl::StrJoin(differences, "\n");
}

TEST_P(ComposeGoldenTest, WhatIsPrintedIsTheSameProjectAgain) {
  const auto project = Load(files_.Surroundings(), files_);
  ASSERT_TRUE(project.ok()) << project.status();
  class Printed : public Files {
   public:
    Printed(std::string text, Files& files) : text_(std::move(text)), files_(files) {}
    absl::StatusOr<Entry> Look(const std::string& path) override { return files_.Look(path); }
    absl::StatusOr<std::vector<Entry>> List(const std::string& path) override {
      return files_.List(path);
    }
    absl::StatusOr<std::string> Read(const std::string& path, uint64_t most) override {
      return path == "-" ? absl::StatusOr<std::string>(text_) : files_.Read(path, most);
    }

   private:
    const std::string text_;
    Files& files_;
  };
  Printed printed(ToJson(AsFile(*project, files_.seen())), files_);
  Options options = files_.Surroundings();
  options.files = {"-"};
  options.profiles = {"*"};
  const auto again = Load(options, printed);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(ToJson(again->model), ToJson(project->model));
  const auto package = Pack(*project, files_);
  const auto same = Pack(*again, printed);
  EXPECT_EQ(same.ok(), package.ok()) << package.status() << same.status();
  if (same.ok() && package.ok()) {
    EXPECT_EQ(ToJson(same->application), ToJson(package->application));
  }
}

INSTANTIATE_TEST_SUITE_P(Files, ComposeGoldenTest, ::testing::ValuesIn(Directories()),
                         [](const auto& test) {
                           std::string name;
                           for (const char c : test.param) {
                             name += absl::ascii_isalnum(static_cast<unsigned char>(c)) ? c : '_';
                           }
                           return name;
                         });

}  // namespace
}  // namespace keelson::compose
