// Deliveries of a project's files to a data directory, on the real disk.
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "absl/time/clock.h"
#include "base/files.h"
#include "cluster/content/directory.h"
#include "cluster/content/store.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson::content {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ContentStoreTest : public ::testing::Test {
 protected:
  ContentStoreTest() { fs::create_directories(local_); }

  static void Write(const fs::path& path, const std::string& text) {
    fs::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  static std::string Read(const fs::path& path) { return ReadFileContent(path).value_or("none"); }

  void Upload(const std::string& bytes) {
    auto blob = store_.BlobsOf("shop_rows").Create(DigestOf(bytes));
    ASSERT_TRUE(blob->Append(bytes).ok() && blob->Commit().ok());
  }

  // Does what `kvctl up` does for the mount of `subpath`.
  Delivery Send(const std::string& subpath = "", const std::string& service = "db") {
    const std::string path = Join(local_, subpath);
    const Manifest files = Scan(path, [](uint64_t) {}).value();
    Upload(ToText(files));
    for (const auto& [name, entry] : files) {
      if (entry.is_file()) Upload(Read(Join(path, name)));
    }
    return {"shop_rows", service, {subpath, files.at("").is_file(), DigestOf(ToText(files))}};
  }

  Outcome Deliver(const Delivery& delivery) {
    const auto outcome = store_.Deliver(delivery, Store::Keep::kIfSmall);
    EXPECT_EQ(outcome.status(), absl::OkStatus());
    return outcome.value_or(Outcome());
  }

  const testing::TempDir directory_;
  const fs::path local_ = directory_.path() + "/project";
  const fs::path volume_ = directory_.path() + "/host/data/shop_rows";
  Store store_{directory_.path() + "/host"};
};

TEST_F(ContentStoreTest, TheFirstDeliveryCopiesModesLinksAndOddNames) {
  Write(local_ / "a/tab\tand\nline\xff", "odd");
  fs::create_symlink("a", local_ / "link");
  fs::permissions(local_ / "a", fs::perms(02750));
  fs::permissions(local_, fs::perms(0700));
  Deliver(Send());
  const auto ignore = [](uint64_t) {};
  EXPECT_EQ(ToText(*Scan(volume_, ignore)), ToText(*Scan(local_, ignore)));
}

TEST_F(ContentStoreTest, ASparseFileKeepsItsHoles) {
  const std::string hole(1 << 20, '\0');
  Write(local_ / "image", hole + "middle" + hole);
  Deliver(Send());
  EXPECT_TRUE(Read(volume_ / "image") == hole + "middle" + hole);
  struct stat file {};
  ASSERT_EQ(stat((volume_ / "image").c_str(), &file), 0);
  EXPECT_LT(file.st_blocks * 512, std::ssize(hole));
}

TEST_F(ContentStoreTest, ZerosOverwriteTheContentOfAMountedFile) {
  for (const std::string& text : {std::string("text"), std::string(4, '\0')}) {
    Write(local_ / "file", text);
    Deliver(Send("file"));
    EXPECT_EQ(Read(volume_ / "file"), text);
  }
}

TEST_F(ContentStoreTest, EditsAndDeletionsSpareWhatAContainerHasChanged) {
  for (const char* name : {"edited", "deleted", "both", "kept", "removed"})
    Write(local_ / name, "1");
  Deliver(Send());
  for (const char* name : {"both", "kept", "new"}) Write(volume_ / name, "theirs");
  fs::remove(volume_ / "removed");
  for (const char* name : {"edited", "both", "new", "removed"}) Write(local_ / name, "2");
  fs::remove(local_ / "deleted");
  fs::remove(local_ / "kept");
  EXPECT_THAT(Deliver(Send()).conflicts, ElementsAre("both", "kept", "new", "removed"));
  EXPECT_EQ(Read(volume_ / "edited"), "2");
  for (const char* name : {"deleted", "removed"}) EXPECT_EQ(Read(volume_ / name), "none");
  for (const char* name : {"both", "kept", "new"}) EXPECT_EQ(Read(volume_ / name), "theirs");
}

