// The start of every test program. With --files=/a_test.cc,/b_test.cc it runs only the tests of
// those sources: the tests of a folder share one program (cmake/Tests.cmake).
#include <gmock/gmock.h>

#include <cstdio>
#include <string>
#include <string_view>

namespace {

// Excludes the tests of all other sources. Returns how many tests are left.
int KeepTestsOf(const std::string& files) {
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  int kept = 0;
  for (int s = 0; s < all.total_test_suite_count(); ++s) {
    const testing::TestSuite& suite = *all.GetTestSuite(s);
    const int kept_before = kept;
    std::string others;
    for (int t = 0; t < suite.total_test_count(); ++t) {
      const testing::TestInfo& test = *suite.GetTestInfo(t);
      const std::string_view path = test.file();
      if (files.find(path.substr(path.rfind('/'))) != std::string::npos) {
        ++kept;
      } else {
        others.append(":").append(suite.name()).append(".").append(test.name());
      }
    }
    filter += kept > kept_before ? others : std::string(":") + suite.name() + ".*";
  }
  GTEST_FLAG_SET(filter, filter);
  return kept;
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  if (argc > 1 && std::string_view(argv[1]).starts_with("--files=") && KeepTestsOf(argv[1]) == 0) {
    std::fprintf(stderr, "%s has no test in %s\n", argv[0], argv[1]);
    return 2;
  }
  return RUN_ALL_TESTS();
}
