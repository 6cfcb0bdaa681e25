#include "server/v3/secret_keys.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"

namespace keelson::server {
namespace {

constexpr char kFirst[] = "the-first-secret-that-a-cluster-ever-had";
constexpr char kSecond[] = "the-secret-that-comes-after-the-first-one";
constexpr char kThird[] = "the-secret-that-comes-after-the-second-one";

// A store, and members that start with a file each time.
class SecretKeysTest : public ::testing::Test {
 protected:
  SecretKeys With(const std::vector<std::string>& lines) const {
    // It takes long to read one.
    static std::map<std::string, ClusterSecret> read;
    const std::string text = absl::StrJoin(lines, "\n");
    const auto known = read.find(text);
    const ClusterSecret secret = known != read.end() ? known->second : *ClusterSecret::Parse(text);
    return SecretKeys(read.emplace(text, secret).first->second, stored_);
  }
  void Start(const std::vector<std::string>& lines) {
    const auto next = With(lines).Completed([this](const std::string& id) {
      return names_.lower_bound(id) != names_.end() && names_.lower_bound(id)->starts_with(id);
    });
    if (next) stored_ = *next;
    EXPECT_FALSE(With(lines).Completed([](const std::string&) { return false; }))
        << "it is complete";
  }
  std::string Store(const std::vector<std::string>& lines, const std::string& sha256) {
    return *names_.insert(With(lines).NameOf(sha256)).first;
  }

  v1::StoredSecretKeys stored_;
  std::set<std::string> names_;  // of contents in the store
};

TEST_F(SecretKeysTest, EqualContentsHaveOneNameAndAKeyForThoseWhoKnowTheSecret) {
  const std::string name = With({kFirst}).NameOf("a");
  EXPECT_EQ(name.size(), SecretKeys::kNameDigits);
  EXPECT_EQ(With({kFirst}).NameOf("a"), name);
  EXPECT_NE(With({kFirst}).NameOf("b"), name);
  EXPECT_NE(With({kSecond}).NameOf("a"), name);
  EXPECT_EQ(With({kFirst}).KeyOf(name), With({kFirst, kSecond}).KeyOf(name));
  EXPECT_EQ(With({kSecond}).KeyOf(name), std::nullopt);
  EXPECT_EQ(With({kFirst}).KeyOf(name.substr(1)), std::nullopt);
  Start({kFirst});
  EXPECT_EQ(stored_.keys_size(), 0) << "nothing is stored for one secret";
}

TEST_F(SecretKeysTest, WhatWasEncryptedBeforeASecretWasReplacedCanStillBeOpened) {
  const std::string before = Store({kFirst}, "a");
  const auto key = With({kFirst}).KeyOf(before);
  Start({kFirst, kSecond});
  EXPECT_EQ(Store({kFirst, kSecond}, "a"), before);
  Start({kSecond, kFirst});
  const std::string after = Store({kSecond, kFirst}, "a");
  EXPECT_NE(after, before);
  Start({kFirst, kSecond});  // a member whose file was not changed yet
  EXPECT_EQ(Store({kFirst, kSecond}, "a"), after) << "all members make the same names";
  EXPECT_EQ(With({kSecond}).KeyOf(before), key);
  Start({kSecond, kThird});
  Start({kThird, kSecond});
  EXPECT_EQ(With({kThird}).KeyOf(before), key);
  EXPECT_TRUE(With({kThird}).KeyOf(after));
}

TEST_F(SecretKeysTest, WhoKnowsOnlyTheFormerSecretOpensNothingNew) {
  Start({kFirst, kSecond});
  Start({kSecond, kFirst});
  const std::string after = Store({kSecond, kFirst}, "a");
  Start({kFirst, kSecond});
  Start({kSecond});
  EXPECT_EQ(With({kFirst}).KeyOf(after), std::nullopt);
}

TEST_F(SecretKeysTest, ASecretThatWasReplacedInOneStepIsNotLostEither) {
  const std::string before = Store({kFirst}, "a");
  Start({kSecond, kFirst});
  EXPECT_TRUE(With({kSecond}).KeyOf(before));
}

}  // namespace
}  // namespace keelson::server