TEST_F(ContentStoreTest, AnEditKeepsTheModeThatAContainerHasSet) {
  Write(local_ / "conf", "1");
  Deliver(Send());
  fs::permissions(volume_ / "conf", fs::perms(0700));
  Write(local_ / "conf", "2");
  EXPECT_THAT(Deliver(Send()).conflicts, IsEmpty());
  EXPECT_EQ(Read(volume_ / "conf"), "2");
  EXPECT_EQ(fs::status(volume_ / "conf").permissions(), fs::perms(0700));
}

TEST_F(ContentStoreTest, ACheckoutWithAnEmptyDirectoryDeletesNothing) {
  Write(local_ / "base/table", "rows");
  Deliver(Send());
  fs::remove_all(local_ / "base");
  Write(local_ / ".gitkeep", "");
  EXPECT_THAT(Deliver(Send()).spared, ElementsAre(""));
  EXPECT_EQ(Read(volume_ / "base/table"), "rows");
}

TEST_F(ContentStoreTest, ADeletedDirectoryStaysWholeIfAContainerHasWrittenIntoIt) {
  for (const char* name : {"main.py", "db/version", "db/wal/1", "old/a"}) Write(local_ / name, "1");
  Deliver(Send());
  Write(volume_ / "db/wal/2", "theirs");
  fs::remove_all(local_ / "db");
  fs::remove_all(local_ / "old");
  EXPECT_THAT(Deliver(Send()).spared, ElementsAre("db"));
  EXPECT_EQ(Read(volume_ / "db/version"), "1");
  EXPECT_FALSE(fs::exists(volume_ / "old"));
}

TEST_F(ContentStoreTest, AFileBecomesADirectoryAndBack) {
  Write(local_ / "keep", "1");
  Write(local_ / "x", "file");
  const Delivery first = Send();
  Deliver(first);
  fs::remove(local_ / "x");
  Write(local_ / "x/y", "inner");
  Deliver(Send());
  EXPECT_EQ(Read(volume_ / "x/y"), "inner");
  Deliver(first);
  EXPECT_EQ(Read(volume_ / "x"), "file");
}

TEST_F(ContentStoreTest, ARollbackRestoresAFileWhoseUploadIsGone) {
  Write(local_ / "conf", "good");
  const Delivery good = Send();
  Deliver(good);
  store_.BlobsOf("shop_rows").Remove(DigestOf("good"));
  Write(local_ / "conf", "bad");
  Deliver(Send());
  store_.Sweep(absl::Now() + 2 * Store::kUploadLifetime);
  Deliver(good);
  EXPECT_EQ(Read(volume_ / "conf"), "good");
}

TEST_F(ContentStoreTest, TheRestartOfAServiceWithOlderContentRevertsNoEdit) {
  Write(local_ / "conf", "1");
  const Delivery other = Send("", "other");
  Deliver(other);
  Write(local_ / "conf", "2");
  Deliver(Send());
  Deliver(other);
  EXPECT_EQ(Read(volume_ / "conf"), "2");
}

TEST_F(ContentStoreTest, AnOfferDeliversAnEditWhoseConflictWasResolved) {
  Deliver(Send());
  Write(volume_ / "x", "theirs");
  Write(local_ / "x", "mine");
  Deliver(Send());
  fs::remove(volume_ / "x");
  ASSERT_TRUE(store_.Offer(Send()).ok());
  EXPECT_EQ(Read(volume_ / "x"), "mine");
}

TEST_F(ContentStoreTest, APreviewCountsAnEditWithoutMakingIt) {
  Deliver(Send());
  Write(volume_ / "x", "theirs");
  Write(local_ / "x", "mine");
  Deliver(Send());
  fs::remove(volume_ / "x");
  EXPECT_EQ(store_.Preview(Send()).value().changes, 1);
  EXPECT_EQ(Read(volume_ / "x"), "none");
}

TEST_F(ContentStoreTest, AMountedFileKeepsItsInode) {
  Write(local_ / "count", "a long text");
  Deliver(Send("count"));
  fs::create_hard_link(volume_ / "count", directory_.path() + "/mounted");
  Write(local_ / "count", "2");
  Deliver(Send("count"));
  EXPECT_EQ(Read(directory_.path() + "/mounted"), "2");
}

