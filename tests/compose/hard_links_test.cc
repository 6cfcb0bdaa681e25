#include "cluster/compose/hard_links.h"

#include <filesystem>
#include <fstream>

#include "gmock/gmock.h"
#include "tests/harness/temp_dir.h"

namespace keelson::compose {
namespace {

class HardLinksTest : public ::testing::Test {
 protected:
  // Gives one file another name.
  void Link(const std::string& name) {
    std::ofstream(root_ / "original") << "text";
    std::filesystem::create_directories((root_ / name).parent_path());
    std::filesystem::create_hard_link(root_ / "original", root_ / name);
  }

  const keelson::testing::TempDir directory_;
  const std::filesystem::path root_ = directory_.path();
  const Mount rows_{.path = "./rows", .local = root_ / "rows", .is_writable = true};
};

TEST_F(HardLinksTest, TwoNamesOfOneFileGetOneWarning) {
  Link("rows/one");
  Link("rows/in/two");
  EXPECT_THAT(HardLinkWarnings({rows_, rows_}),
              ::testing::ElementsAre(::testing::AllOf(::testing::HasSubstr(" ./rows/one "),
                                                      ::testing::HasSubstr(" ./rows/in/two "))));
}

TEST_F(HardLinksTest, NamesOutsideTheMountAndInCachesGetNoWarning) {
  for (const char* name : {"rows/one", "rows/node_modules/two", "rows/.cache/three"}) Link(name);
  EXPECT_THAT(HardLinkWarnings({rows_}), ::testing::IsEmpty());
}

}  // namespace
}  // namespace keelson::compose
