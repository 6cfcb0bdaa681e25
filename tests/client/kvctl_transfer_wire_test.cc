// kvctl's commands that move data and put loads on: export, import, make-mirror, check perf; and
// those that look at members: top, doctor.
#include <fstream>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "kvctl/transfer/transfer.h"
#include "tests/client/kvctl_wire_fixture.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

class KvctlTransferTest : public KvctlFixture {
 protected:
  std::string File(const std::string& name) const { return directory_.path() + "/" + name; }
  // The pairs below `name` as lines without it: "x=1 y=2 ".
  std::string Pairs(const std::string& name) {
    std::string text;
    const auto got = client_->kv().Get(client::KeyRange::Prefix(Key(name)));
    EXPECT_TRUE(got.ok());
    for (const client::KeyValue& pair : got->kvs) {
      absl::StrAppend(&text, pair.key.substr(Key(name).size()), "=", pair.value, " ");
    }
    return text;
  }
  std::string Here() const { return cluster_->endpoints()[0]; }

  const keelson::testing::TempDir directory_;
};

TEST_F(KvctlTransferTest, WhatWasExportedIsImportedUnderAnotherName) {
  for (int i = 0; i < 300; ++i) Put(absl::StrFormat("a/%03d", i), absl::StrCat("v", i));
  const std::string before = Pairs("a/");
  const Ran exported = Kvctl("export " + File("e") + " --prefix @a/");
  ASSERT_EQ(exported.code, kOk) << exported.err;
  EXPECT_TRUE(absl::StartsWith(exported.out, "exported 300 keys as of revision ")) << exported.out;
  const Ran imported = Kvctl(
      absl::StrCat("import ", File("e"), " --prefix=", Key("a/"), " --dest-prefix=", Key("b/")));
  EXPECT_EQ(imported.code, kOk) << imported.err;
  EXPECT_EQ(imported.out, "imported 300 keys\n");
  EXPECT_EQ(Pairs("b/"), before);
}

TEST_F(KvctlTransferTest, AnExportIsOfOneRevisionAndADocumentIsOneValue) {
  Put("k", "old");
  const int64_t revision = Put("l", "1");
  Put("k", "new");
  const Ran exported =
      Kvctl(absl::StrCat("export - --format document --prefix=", Key(""), " --rev ", revision));
  EXPECT_EQ(exported.code, kOk) << exported.err;
  const auto json = ParseJson(exported.out);
  ASSERT_TRUE(json.ok()) << json.status();
  EXPECT_EQ(json->Find("revision")->text, std::to_string(revision));
  EXPECT_EQ(json->Find("kvs")->items.size(), 2u);
  ASSERT_EQ(Kvctl("import - --prefix=" + Key(""), exported.out).code, kOk);
  EXPECT_EQ(Pairs(""), "k=old l=1 ");
}

TEST_F(KvctlTransferTest, LeasesStayBehindAndThatIsSaid) {
  const auto lease = client_->leases().Grant(60);
  ASSERT_TRUE(lease.ok());
  ASSERT_TRUE(client_->kv().Put(Key("a/x"), "1", {.lease = lease->id}).ok());
  const Ran copied = Kvctl(absl::StrCat("import --from ", Here(), " --prefix=", Key("a/"),
                                        " --dest-prefix=", Key("b/"), " -o json"));
  EXPECT_EQ(copied.code, kOk) << copied.err;
  EXPECT_TRUE(absl::StartsWith(copied.out, "{\"imported\":1,\"with_lease\":1,\"revision\":"));
  EXPECT_NE(copied.err.find("1 key has a lease; it is stored without"), std::string::npos);
  ASSERT_TRUE(client_->leases().Revoke(lease->id).ok());
  EXPECT_EQ(Pairs("b/"), "x=1 ");
}

