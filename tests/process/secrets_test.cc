// Secrets of an application in a real store: what its disk, a backup and an export show, and to
// which hosts they open.
#include "client/keelson/secrets.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "client/keelson/client.h"
#include "client/keelson/identity.h"
#include "client/keelson/recovery.h"
#include "tests/harness/ports.h"
#include "tests/harness/process.h"
#include "tests/harness/server_process.h"
#include "tests/harness/temp_dir.h"
#include "tests/harness/wait_until.h"

namespace keelson::testing {
namespace {

using client::KeyRange;

// As an editor of Windows saves it.
constexpr char kFromFile[] = "\xEF\xBB\xBFsesame-4f1f0c3e9a7d\r\n";
constexpr char kFromVariable[] = "barley-77b2e05c81d6";
constexpr char kOpen[] = "5d0a93e2c4f8";

constexpr char kCompose[] = R"(services:
  web:
    image: none
    pull_policy: never
    secrets: [one, two]
    configs: [open]
secrets: {one: {file: one.txt}, two: {environment: TWO}}
configs: {open: {file: open.txt}}
)";

std::string TextOf(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

class SecretsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const auto server = FindServerBinary();
    if (!server || std::filesystem::path(*server).filename() != "kvd") {
      GTEST_SKIP() << "SKIPPED, NOTHING WAS TESTED: only kvd keeps secrets";
    }
    kvctl_ = std::filesystem::path(*server).parent_path() / "kvctl";
    Write("cluster.secret", "a-secret-that-all-members-of-a-test-share\n");
    url_ = absl::StrCat("https://127.0.0.1:", port_.port());
    const std::string peers = absl::StrCat("https://127.0.0.1:", peer_port_.port());
    auto kvd = Process::Start(
        {*server, "--name=m1", "--client-cert-auth=true", "--data-dir=" + At("kvd"),
         "--cluster-secret-file=" + At("cluster.secret"), "--listen-client-urls=" + url_,
         "--advertise-client-urls=" + url_, "--listen-peer-urls=" + peers,
         "--initial-advertise-peer-urls=" + peers, "--initial-cluster=m1=" + peers},
        At("kvd.log"));
    ASSERT_TRUE(kvd.ok()) << kvd.status();
    kvd_ = std::make_unique<Process>(*std::move(kvd));
    ASSERT_TRUE(WaitUntil(absl::Seconds(30), [this] {
      const std::string token = TextOf(At("kvd/admin.token"));
      if (token.empty()) return false;
      admin_ = Join("anna", token);
      return admin_ != nullptr;
    })) << TextOf(At("kvd.log"));
  }