TEST_F(ContentStoreTest, TheOuterMountCompletesAVolumeThatTheInnerOneHasBegun) {
  Write(local_ / "a/b/inner", "1");
  Write(local_ / "outer", "2");
  fs::permissions(local_ / "a", fs::perms(0770));
  Deliver(Send("a/b", "viewer"));
  EXPECT_THAT(Deliver(Send()).conflicts, IsEmpty());
  EXPECT_EQ(Read(volume_ / "outer"), "2");
  EXPECT_EQ(fs::status(volume_ / "a").permissions(), fs::perms(0770));
}

TEST_F(ContentStoreTest, ALinkThatAContainerHasMadeIsNeverFollowed) {
  Write(local_ / "sub/a", "1");
  Deliver(Send());
  Write(directory_.path() + "/outside/a", "1");
  fs::remove_all(volume_ / "sub");
  fs::create_symlink(directory_.path() + "/outside", volume_ / "sub");
  Write(local_ / "sub/a", "2");
  Write(local_ / "sub/b", "2");
  EXPECT_THAT(Deliver(Send()).conflicts, ElementsAre("sub/a", "sub/b"));
  EXPECT_EQ(Read(directory_.path() + "/outside/a"), "1");
  EXPECT_FALSE(store_.Deliver(Send("sub", "viewer"), Store::Keep::kIfSmall).ok());
}

TEST_F(ContentStoreTest, NoVolumeIsCreatedWhileAFileIsMissing) {
  Write(local_ / "a", "1");
  const Delivery delivery = Send();
  store_.Sweep(absl::Now() + 2 * Store::kUploadLifetime);
  EXPECT_THAT(Deliver(delivery).missing, ElementsAre(*delivery.content.manifest));
  Send();
  store_.BlobsOf("shop_rows").Remove(DigestOf("1"));
  EXPECT_THAT(Deliver(delivery).missing, ElementsAre(DigestOf("1")));
  EXPECT_FALSE(fs::exists(volume_));
}

TEST_F(ContentStoreTest, AVolumeThatItsUserHasFilledGetsNoFilesOfTheProject) {
  ASSERT_TRUE(store_.Create("shop_rows", std::nullopt).ok());
  Write(volume_ / "table", "restored");
  Write(local_ / "table", "stale");
  Write(local_ / "wal", "stale");
  EXPECT_THAT(Deliver(Send()).conflicts, ElementsAre("table", "wal"));
  EXPECT_EQ(Read(volume_ / "table"), "restored");
  EXPECT_EQ(Read(volume_ / "wal"), "none");
}

TEST_F(ContentStoreTest, ADirectoryThatIsUsedInPlaceIsLeftAlone) {
  Write(directory_.path() + "/compose/row", "theirs");
  ASSERT_TRUE(store_.Create("shop_rows", directory_.path() + "/compose").ok());
  Write(local_ / "new", "1");
  Deliver(Send());
  EXPECT_EQ(Read(volume_ / "row"), "theirs");
  EXPECT_EQ(Read(volume_ / "new"), "none");
  EXPECT_TRUE(absl::IsAlreadyExists(store_.Create("shop_rows", "/another")));
}

TEST_F(ContentStoreTest, ABackupOfWhatContainersHaveWrittenIsNotMergedIntoTheData) {
  Deliver(Send());
  Write(volume_ / "global/control", "new");
  Write(local_ / "global/control", "old");
  Write(local_ / "base/dropped", "rows");
  EXPECT_THAT(store_.Offer(Send())->copies, ElementsAre(""));
  EXPECT_THAT(Deliver(Send()).conflicts, ElementsAre(""));
  EXPECT_FALSE(fs::exists(volume_ / "base"));
  EXPECT_THAT(store_.Offer(Send())->copies, ElementsAre(""));
}

