#include "cluster/agent/files/files.h"

#include "absl/strings/escaping.h"
#include "base/sealed_text.h"
#include "base/sha256.h"
#include "cluster/model/keys.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/secrets.pb.h"
#include "tests/cluster/fake_host.h"
#include "tests/model/specs.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class FilesTest : public ::testing::Test {
 protected:
  std::string Make(const std::string& path) {
    EXPECT_TRUE(host_.disk.Write(path, "text", {}).ok());
    return path;
  }

  // Returns the digest.
  std::string Store(const std::string& content) {
    Sha256 digest;
    digest.Add(content);
    std::string name = absl::BytesToHexString(digest.Finish());
    stored_[name] = content;
    return name;
  }

  // Fetches one mount, and answers the requests to the store meanwhile.
  absl::StatusOr<agent::Paths> Fetch(const model::MountSpec& mount,
                                     const std::string& secrets = "/run/secrets") {
    agent::Files files(host_.client, host_.workers, host_.disk, {"/data", secrets});
    return Await(files.Fetch({mount}));
  }

  absl::StatusOr<agent::Paths> Await(client::Future<agent::Paths> paths) {
    for (int seconds = 0; seconds < 60 && !paths.IsReady(); ++seconds) {
      for (; answered_ < host_.core.transport->attempts.size(); host_.Advance()) {
        const auto attempt = host_.core.transport->attempts[answered_++];
        attempt.done(Answer(attempt.start.method, attempt.request, seconds));
      }
      host_.Advance(absl::Seconds(1));
    }
    return host_.Finish(std::move(paths));
  }

  client::internal::CallEnd Answer(const std::string& method, const std::string& request,
                                   int seconds) const {
    client::internal::CallEnd end{.reach = client::internal::Reach::kAnswered};
    if (seconds < store_down_for_) {
      end.status = absl::UnavailableError("etcdserver: no leader");
    } else if (method == "/keelson.v1.Secrets/Open") {
      v1::OpenResponse response;
      response.set_key(key_);
      end.body = response.SerializeAsString();
    } else {
      etcdserverpb::RangeRequest range;
      EXPECT_TRUE(range.ParseFromString(request));
      etcdserverpb::RangeResponse response;
      for (const auto& [name, content] : stored_) {
        if (model::FilePrefix(name) != range.key()) continue;
        auto* const part = response.add_kvs();
        part->set_key(model::FilePartKey(name, 0));
        part->set_value(content);
      }
      end.body = response.SerializeAsString();
    }
    return end;
  }

  model::MountSpec Tree(const std::string& manifest) {
    return {.type = model::MountType::kTree, .source = Store(manifest), .target = "/tree"};
  }

  testing::FakeHost host_;
  const std::string key_ = std::string(kSealingKeyBytes, 'k');
  std::map<std::string, std::string> stored_ = {{"cc", SealText(key_, "open sesame\r\n")}};
  const model::MountSpec secret_ = testing::Parsed<model::MountSpec>(
      R"({"type":"file","source":"cc","secret":true,"sealed":true,"mode":256,"target":"/c"})");
  int store_down_for_ = 0;  // seconds
  size_t answered_ = 0;
};

TEST_F(FilesTest, ASweepKeepsOnlyDataAndWhatAnAllocationNeeds) {
  const std::vector<std::string> stays = {
      Make("/data/files/aa-444-0-0"), Make("/data/files/aa-444-0-0.half"),
      Make("/data/trees/bb/x"),       Make("/data/containers/web/resolv.conf"),
      Make("/data/data/rows/x"),      Make("/run/secrets/files/cc-400-1-1"),
      Make("/data/identity/key.pem")};
  const std::vector<std::string> goes = {Make("/data/files/dd-444-0-0"), Make("/data/trees/ee/x"),
                                         Make("/data/containers/old/resolv.conf"),
                                         Make("/run/secrets/files/ff-444-0-0")};
  const auto spec = testing::Parsed<model::ServiceSpec>(
      R"({"volumes":[{"type":"file","source":"aa","target":"/a"},)"
      R"({"type":"tree","source":"bb","target":"/b"},)"
      R"({"type":"file","source":"cc","secret":true,"mode":256,"uid":1,"gid":1,"target":"/c"}]})");
  const model::AllocationId id("web");
  agent::Files files(host_.client, host_.workers, host_.disk, {"/data", "/run/secrets"});
  files.Sweep({{id, {.id = id, .spec = spec}}});
  for (const std::string& path : stays) EXPECT_TRUE(host_.disk.Exists(path)) << path;
  for (const std::string& path : goes) EXPECT_FALSE(host_.disk.Exists(path)) << path;
  EXPECT_THAT(host_.disk.List("/data/old"), IsEmpty());
}

