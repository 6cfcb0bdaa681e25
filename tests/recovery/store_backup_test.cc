// Targets, backups of the store and recoveries, with a real kvd and the restic in PATH.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "client/keelson/identity.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/keys.h"
#include "cluster/recovery/app_recovery.h"
#include "cluster/recovery/cluster_backup.h"
#include "cluster/recovery/recover.h"
#include "cluster/recovery/target_admin.h"
#include "cluster/targets/open.h"
#include "cluster/targets/records.h"
#include "tests/harness/ports.h"
#include "tests/harness/process.h"
#include "tests/harness/server_process.h"
#include "tests/harness/temp_dir.h"
#include "tests/harness/wait_until.h"

namespace keelson::recovery {
namespace {

// One member, its admin, and a thread that responds to the tests of targets as the host h1.
class OneHostCluster {
 public:
  ~OneHostCluster() {
    ended_ = true;
    if (host_.joinable()) host_.join();
  }

  absl::Status Start() {
    std::ofstream(At("secret")) << "the-secret-of-the-cluster-in-" << directory_.path() << "\n";
    const std::string url = absl::StrCat("https://127.0.0.1:", port_.port());
    const std::string peers = absl::StrCat("https://127.0.0.1:", peer_port_.port());
    auto kvd = testing::Process::Start(
        {program_, "--name=m1", "--data-dir=" + At("kvd"), "--cluster-secret-file=" + At("secret"),
         "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
         "--listen-peer-urls=" + peers, "--initial-advertise-peer-urls=" + peers,
         "--initial-cluster=m1=" + peers, "--client-cert-auth=true"},
        At("kvd.log"));
    if (!kvd.ok()) return kvd.status();
    kvd_ = std::make_unique<testing::Process>(*std::move(kvd));
    if (!testing::WaitUntil(absl::Seconds(30), [&] { return LogIn(url); })) {
      return absl::UnavailableError(ReadFileContent(At("kvd.log")).value_or(""));
    }
    host_ = std::thread([this] {
      testing::WaitUntil(absl::InfiniteDuration(), [this] {
        RespondToTests();
        return ended_.load();
      });
    });
    return kv().Put(model::LiveKey("h1"), "").status();
  }

  client::Kv kv() const { return admin_->kv(); }
  control::Context context() const {
    return {.client = *admin_,
            .now = [] { return absl::ToUnixMillis(absl::Now()); },
            .random = {},
            .agents = absl::UnavailableError("there are no agents")};
  }

  absl::Status BackUp() {
    api::HostClient agents(client::TlsOptions{});
    const model::Millis start = context().now();
    const auto result = BackUpCluster(*admin_, agents, {"nas", plan_, At("backup")});
    plan_.last = plan_.After(start, start, result.has_store, result.status, result.loss);
    return result.status;
  }
  BackupPlan& plan() { return plan_; }

  absl::Status RecoverFrom(const std::string& path, std::string* output) const {
    const auto file = targets::ReadRecoveryFile(path);
    if (!file.ok()) return file.status();
    const auto report = [output](const std::string& line) { absl::StrAppend(output, line, "\n"); };
    return Recover(context(), nullptr,
                   {.targets = file->targets, .kvd = program_, .report = report})
        .status();
  }

 private:
  std::string At(const std::string& name) const { return directory_.path() + "/" + name; }

  bool LogIn(const std::string& url) {
    const auto token = ReadFileContent(At("kvd/admin.token"));
    if (!token.ok()) return false;
    const auto self = client::JoinCluster(
        {.endpoints = {url}, .token = *token, .name = "anna", .directory = At("anna")});
    if (!self.ok()) return false;
    auto client = client::Client::Create({.endpoints = {url}, .tls = self->tls});
    if (client.ok()) admin_ = *std::move(client);
    return admin_ != nullptr;
  }

  void RespondToTests() {
    const std::string prefix = model::TargetTest::kKeys;
    const auto tests = kv().Get(client::KeyRange::Prefix(prefix));
    if (!tests.ok()) return;
    for (const client::KeyValue& pair : tests->kvs) {
      const auto test = model::DecodeText<model::TargetTest>(pair.value);
      if (!test.ok() || !begun_.insert(pair.key).second) continue;
      const model::RecordName name{pair.key.substr(prefix.size()), "h1"};
      EXPECT_EQ(targets::PutRecord(kv(), name, model::TargetTestResult()), absl::OkStatus());
      model::TargetTestResult result = targets::RunTest(kv(), *test, directory_.path());
      result.storage = model::TargetStorage::kRemote;
      EXPECT_EQ(targets::PutRecord(kv(), name, result), absl::OkStatus());
    }
  }