  std::string At(const std::string& name) const { return directory_.path() + "/" + name; }
  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(At(name), std::ios::binary) << text;
  }

  std::unique_ptr<client::Client> Join(const std::string& name, const std::string& token) const {
    const auto self = client::JoinCluster(
        {.endpoints = {url_}, .token = token, .name = name, .directory = At(name)});
    if (!self.ok()) return nullptr;
    auto client = client::Client::Create({.endpoints = {url_}, .tls = self->tls});
    return client.ok() ? *std::move(client) : nullptr;
  }

  std::string Kvctl(const std::vector<std::string>& words) const {
    std::vector<std::string> command = {kvctl_, "--endpoints=" + url_, "--identity=" + At("anna")};
    command.insert(command.end(), words.begin(), words.end());
    const CommandResult done = RunCommand(
        command,
        {.environment = {"HOME=" + directory_.path(), absl::StrCat("TWO=", kFromVariable)}});
    EXPECT_EQ(done.exit_code, 0) << done.err;
    return done.out;
  }

  void Deploy() const {
    Write("compose.yaml", kCompose);
    Write("one.txt", kFromFile);
    Write("open.txt", kOpen);
    Kvctl({"up", "--detach", "--project-name=shop", "--file=" + At("compose.yaml")});
  }

  // How the application mounts its first secret, and what the store has of that.
  client::SealedSecret Stored() const {
    const auto release = admin_->kv().Get(KeyRange::Key("/keelson/apps/shop/releases/1"));
    EXPECT_TRUE(release.ok() && release->kvs.size() == 1) << release.status();
    if (!release.ok() || release->kvs.empty()) return {};
    const auto json = ParseJson(release->kvs[0].value);
    const JsonValue& web = *json->Find("application")->Find("services")->Find("web");
    for (const JsonValue& mount : web.ItemsOf("volumes")) {
      if (mount.TextOf("target") != "/run/secrets/one") continue;
      const std::string name = mount.TextOf("source");
      const auto file = admin_->kv().Get(KeyRange::Key("/keelson/files/" + name + "/0"));
      return {name, file.ok() && !file->kvs.empty() ? file->kvs[0].value : ""};
    }
    return {};
  }

  std::unique_ptr<client::Client> JoinAs(const std::string& role) const {
    return Join(role == "user:eve" ? "eve" : role + "1",
                admin_->authority().CreateToken(role, absl::Minutes(5))->token);
  }

  // Returns the target's secrets. The content of each is the name of its field.
  std::vector<client::SealedSecret> AddTarget() const {
    std::vector<client::SealedSecret> sealed;
    JsonValue record = JsonValue::Object();
    for (const char* field : {"for_hosts", "for_managers", "for_admins"}) {
      const auto& one = sealed.emplace_back(*client::Secrets(admin_->kv().core()).Seal(field));
      record.Set(field, JsonValue::Object(
                            {{"name", JsonValue::Text(one.name)},
                             {"content", JsonValue::Text(absl::Base64Escape(one.content))}}));
    }
    EXPECT_TRUE(admin_->kv().Put("/keelson/settings/_/targets/nas", ToJson(record)).ok());
    return sealed;
  }

  const TempDir directory_;
  const PortLease port_;
  const PortLease peer_port_;
  std::string kvctl_;
  std::string url_;
  std::unique_ptr<Process> kvd_;
  std::unique_ptr<client::Client> admin_;
};

TEST_F(SecretsTest, NoDiskNoBackupAndNoExportShowsThem) {
  Deploy();
  Kvctl({"snapshot", "save", At("kvd/backup")});
  std::string exported;
  for (const auto& line : absl::StrSplit(Kvctl({"export", "-"}), '\n')) {
    const auto pair = ParseJson(std::string(line));
    std::string value;
    if (pair.ok() && absl::Base64Unescape(pair->TextOf("value"), &value)) exported += value;
  }
  Write("kvd/export", exported);
  int with_config = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(At("kvd"))) {
    if (!entry.is_regular_file()) continue;
    const std::string text = TextOf(entry.path());
    // What no compression takes apart.
    for (const char* secret : {"4f1f0c3e9a7d", "77b2e05c81d6"}) {
      EXPECT_EQ(text.find(secret), std::string::npos) << entry.path();
    }
    if (text.find(kOpen) != std::string::npos) ++with_config;
  }
  EXPECT_GE(with_config, 3) << "the log, the backup and the export show a config";
}

TEST_F(SecretsTest, OnlyAHostWithAContainerThatUsesASecretReadsIt) {
  Deploy();
  const auto token = admin_->authority().CreateToken("host", absl::Minutes(5));
  ASSERT_TRUE(token.ok()) << token.status();
  const auto host = Join("h1", token->token);
  ASSERT_NE(host, nullptr);
  const client::Secrets secrets(host->kv().core());
  const client::SealedSecret stored = Stored();
  EXPECT_TRUE(absl::IsPermissionDenied(secrets.OpenAsync(stored).Get().status()));
  EXPECT_TRUE(absl::IsPermissionDenied(secrets.Seal("guessed").status()));
  const std::string mount =
      absl::StrCat(R"({"type":"file","sealed":true,"source":")", stored.name, "\"}");
  ASSERT_TRUE(admin_->kv()
                  .Put("/keelson/allocations/h1/shop-web-1",
                       absl::StrCat(R"({"spec":{"volumes":[)", mount, "]}}"))
                  .ok());
  const auto content = secrets.OpenAsync(stored).Get();
  ASSERT_TRUE(content.ok()) << content.status();
  EXPECT_EQ(*content, kFromFile) << "byte for byte";
}