TEST_F(FilesTest, TwoContainersThatFetchOneDirectoryAtOnceBothGetAllOfIt) {
  const model::MountSpec tree = Tree(R"([{"path":"a","file":")" + Store("text") + R"("}])");
  agent::Files files(host_.client, host_.workers, host_.disk, {"/data", "/run/secrets"});
  auto first = files.Fetch({tree});
  auto second = files.Fetch({tree});
  EXPECT_EQ(Await(std::move(first)).status(), absl::OkStatus());
  EXPECT_EQ(Await(std::move(second)).status(), absl::OkStatus());
  EXPECT_EQ(host_.disk.Read("/data/trees/" + tree.source + "/a").value_or(""), "text");
  EXPECT_EQ(host_.disk.List("/data/trees").size(), 1u);
}

TEST_F(FilesTest, ASecretIsWrittenToMemoryOnceTheStoreIsBack) {
  store_down_for_ = 20;
  const auto paths = Fetch(secret_);
  ASSERT_TRUE(paths.ok()) << paths.status();
  const std::string path = paths->at("/c");
  EXPECT_EQ(path, "/run/secrets/files/cc-400-0-0");
  EXPECT_EQ(host_.disk.Read(path).value_or(""), "open sesame\r\n");
  EXPECT_EQ(host_.disk.OwnerOf(path).mode, 0400);
  EXPECT_FALSE(host_.disk.Exists("/data"));
}

TEST_F(FilesTest, AHostWhoseRunDirectoryIsOnADiskRefusesSecrets) {
  const auto paths = Fetch(secret_, "/data/run");
  EXPECT_TRUE(absl::IsFailedPrecondition(paths.status())) << paths.status();
  EXPECT_THAT(std::string(paths.status().message()), HasSubstr("--run-dir"));
  EXPECT_THAT(host_.disk.List("/data/run/files"), IsEmpty());
}

TEST_F(FilesTest, ATreeThatAFullDiskRefusedIsCompleteAfterTheNextAttempt) {
  const model::MountSpec tree = Tree(R"([{"path":"d/a","mode":384,"file":")" + Store("text") +
                                     R"("},{"path":"link","link":"d/a"}])");
  const std::string path = "/data/trees/" + tree.source;
  host_.disk.SetFull(true);
  EXPECT_TRUE(absl::IsFailedPrecondition(Fetch(tree).status()));
  EXPECT_FALSE(host_.disk.Exists(path));
  host_.disk.SetFull(false);
  ASSERT_TRUE(Fetch(tree).ok());
  EXPECT_EQ(host_.disk.Read(path + "/link").value_or(""), "text");
  EXPECT_EQ(host_.disk.OwnerOf(path + "/d/a").mode, 0600);
}

TEST_F(FilesTest, AManifestCannotWriteOutsideItsDirectory) {
  const auto paths = Fetch(Tree(R"([{"path":"../a","file":")" + Store("text") + R"("}])"));
  EXPECT_TRUE(absl::IsInvalidArgument(paths.status())) << paths.status();
}

TEST_F(FilesTest, AManifestCannotPlaceALinkBehindAnother) {
  const auto paths = Fetch(Tree(R"([{"path":"a","link":"../b"},{"path":"./a/c","link":"d"}])"));
  EXPECT_TRUE(absl::IsInvalidArgument(paths.status())) << paths.status();
}

}  // namespace
}  // namespace keelson