  const std::string program_ = testing::FindServerBinary().value_or("kvd");
  const testing::TempDir directory_;
  const testing::PortLease port_;
  const testing::PortLease peer_port_;
  std::unique_ptr<testing::Process> kvd_;
  std::unique_ptr<client::Client> admin_;
  BackupPlan plan_{.keep = {.last = 1}};
  std::set<std::string> begun_;
  std::atomic<bool> ended_ = false;
  std::thread host_;
};

class StoreBackups : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directory(nas_.location);
    ASSERT_EQ(first_.Start(), absl::OkStatus());
    ASSERT_EQ(AddTarget(first_.context(), nas_), absl::OkStatus());
    ASSERT_EQ(first_.kv().Put("kept", "value").status(), absl::OkStatus());
  }

  static bool HasTheKey(const OneHostCluster& cluster) {
    const auto got = cluster.kv().Get(client::KeyRange::Key("kept"));
    return got.ok() && !got->kvs.empty();
  }

  const testing::TempDir directory_;
  NewTarget nas_{.name = "nas",
                 .location = directory_.path() + "/nas",
                 .recovery_file = directory_.path() + "/recovery.json"};
  OneHostCluster first_;
  std::string output_;
};

TEST_F(StoreBackups, OfANewClusterReplaceThoseOfTheLostOneOnlyAfterItsRecovery) {
  ASSERT_EQ(first_.BackUp(), absl::OkStatus());
  OneHostCluster second;
  ASSERT_EQ(second.Start(), absl::OkStatus());
  ASSERT_EQ(AddTarget(second.context(), nas_), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(second.BackUp().message(), "another cluster"));
  ASSERT_EQ(second.RecoverFrom(nas_.recovery_file, &output_), absl::OkStatus());
  EXPECT_TRUE(HasTheKey(second));
  EXPECT_EQ(second.BackUp(), absl::OkStatus());
}

TEST_F(StoreBackups, AreNotHiddenByOneOfALeaderWhoseClockWasAhead) {
  const auto access = targets::OpenClusterRepository(first_.kv(), "nas");
  ASSERT_EQ(access.status(), absl::OkStatus());
  const restic::Repository repository(*access);
  ASSERT_EQ(repository.Init(), absl::OkStatus());
  const auto stale =
      repository.BackupStream(kStoreFile, [](const restic::Sink& sink) { return sink("stale"); },
                              {.tags = {{"kind", "store"}}, .time = absl::Now() + absl::Hours(48)});
  ASSERT_EQ(stale.status(), absl::OkStatus());
  ASSERT_EQ(first_.BackUp(), absl::OkStatus());
  const auto left = repository.Snapshots();
  ASSERT_TRUE(left.ok() && left->size() == 1);
  EXPECT_FALSE(left->front().id.starts_with(stale->id));
}

TEST_F(StoreBackups, AreNotBlockedByTheLockOfALeaderThatHasLostItsPower) {
  namespace fs = std::filesystem;
  if (testing::RunCommand({"unshare", "--uts", "true"}).exit_code != 0)
    GTEST_SKIP() << "needs the permission to create a UTS namespace";
  ASSERT_EQ(first_.BackUp(), absl::OkStatus());
  const std::string script = directory_.path() + "/restic";
  std::ofstream(script) << "#!/bin/sh\n"
                        << R"(exec unshare --uts sh -c 'hostname "$0"; exec restic "$@"' )"
                        << R"(kvagent--lost "$@")";
  fs::permissions(script, fs::perms::owner_all);
  const restic::Repository former(targets::OpenClusterRepository(first_.kv(), "nas").value(),
                                  {.program = script});
  const std::string locks = nas_.location + "/cluster/locks", kept = directory_.path() + "/locks";
  const restic::Source keep_lock = [&](const restic::Sink& sink) {
    EXPECT_EQ(sink(std::string(4 << 20, 'x')), absl::OkStatus());
    fs::copy(locks, kept);
    return absl::CancelledError("the power is off");
  };
  former.BackupStream("dump", keep_lock, {}).IgnoreError();
  fs::copy(kept, locks, fs::copy_options::recursive | fs::copy_options::skip_existing);
  ASSERT_FALSE(fs::is_empty(locks));
  EXPECT_EQ(first_.BackUp(), absl::OkStatus());
}

TEST_F(StoreBackups, ThatCannotBeReadStopTheRetentionAndAreNamedByARecovery) {
  namespace fs = std::filesystem;
  ASSERT_EQ(first_.BackUp(), absl::OkStatus());
  const std::string snapshots = nas_.location + "/cluster/snapshots/";
  std::ofstream(snapshots + std::string(64, 'a')) << std::string(200, 'x');
  EXPECT_TRUE(absl::StrContains(first_.BackUp().message(), "old backups were not removed"));
  EXPECT_EQ(std::distance(fs::directory_iterator(snapshots), fs::directory_iterator()), 3);
  OneHostCluster second;
  ASSERT_EQ(second.Start(), absl::OkStatus());
  ASSERT_EQ(second.RecoverFrom(nas_.recovery_file, &output_), absl::OkStatus());
  EXPECT_TRUE(HasTheKey(second));
  EXPECT_TRUE(absl::StrContains(output_, "the newest backup may be missing")) << output_;
}

