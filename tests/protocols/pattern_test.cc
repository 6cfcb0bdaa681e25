#include <random>

#include "base/glob.h"
#include "gtest/gtest.h"

namespace keelson {
namespace {

bool MatchesByBacktracking(std::string_view pattern, std::string_view key) {
  if (pattern.empty()) return key.empty();
  const bool crosses = pattern.starts_with("**");
  const bool can_take = !key.empty() && (crosses || key[0] != '/');
  if (pattern[0] == '*') {
    return MatchesByBacktracking(pattern.substr(crosses ? 2 : 1), key) ||
           (can_take && MatchesByBacktracking(pattern, key.substr(1)));
  }
  return (pattern[0] == '?' ? can_take : key.starts_with(pattern[0])) &&
         MatchesByBacktracking(pattern.substr(1), key.substr(1));
}

TEST(PatternTest, RandomPatternsMatchWhatBacktrackingFinds) {
  std::mt19937 random(1);
  const auto draw = [&random](std::string_view alphabet) {
    std::string text(1 + random() % 7, ' ');
    for (char& one : text) one = alphabet[random() % alphabet.size()];
    return text;
  };
  for (int i = 0; i < 20'000; ++i) {
    const std::string pattern = draw("ab/**?");
    const std::string key = draw("ab/");
    if (pattern.find("***") != std::string::npos) continue;
    ASSERT_EQ(Glob::Parse(pattern).value().Matches(key), MatchesByBacktracking(pattern, key))
        << pattern << " and " << key;
  }
}

TEST(PatternTest, AQuestionMarkTakesAWholeCharacter) {
  EXPECT_TRUE(Glob::Parse("/caf?").value().Matches("/caf\xC3\xA9"));
}

TEST(PatternTest, AnEscapedTextMatchesOnlyItself) {
  const Glob glob = Glob::Parse(Glob::Escape("a*?\\")).value();
  EXPECT_TRUE(glob.Matches("a*?\\"));
  EXPECT_FALSE(glob.Matches("abc\\"));
}

TEST(PatternTest, ATailAboveTheLimitIsRefused) {
  EXPECT_TRUE(Glob::Parse("*" + std::string(Glob::kMaxTailBytes, 'a')).ok());
  EXPECT_FALSE(Glob::Parse("*" + std::string(Glob::kMaxTailBytes + 1, 'a')).ok());
}

}  // namespace
}  // namespace keelson