TEST_F(KvctlTransferTest, ABadFileChangesNothing) {
  std::ofstream(File("bad")) << "{\"key\":\"YQ==\"}\n{\"key\":\"?\"}\n";
  const Ran bad = Kvctl("import " + File("bad"));
  EXPECT_EQ(bad.code, kUsage);
  EXPECT_NE(bad.err.find(File("bad") + ": line 2: pair 2: \"?\" is not base64"), std::string::npos)
      << bad.err;
  EXPECT_EQ(Kvctl("import " + File("none")).code, kUsage);
  EXPECT_EQ(Kvctl("import").code, kUsage);
  EXPECT_EQ(Kvctl("export").code, kUsage);
  EXPECT_EQ(Kvctl("export /no/such/directory/x").code, kFailed);
  EXPECT_EQ(Kvctl(absl::StrCat("export --to ", Here(), " --prefix=", Key("none"))).code, kOk);
}

// The fixture's member is the source of transfers; the target has small limits.
class KvctlLimitsTest : public KvctlTransferTest {
 protected:
  void SetUp() override {
    KvctlTransferTest::SetUp();
    if (IsSkipped()) return;
    if (!absl::EndsWith(keelson::testing::FindServerBinary().value_or(""), "kvd")) {
      GTEST_SKIP() << "SKIPPED, NOTHING WAS TESTED: only kvd reports its limits";
    }
    auto target = keelson::testing::TestCluster::Start(
        {.extra_flags = {"--max-txn-ops=16", "--max-request-bytes=5000",
                         "--quota-backend-bytes=100000"}});
    ASSERT_TRUE(target.ok()) << target.status();
    target_ = *std::move(target);
  }
  Ran AtTarget(const std::string& line, const std::string& input = "") {
    return Kvctl(absl::StrCat("--endpoints=", target_->endpoints()[0], " ", line), input);
  }
  static std::string Lines(int pairs, size_t value_bytes) {
    std::string lines;
    for (int i = 0; i < pairs; ++i) {
      lines += PairToJson({.key = absl::StrCat("k", i), .value = std::string(value_bytes, 'v')});
    }
    return lines;
  }
  void ExpectRefused(const Ran& ran, const std::string& limit) {
    EXPECT_EQ(ran.code, kFailed) << ran.err;
    EXPECT_TRUE(absl::StrContains(ran.err, limit)) << ran.err;
    EXPECT_EQ(AtTarget("export -").out.find("\"key\""), std::string::npos);
  }

  std::unique_ptr<keelson::testing::TestCluster> target_;
};

TEST_F(KvctlLimitsTest, APairThatIsTooLargeIsNamedBeforeTheFirstWrite) {
  const std::string limit = "--max-request-bytes, which is 5000";
  const std::string big(6000, 'v');
  const std::string file = Lines(200, 1) + PairToJson({.key = "big", .value = big});
  ExpectRefused(AtTarget("import -", file), limit);
  ExpectRefused(AtTarget("import - --dry-run", file), "the key \"big\"");
  Put("a", "1");
  Put("big", big);
  ExpectRefused(AtTarget("import --from " + Here() + " --prefix=" + Key("")), limit);
  ExpectRefused(Kvctl("export --to " + target_->endpoints()[0] + " --prefix=" + Key("")), limit);
}

TEST_F(KvctlLimitsTest, AFileAboveTheQuotaIsRefusedAndRaisesNoAlarm) {
  ExpectRefused(AtTarget("import -", Lines(1000, 1)), "--quota-backend-bytes, which is 100000");
  EXPECT_EQ(AtTarget("put k v").code, kOk);
}

TEST_F(KvctlLimitsTest, TransactionsShrinkToTheLimits) {
  EXPECT_EQ(AtTarget("import -", Lines(130, 1)).out, "imported 130 keys\n");
  EXPECT_EQ(AtTarget("import -", Lines(20, 2000)).out, "imported 20 keys\n");
  const std::string stored = AtTarget("export -").out;
  EXPECT_TRUE(absl::StrContains(stored, "\"count\":130"));
  EXPECT_GT(stored.size(), 20u * 2000 * 4 / 3);
}

