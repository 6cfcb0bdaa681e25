// Files of an identity that several processes use at once, and files that don't fit each other.
#include "client/keelson/internal/identity_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <thread>
#include <vector>

#include "base/atomic_file.h"
#include "base/files.h"
#include "client/keelson/internal/tls_credentials.h"
#include "server/tls/authority.h"
#include "tests/harness/temp_dir.h"

namespace keelson::client::internal {
namespace {

using ::testing::HasSubstr;

class IdentityFilesTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) const { return directory_.path() + "/" + name; }
  const keelson::testing::TempDir directory_;
};

TEST_F(IdentityFilesTest, SeveralMayWriteOneFileAndItIsWholeAlways) {
  const std::string path = Path("cert.pem");
  std::vector<std::thread> writers;
  for (char letter = 'a'; letter < 'e'; ++letter) {
    writers.emplace_back([&path, text = std::string(5000, letter)] {
      for (int i = 0; i < 20; ++i) EXPECT_EQ(WriteFileAtomically(path, text), absl::OkStatus());
    });
  }
  for (std::thread& writer : writers) writer.join();
  const std::string text = *ReadFileContent(path);
  EXPECT_EQ(text, std::string(5000, text[0]));
  const std::filesystem::directory_iterator files(directory_.path());
  EXPECT_EQ(std::distance(begin(files), end(files)), 1) << "nothing else is left there";
}

TEST_F(IdentityFilesTest, OneProcessAtATimeRenews) {
  {
    const RenewalTurn first(directory_.path(), /*waits=*/false);
    EXPECT_TRUE(first.taken());
    EXPECT_FALSE(RenewalTurn(directory_.path(), /*waits=*/false).taken());
  }
  EXPECT_TRUE(RenewalTurn(directory_.path(), /*waits=*/false).taken());
}

TEST_F(IdentityFilesTest, ACertificateAndAKeyThatDoNotFitAreToldOfBeforeAnybodyIsDialled) {
  const auto one = server::MakeSelfSigned({.common_name = "a", .now = 1'800'000'000});
  const auto other = server::MakeSelfSigned({.common_name = "b", .now = 1'800'000'000});
  ASSERT_TRUE(WriteFileAtomically(Path("cert"), one->cert).ok());
  ASSERT_TRUE(WriteFileAtomically(Path("key"), one->key).ok());
  ASSERT_TRUE(WriteFileAtomically(Path("other"), other->key).ok());
  const auto trouble = [this](const std::string& cert, const std::string& key) {
    return std::string(CheckTls({.cert_file = Path(cert), .key_file = Path(key)}).message());
  };
  EXPECT_EQ(trouble("cert", "key"), "");
  EXPECT_THAT(trouble("key", "cert"), HasSubstr("holds no certificate"));
  EXPECT_THAT(trouble("cert", "cert"), HasSubstr("holds no private key"));
  EXPECT_THAT(trouble("cert", "other"), HasSubstr("is not the key of the certificate in"));
}

}  // namespace
}  // namespace keelson::client::internal