TEST_F(ContentStoreTest, ABinaryFileThatBothSidesHaveChangedWithholdsItsWholeMount) {
  const std::string binary(1, '\0');
  for (const char* name : {"main.py", "db/control", "db/table"}) Write(local_ / name, binary + "1");
  Deliver(Send("db"));
  Deliver(Send("", "web"));
  Write(volume_ / "db/control", binary + "3");
  for (const char* name : {"main.py", "db/control", "db/table"}) Write(local_ / name, binary + "2");
  EXPECT_THAT(Deliver(Send("", "web")).copies, ElementsAre("db"));
  EXPECT_EQ(Read(volume_ / "db/table"), binary + "1");
  EXPECT_EQ(Read(volume_ / "main.py"), binary + "2");
}

TEST_F(ContentStoreTest, CachesAndLogsThatDifferHoldNoEditBack) {
  const std::string binary(1, '\0');
  for (const char* name : {"main.py", "__pycache__/a", ".git/index"}) Write(local_ / name, "1");
  Deliver(Send());
  for (const char* name : {"__pycache__/a", ".git/index"}) Write(volume_ / name, binary);
  Write(volume_ / "log/today", "theirs");
  for (const char* name : {"main.py", "__pycache__/a", ".git/index", "log/today", "log/earlier"})
    Write(local_ / name, "2");
  const Outcome outcome = Deliver(Send());
  EXPECT_THAT(outcome.copies, IsEmpty());
  EXPECT_THAT(outcome.conflicts, ElementsAre(".git/index", "__pycache__/a", "log"));
  EXPECT_EQ(Read(volume_ / "main.py"), "2");
  EXPECT_EQ(Read(volume_ / "log/earlier"), "none");
}

TEST_F(ContentStoreTest, ADownloadedFileThatAContainerHasDeletedDoesNotComeBack) {
  Write(local_ / "keep", "1");
  Deliver(Send());
  for (const char* name : {"job1", "job2"}) {
    Write(volume_ / name, "1");
    ASSERT_TRUE(store_.NoteFetch("shop_rows", "").ok());
    Write(local_ / name, "1");
    fs::remove(volume_ / name);
  }
  Write(local_ / "mine", "1");
  EXPECT_THAT(Deliver(Send()).conflicts, ElementsAre("job1", "job2"));
  EXPECT_EQ(Read(volume_ / "job1"), "none");
  EXPECT_EQ(Read(volume_ / "mine"), "1");
}

TEST_F(ContentStoreTest, ADownloadedFileThatJoinsTheProjectCanBeDeletedAndAddedAgain) {
  Write(local_ / "keep", "1");
  Deliver(Send());
  Write(volume_ / "lock", "1");
  ASSERT_TRUE(store_.NoteFetch("shop_rows", "lock").ok());
  Write(local_ / "lock", "1");
  const Delivery with_file = Send();
  Deliver(with_file);
  fs::remove(local_ / "lock");
  Deliver(Send());
  Deliver(with_file);
  EXPECT_EQ(Read(volume_ / "lock"), "1");
}

TEST_F(ContentStoreTest, AMountPointIsCreatedOnceAndNeverBehindALink) {
  Deliver(Send());
  fs::create_symlink(directory_.path(), volume_ / "link");
  ASSERT_TRUE(store_.MakeMountPoint("shop_rows", "a/b", Entry::Kind::kDirectory).ok());
  ASSERT_TRUE(store_.MakeMountPoint("shop_rows", "a/file", Entry::Kind::kFile).ok());
  EXPECT_TRUE(fs::is_directory(volume_ / "a/b"));
  Write(volume_ / "a/file", "theirs");
  ASSERT_TRUE(store_.MakeMountPoint("shop_rows", "a/file", Entry::Kind::kFile).ok());
  EXPECT_EQ(Read(volume_ / "a/file"), "theirs");
  EXPECT_FALSE(store_.MakeMountPoint("shop_rows", "link/x", Entry::Kind::kDirectory).ok());
}

TEST(ContentManifestTest, APathThatLeavesTheDirectoryIsRefused) {
  for (const char* path : {"../x", "/x", "a/../../x", "a//b"})
    EXPECT_FALSE(ReadManifest(ToText({{path, Entry()}})).ok()) << path;
}

}  // namespace
}  // namespace keelson::content