TEST_F(KvctlLimitsTest, ARefusalOfTheMemberNamesTheLimitAndItsFlag) {
  ExpectRefused(AtTarget("put k " + std::string(6000, 'v')), "--max-request-bytes, which is 5000");
  std::string txn = "\n";
  for (int i = 0; i < 17; ++i) absl::StrAppend(&txn, "put k", i, " v\n");
  ExpectRefused(AtTarget("txn", txn + "\n\n"), "--max-txn-ops, which is 16");
}

TEST_F(KvctlTransferTest, AMirrorOnceCopiesAndFollowsToNow) {
  Put("a/x", "1");
  Put("a/y", "1");
  const std::string mirror = absl::StrCat("make-mirror ", Here(), " --once --prefix=", Key("a/"),
                                          " --dest-prefix=", Key("b/"));
  const std::string state = " --state " + File("state");
  ASSERT_EQ(Kvctl(mirror + state).code, kOk);
  EXPECT_EQ(Pairs("b/"), "x=1 y=1 ");
  Put("a/x", "2");
  Delete("a/y");
  Put("a/z", "1");
  const Ran again = Kvctl(mirror + state);
  EXPECT_EQ(again.code, kOk) << again.err;
  EXPECT_TRUE(absl::StartsWith(again.out, "mirrored 3 changes up to revision ")) << again.out;
  EXPECT_EQ(Pairs("b/"), "x=2 z=1 ");
  const int64_t revision = Put("a/w", "1");
  EXPECT_EQ(Kvctl(absl::StrReplaceAll(absl::StrCat(mirror, " --rev ", revision),
                                      {{Here(), absl::StrCat("127.0.0.1:1,", Here())}}))
                .code,
            kOk);
  EXPECT_EQ(Pairs("b/"), "w=1 x=2 z=1 ");
  std::ofstream(File("state")) << "soon\n";
  EXPECT_EQ(Kvctl(mirror + state).code, kUsage);
}

TEST_F(KvctlTransferTest, AMirrorRunsUntilItIsStopped) {
  Put("a/x", "1");
  Stop stop;
  Ran ran{};
  std::thread mirror([&] {
    ran = Kvctl(
        absl::StrCat("make-mirror ", Here(), " --prefix=", Key("a/"), " --dest-prefix=", Key("b/")),
        "", &stop);
  });
  const auto watcher = client_->Watch(client::KeyRange::Key(Key("b/y")));
  ASSERT_TRUE(watcher->WaitReady(absl::Seconds(10)).ok());
  Put("a/y", "2");
  const auto seen = watcher->Next(absl::Seconds(10));
  EXPECT_TRUE(seen.ok()) << seen.status();
  while (!stop.Raise()) std::this_thread::yield();
  mirror.join();
  EXPECT_EQ(ran.code, kOk) << ran.err;
  EXPECT_EQ(Pairs("b/"), "x=1 y=2 ");
}

TEST_F(KvctlTransferTest, AMirrorOfItselfIsRefused) {
  const Ran endless = Kvctl(absl::StrCat("make-mirror ", Here(), " --once --prefix=", Key("a/")));
  EXPECT_EQ(endless.code, kUsage);
  EXPECT_NE(endless.err.find("would be mirrored again"), std::string::npos);
}

TEST_F(KvctlTransferTest, AMirrorFromACompactedRevisionSaysWhatToDo) {
  const int64_t old = Put("a/x", "1");
  Put("a/x", "2");
  const int64_t now = Put("a/x", "3");
  ASSERT_EQ(Kvctl(absl::StrCat("compact ", now)).code, kOk);
  const Ran late = Kvctl(absl::StrCat("make-mirror ", Here(), " --once --prefix=", Key("a/"),
                                      " --dest-prefix=", Key("b/"), " --rev ", old));
  EXPECT_EQ(late.code, kFailed);
  EXPECT_NE(late.err.find("has dropped the history after revision"), std::string::npos) << late.err;
}