TEST_F(SecretsTest, EachRoleOpensOnlyItsSecretsOfATarget) {
  const std::vector<client::SealedSecret> sealed = AddTarget();
  size_t allowed = 0;
  for (const char* role : {"user:eve", "host", "manager", "admin"}) {
    const auto caller = JoinAs(role);
    for (size_t i = 0; i < sealed.size(); ++i) {
      EXPECT_EQ(client::Secrets(caller->kv().core()).OpenAsync(sealed[i]).Get().ok(), i < allowed)
          << role << i;
    }
    ++allowed;
  }
}

TEST_F(SecretsTest, AManagerSavesASecretThatOnlyTheRecoveryKeyOpens) {
  Deploy();
  AddTarget();
  const auto manager = JoinAs("manager");
  const auto key = client::Recovery(manager->kv().core()).SealedKey(Stored().name, "nas");
  ASSERT_TRUE(key.ok()) << key.status();
  EXPECT_EQ(client::Recovery::OpenSecret(Stored(), *key, "for_admins").value_or(""), kFromFile);
  EXPECT_FALSE(client::Recovery::OpenSecret(Stored(), *key, "for_managers").ok());
  EXPECT_FALSE(client::Secrets(manager->kv().core()).OpenAsync(Stored()).Get().ok());
  EXPECT_FALSE(client::Recovery(JoinAs("host")->kv().core()).SealedKey(Stored().name, "nas").ok());
}

TEST_F(SecretsTest, AManagerTakesSnapshotsOnlyWhileThereIsATarget) {
  const auto manager = JoinAs("manager");
  const auto discard = [](std::string_view, uint64_t) { return absl::OkStatus(); };
  EXPECT_TRUE(absl::IsPermissionDenied(manager->maintenance().Snapshot(url_, discard)));
  AddTarget();
  EXPECT_EQ(manager->maintenance().Snapshot(url_, discard), absl::OkStatus());
  EXPECT_TRUE(absl::IsPermissionDenied(JoinAs("host")->maintenance().Snapshot(url_, discard)));
}

TEST_F(SecretsTest, AUserIsNotAddedWithAMalformedHash) {
  const client::Recovery recovery(admin_->kv().core());
  EXPECT_TRUE(absl::IsInvalidArgument(recovery.AddUserWithHash("eve", "")));
  EXPECT_TRUE(
      absl::IsInvalidArgument(recovery.AddUserWithHash("eve", "$2a$99$" + std::string(53, 'a'))));
  EXPECT_EQ(recovery.AddUserWithHash("eve", "$2a$10$" + std::string(53, 'a')), absl::OkStatus());
}

TEST_F(SecretsTest, OnlyTheSchedulerLeaderRenewsTheLeaseOfItsOrders) {
  Kvctl({"user", "add", "root:word"});
  Kvctl({"auth", "enable"});
  const auto manager = JoinAs("manager");
  const auto lease = manager->leases().Grant(600);
  ASSERT_TRUE(lease.ok() && manager->kv().Put("/keelson/scheduler", "manager1").ok());
  ASSERT_TRUE(
      manager->kv().Put("/keelson/allocations/h1/backups/a", "", {.lease = lease->id}).ok());
  EXPECT_EQ(manager->leases().RenewOnce(lease->id).status(), absl::OkStatus());
  Kvctl({"del", "/keelson/scheduler"});
  EXPECT_TRUE(absl::IsPermissionDenied(manager->leases().RenewOnce(lease->id).status()));
}

}  // namespace
}  // namespace keelson::testing
