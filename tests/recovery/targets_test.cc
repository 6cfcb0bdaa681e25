#include <gtest/gtest.h>

#include <fstream>

#include "absl/strings/match.h"
#include "cluster/drivers/restic/repository.h"
#include "cluster/targets/probe.h"
#include "cluster/targets/recovery_file.h"
#include "tests/harness/temp_dir.h"

namespace keelson::targets {
namespace {

TEST(Locations, AreWrittenAsResticReadsThem) {
  for (const std::string text :
       {"/mnt/a b", "sftp:u@nas:backups", "sftp:u@nas:/srv/[b]", "sftp://u@nas:23//srv",
        "sftp://u@[::1]:23/b", "s3:http://nas:9000/b/p", "s3:https://nas/b", "rest:https://nas/",
        "rest:http://nas:8000/u"}) {
    EXPECT_EQ(restic::ParseLocation(text + "/").value_or(restic::Location()).ToString(), text);
  }
  EXPECT_EQ(restic::ParseLocation("s3:nas/b")->ToString(), "s3:https://nas/b");
}

TEST(Locations, ThatAreUnclearOrHoldAPasswordAreRefusedWithoutAQuote) {
  for (const char* text :
       {"", "/", "backups", "rest:http://u:sesame@nas/", "rest:https://u:1/sesame@nas",
        "s3://bucket/p", "s3:nas", "s3:nas:0/b", "s3:https://key:sesame@nas/b",
        "sftp://u:sesame@nas/b", "sftp:u:sesame@nas:b", "sftp:nas:/b", "sftp:u@-v:/b",
        "sftp:u@nas:~/b"}) {
    const absl::Status status = restic::ParseLocation(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_FALSE(absl::StrContains(status.message(), "sesame"));
  }
}

TEST(Credentials, AreRequiredBeforeResticIsLookedFor) {
  for (const char* text : {"s3:nas/b", "sftp:u@nas:b"}) {
    const restic::Repository repository({*restic::ParseLocation(text), "word", {.s3_key_id = "id"}},
                                        {.program = "/nonexistent"});
    EXPECT_TRUE(absl::IsInvalidArgument(repository.Open())) << text;
  }
}

TEST(TargetTests, RefuseADirectoryOnTheDiskOfOneHost) {
  const model::TargetTestResult remote{.storage = model::TargetStorage::kRemote};
  const model::TargetTestResult own{.storage = model::TargetStorage::kAgentDisk};
  const model::TargetTestResult second{.storage = model::TargetStorage::kOtherDisk};
  EXPECT_TRUE(Evaluate({{"h1", remote}, {"h2", remote}}).ok());
  EXPECT_TRUE(Evaluate({{"h1", second}}).ok());
  EXPECT_FALSE(Evaluate({{"h1", own}}).ok());
  EXPECT_FALSE(Evaluate({{"h1", second}, {"h2", remote}}).ok());
}

TEST(RecoveryFiles, AreReadBackAndNeverQuoted) {
  const testing::TempDir directory;
  const std::string path = directory.path() + "/file";
  const RecoveryFile file{.targets = {{"nas", {"/mnt/b", "a", "b", "c", {.ssh_key = "x\ny"}}}}};
  ASSERT_TRUE(WriteRecoveryFile(path, file).ok());
  EXPECT_TRUE(ReadRecoveryFile(path).value_or(RecoveryFile()).targets == file.targets);
  for (const char* text :
       {R"({"password": "sesame)", R"({"keelson_recovery_file": 1, "targets": "sesame"})"}) {
    std::ofstream(path) << text;
    const absl::Status status = ReadRecoveryFile(path).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status));
    EXPECT_FALSE(absl::StrContains(status.message(), "sesame")) << status;
  }
}

}  // namespace
}  // namespace keelson::targets