TEST_F(KvctlTransferTest, CheckPerfJudgesAndCleansUp) {
  const std::string check =
      absl::StrCat("check perf --duration 1s --auto-compact --prefix=", Key("perf/"));
  const Ran checked = Kvctl(check + " -o json");
  const auto json = ParseJson(checked.out);
  ASSERT_TRUE(json.ok()) << checked.out << checked.err;
  // Whether a busy machine passes is not the test's to say; that the verdict fits the code is.
  EXPECT_EQ(checked.code, json->Find("passed")->text == "true" ? kOk : kFailed);
  EXPECT_EQ(json->Find("failed")->text, "0");
  // The load ends after twice its duration, even if writes remain.
  const int writes = std::stoi(json->Find("writes")->text);
  const bool ran_out_of_time = 2 * std::stoi(json->Find("writes_per_second")->text) <= writes;
  EXPECT_TRUE(writes == 150 || (writes > 0 && writes < 150 && ran_out_of_time)) << checked.out;
  EXPECT_EQ(Pairs("perf/"), "");
  Put("perf/x", "mine");
  EXPECT_EQ(Kvctl(check).code, kFailed);
  EXPECT_EQ(Pairs("perf/"), "x=mine ");
  EXPECT_EQ(Kvctl("check perf --duration 10ms").code, kUsage);
}

TEST_F(KvctlTransferTest, CheckDatascaleTellsTheMemoryAndCleansUp) {
  const std::string check =
      absl::StrCat("check datascale --auto-compact --auto-defrag --prefix=", Key("scale/"));
  const Ran checked = Kvctl(check + " -o json");
  ASSERT_EQ(checked.code, kOk) << checked.out << checked.err;
  const auto json = ParseJson(checked.out);
  ASSERT_TRUE(json.ok()) << checked.out;
  EXPECT_EQ(json->Find("passed")->text, "true");
  EXPECT_EQ(json->Find("keys")->text, "10000");
  EXPECT_EQ(json->Find("members")->items.size(), 1u);
  EXPECT_EQ(Pairs("scale/"), "");
  Put("scale/x", "mine");
  EXPECT_EQ(Kvctl(check).code, kFailed);
  EXPECT_EQ(Pairs("scale/"), "x=mine ");
}

TEST_F(KvctlTransferTest, TopShowsRatesOfOneInterval) {
  const Ran table = Kvctl("top --once --interval 50ms");
  EXPECT_EQ(table.code, kOk) << table.err;
  EXPECT_NE(table.out.find("1 of 1 members respond, "), std::string::npos);
  EXPECT_NE(table.out.find("leader"), std::string::npos);
  const auto json = ParseJson(Kvctl("top --once --interval 50ms -o json").out);
  ASSERT_TRUE(json.ok());
  const JsonValue& member = json->Find("members")->items.at(0);
  EXPECT_EQ(member.Find("role")->text, "leader");
  EXPECT_EQ(member.Find("puts_per_second")->kind, JsonValue::Kind::kNumber);
  EXPECT_EQ(member.Find("error"), nullptr);
}

TEST_F(KvctlTransferTest, TheDoctorFindsNothingWrongWithAHealthyMember) {
  const Ran doctor = Kvctl("doctor");
  EXPECT_EQ(doctor.code, kOk) << doctor.out;
  EXPECT_NE(doctor.out.find("hint shape: the store has one voter"), std::string::npos)
      << doctor.out;
  EXPECT_NE(doctor.out.find("ok quorum: 1 of 1 voters respond"), std::string::npos) << doctor.out;
  EXPECT_NE(doctor.out.find("ok alarm: no alarm is raised"), std::string::npos) << doctor.out;
  EXPECT_NE(doctor.out.find("ok clock: 1 of 1 clocks agree with this machine's"), std::string::npos)
      << doctor.out;
}

TEST(KvctlDoctorTest, NobodyThereIsFour) {
  const keelson::testing::PortLease nobody;
  const std::string endpoint = absl::StrCat("127.0.0.1:", nobody.port());
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"doctor"}, {"top", "--once", "--interval", "1ms"}}) {
    std::vector<std::string> all = words;
    all.insert(all.end(), {"--dial-timeout=100ms", "--endpoints", endpoint});
    EXPECT_EQ(RunWith(all).code, kUnavailable) << words[0];
  }
}

}  // namespace
}  // namespace keelson::kvctl