TEST_F(StoreBackups, SaveAReleaseAgainAfterALossEvenIfTheFirstAttemptFails) {
  namespace fs = std::filesystem;
  const model::Release release{.number = 1, .application = {.name = model::AppId("shop")}};
  const std::string key = model::ReleaseKey(release.application.name, 1);
  first_.plan().releases = {{release.application.name, 1}};
  ASSERT_EQ(first_.kv().Put(key, ToJson(release)).status(), absl::OkStatus());
  ASSERT_EQ(first_.BackUp(), absl::OkStatus());

  for (const auto& directory : fs::directory_iterator(nas_.location + "/cluster/data")) {
    for (const auto& pack : fs::directory_iterator(directory)) fs::remove(pack);
  }
  ASSERT_EQ(first_.kv().Put(key, "unreadable").status(), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(first_.BackUp().message(), "release 1 of shop"));
  ASSERT_EQ(first_.kv().Put(key, ToJson(release)).status(), absl::OkStatus());
  EXPECT_EQ(first_.BackUp(), absl::OkStatus());
  EXPECT_TRUE(first_.plan().last.loss);

  const auto access = targets::OpenClusterRepository(first_.kv(), "nas");
  ASSERT_EQ(access.status(), absl::OkStatus());
  const restic::Repository repository(*access);
  const auto saved = repository.Snapshots({{"kind", "release"}});
  ASSERT_TRUE(saved.ok() && saved->size() == 1);
  EXPECT_EQ(repository.Restore(saved->front().id, directory_.path() + "/out"), absl::OkStatus());
}

TEST_F(StoreBackups, MoveFromAServerToADirectoryThatHasTheirFiles) {
  // The record and the files are made those of a server, which has no marker.
  const auto record = targets::GetRecord<model::BackupTarget>(first_.kv(), {"nas"});
  model::BackupTarget server = record.value_or(std::nullopt).value_or(model::BackupTarget());
  ASSERT_TRUE(std::filesystem::remove(nas_.location + "/.keelson-" + server.marker));
  server.location = "sftp:backup@nas.invalid:backups";
  ASSERT_EQ(targets::PutRecord(first_.kv(), {"nas"}, server), absl::OkStatus());

  NewTarget empty = nas_;
  empty.location += "-empty";
  std::filesystem::create_directory(empty.location);
  EXPECT_TRUE(absl::StrContains(AddTarget(first_.context(), empty).message(), "copy all files"));
  EXPECT_EQ(AddTarget(first_.context(), nas_), absl::OkStatus());
  EXPECT_EQ(targets::OpenClusterRepository(first_.kv(), "nas").status(), absl::OkStatus());
}

TEST(AppRecovery, AReleaseThatUpWouldRefuseStaysStopped) {
  OneHostCluster cluster;
  ASSERT_EQ(cluster.Start(), absl::OkStatus());
  const client::Kv kv = cluster.kv();
  const model::Route route{model::AppId("blog"), "web", {.host = "shop.test", .port = 80}};
  ASSERT_EQ(targets::PutRecord(kv, {route.spec.name()}, route), absl::OkStatus());

  AppPlan plan;
  plan.desired.release = plan.release.number = 1;
  model::ApplicationSpec& shop = plan.release.application;
  shop.name = model::AppId("shop");
  model::ServiceSpec web{.image = "web:1", .routes = {route.spec}};
  web.networks["shop_default"];
  shop.networks["shop_default"];
  shop.services["web"] = web;
  model::DesiredState stopped = plan.desired;
  stopped.stopped = true;
  ASSERT_TRUE(kv.Put(model::ReleaseKey(shop.name, 1), ToJson(plan.release)).ok());
  ASSERT_TRUE(kv.Put(model::DesiredStateKey(shop.name), ToJson(stopped)).ok());

  api::HostClient agents(client::TlsOptions{});
  const absl::Status status = RecoverApplication(cluster.context(), agents, {}, plan);
  EXPECT_TRUE(absl::StrContains(status.message(), "belongs to the application blog")) << status;
  const auto after = kv.Get(client::KeyRange::Key(model::DesiredStateKey(shop.name)));
  ASSERT_TRUE(after.ok() && after->kvs.size() == 1);
  EXPECT_EQ(after->kvs[0].value, ToJson(stopped));
}

}  // namespace
}  // namespace keelson::recovery
