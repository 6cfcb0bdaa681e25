#include "server/access/passwords.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "tests/fakes/fakes.h"

namespace keelson::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kWrong[] = "etcdserver: authentication failed, invalid user ID or password";
constexpr char kTooMany[] = "etcdserver: too many requests";

class PasswordsTest : public ::testing::Test {
 protected:
  absl::StatusOr<std::string> Hash(const std::string& password) {
    std::optional<absl::StatusOr<std::string>> result;
    passwords_->Hash(password, [&result](const auto& hash) { result = hash; });
    EXPECT_FALSE(result.has_value()) << "it comes later";
    RunJobs();
    return *result;
  }
  absl::Status Check(const std::string& password, const std::string& hash,
                     const std::string& peer = "10.0.0.1:1", const std::string& user = "ann") {
    std::optional<absl::Status> result;
    passwords_->Check(user, peer, password, hash,
                      [&result](const auto& status) { result = status; });
    EXPECT_FALSE(result.has_value()) << "it comes later";
    RunJobs();
    while (!result) {
      loop_.Pass(std::chrono::milliseconds(100));
      RunJobs();
    }
    return *result;
  }
  void RunJobs() {
    do {
      loop_.Run();
    } while (runner_.RunOne());
  }

  FakeLoop loop_;
  FakeRunner runner_{Runner::Lane::kPassword, &loop_};
  uint64_t last_ = 0;
  const Random random_ = [this] { return ++last_; };
  std::unique_ptr<Passwords> passwords_ =
      std::make_unique<Passwords>(loop_, runner_, random_, Passwords::kLeastCost);
};

TEST_F(PasswordsTest, AHashIsThatOfItsPasswordAlone) {
  const auto hash = Hash("correct horse");
  ASSERT_TRUE(hash.ok()) << hash.status();
  EXPECT_THAT(*hash, StartsWith("$2a$04$"));
  EXPECT_TRUE(Check("correct horse", *hash).ok());
  EXPECT_EQ(Check("Correct horse", *hash), absl::InvalidArgumentError(kWrong));
  EXPECT_EQ(Check("", *hash), absl::InvalidArgumentError(kWrong));
  EXPECT_NE(*hash, *Hash("correct horse")) << "each has a salt of its own";
}

// Made by golang.org/x/crypto/bcrypt 0.36, which etcd uses. For the last two libxcrypt's own "$2a$"
// may differ.
TEST_F(PasswordsTest, HashesOfEtcdAreTaken) {
  const std::pair<std::string, std::string> known[] = {
      {"", "$2a$04$6B2A9.sLs2yk0r0FBF3SVe9ckeiEaKq7ujDCjnJK10zxESJy3H0DW"},
      {"correct horse", "$2a$04$n7b/gV9gcrjIqHxt37ifneRVy8bo0I5VPtxgYgvNM5jAzh0CgcCGK"},
      {"gr\xc3\xbc\xc3\x9f dich", "$2a$04$9fxlXP0vgoMMJ82QBrb/YuZSQ4u97kh1Abi.d2ToqbxyAhflXy0ma"},
      {std::string(72, 'a'), "$2a$04$/ZBdol677jmSwvFOFXSmuOC9ff0537QPHo1I5DLLVNLcIfejC/pNC"},
      {"\xff\xa3"
       "345",
       "$2a$04$wD9zA/V7Qm8Z52SC3E1vYezuBNSeB9KwVvnRy6APsqlyei4kcEVjK"},
      {"\xff\xff\xa3", "$2a$04$awC3MK1s0d.UdD1sVXDOEuXEExHQdZqSNM5YRjzT9nDuM9JdVWPDO"}};
  for (const auto& [password, hash] : known) {
    EXPECT_TRUE(Check(password, hash).ok()) << password;
    EXPECT_FALSE(Check(password + "x", hash).ok() && password.size() < 72) << password;
  }
}

TEST_F(PasswordsTest, OfALongPasswordTheFirst72BytesCountAndNoneIsMade) {
  const auto hash = Hash(std::string(72, 'a'));
  ASSERT_TRUE(hash.ok()) << hash.status();
  EXPECT_TRUE(Check(std::string(1000, 'a'), *hash).ok());
  EXPECT_EQ(Hash(std::string(73, 'a')).status(),
            absl::UnknownError("bcrypt: password length exceeds 72 bytes"));
}

TEST_F(PasswordsTest, AZeroByteIsRefusedAndEndsNoPassword) {
  const std::string with_zero("abc\0def", 7);
  EXPECT_THAT(std::string(Hash(with_zero).status().message()), HasSubstr("zero byte"));
  EXPECT_FALSE(Check(with_zero, *Hash("abc")).ok());
}

TEST_F(PasswordsTest, AUserThatDoesNotExistCostsAHashToo) {
  std::optional<absl::Status> result;
  passwords_->Check("nobody", "10.0.0.1:1", "x", "", [&](const auto& status) { result = status; });
  loop_.Run();
  EXPECT_EQ(runner_.waiting(), 1u);
  RunJobs();
  EXPECT_EQ(result, absl::InvalidArgumentError(kWrong));
  EXPECT_FALSE(Check("x", "not a hash").ok());
  EXPECT_FALSE(Check("", std::string(60, 'x')).ok());
}

TEST_F(PasswordsTest, TheQueueHasAnEndAndAddressesTakeTurns) {
  const std::string hash = *Hash("right");
  std::vector<std::string> order;
  const auto ask = [&](const std::string& peer) {
    passwords_->Check("ann", peer, "right", hash, [&order, peer](const absl::Status& status) {
      order.push_back(peer + " " + std::string(status.message()));
    });
  };
  for (int i = 0; i < 102; ++i) ask("10.0.0.1:1");
  ask("10.0.0.2:1");
  loop_.Run();
  EXPECT_THAT(order, ::testing::ElementsAre("10.0.0.1:1 " + std::string(kTooMany)));
  for (int i = 0; i < 3; ++i) {
    runner_.RunOne();
    loop_.Run();
  }
  EXPECT_THAT(order, ::testing::Contains("10.0.0.2:1 ")) << "it does not wait behind the others";
}

TEST_F(PasswordsTest, WrongPasswordsMakeTheNextOneWait) {
  const std::string hash = *Hash("right");
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(Check("wrong", hash).ok());
  const Instant before = loop_.Now();
  EXPECT_TRUE(Check("right", hash).ok()) << "it is late, not refused";
  EXPECT_GE(loop_.Now() - before, std::chrono::seconds(1));
  const Instant now = loop_.Now();
  EXPECT_TRUE(Check("right", hash).ok());
  EXPECT_EQ(loop_.Now(), now) << "the right one makes all forgotten";
}

TEST_F(PasswordsTest, NothingIsCalledBackOnceItIsGone) {
  passwords_->Check("ann", "", "x", "", [](const auto&) { FAIL(); });
  passwords_->Hash("x", [](const auto&) { FAIL(); });
  passwords_->Hash(std::string(100, 'x'), [](const auto&) { FAIL(); });
  passwords_.reset();
  RunJobs();
}

}  // namespace
}  // namespace keelson::server
