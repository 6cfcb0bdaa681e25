
#include "cluster/backup/metrics.h"
#include "cluster/model/spec_hash.h"
#include "tests/volume_backups/shop.h"

namespace keelson::backup {
namespace {

TEST_F(ShopTest, BackupsChangeNoHashOfAContainer) {
  const auto hashes = [](const std::string& rest) {
    const auto spec =
        Packed("services: {db: {image: db, volumes: ['rows:/rows']}}\n" + rest).value().application;
    return ContainerHash(*spec.services.at("db"), spec) +
           DocumentHash(spec.services.at("db"), spec);
  };
  EXPECT_EQ(hashes("volumes: {rows: {}}"),
            hashes("volumes: {rows: {x-backup: {method: stop}}}\nx-backup: true"));
}

TEST_F(ShopTest, AVolumeInheritsFromTheApplicationAndThenFromTheCluster) {
  Store({},
        model::BackupSetting{"t", model::BackupSchedule::Parse("6h"), model::Retention{.last = 9}});
  Deploy(With("{keep: 2, method: stop, volumes: {'db:/rows/': {dump: a, load: [b]}}}"));
  const model::BackupRule rule = Coverage().volumes.at("shop_rows").rule.value();
  EXPECT_EQ(rule.schedule->ToString(), "6h");
  EXPECT_EQ(rule.keep->last, 2);
  EXPECT_EQ(rule.method, model::BackupMethod::kDump);
  EXPECT_EQ(Coverage().volumes.at("shop_logs").rule->method, model::BackupMethod::kStop);
  Deploy(With("false"));
  EXPECT_FALSE(Coverage().volumes.at("shop_rows").rule);
}

TEST_F(ShopTest, AMistakeIsRefusedWithItsLine) {
  for (const char* rule :
       {"daily", "{shedule: daily}", "{keep: 0}", "{keep: {days: 3}}", "{method: live}",
        "{method: dump}", "{target: /mnt}", "{dump: x}", "{drill: daily}", "{max_pause: 3}",
        "{volumes: {typo: true}}", "{volumes: {rows: {dump: x}}}", "{volumes: {rows: {load: x}}}",
        "{volumes: {rows: {check: x, service: web}}}", "{target: a, volumes: {rows: {target: b}}}"})
    EXPECT_THAT(Mistake(With(rule)), HasSubstr("compose.yaml:3: x-backup")) << rule;
}

TEST_F(ShopTest, AnAnchorOfTheSameNameKeepsWorkingAndIsRemarked) {
  const compose::Package package = Packed(With("{image: restic, volumes: ['/a:/b']}")).value();
  EXPECT_TRUE(IsSameDocument(package.application, Packed(kDatabase)->application));
  EXPECT_THAT(package.remarks, ElementsAre(HasSubstr("makes no backups")));
}

TEST_F(ShopTest, ARuleThatMatchesNoVolumeIsAProblem) {
  Deploy(With("{target: t, volumes: {'db:/typo': true}}"));
  EXPECT_THAT(Coverage().errors, ElementsAre(HasSubstr("db:/typo")));
}

TEST_F(ShopTest, ThePlanOfANewReleaseKnowsTheRulesThatMatchNothingYet) {
  const auto application = Packed(With("{target: t, volumes: {'db:/typo': true}}"))->application;
  EXPECT_THAT(CoverageOf(view_, application).unmatched, ElementsAre("db:/typo"));
}

TEST_F(ShopTest, TwoDifferentRulesForOneVolumeAreAnError) {
  Deploy(With("{target: t, volumes: {rows: {keep: 1}, 'db:/rows': {keep: 2}}}"));
  EXPECT_THAT(Coverage().errors, ElementsAre(HasSubstr("another x-backup covers shop_rows")));
}

TEST_F(ShopTest, AVolumeThatOnlyAJobUsesIsKnownToHaveNoBackup) {
  Deploy(With("{target: t}"));
  Put(model::VolumeKey("shop_exports"), ToJson(RecordOf("shop")));
  Put(model::VolumeKey("shop_old_rows"), ToJson(RecordOf("shop_old")));
  EXPECT_THAT(Coverage().unmounted, ElementsAre("shop_exports"));
  EXPECT_THAT(MetricsOf(view_, 0),
              HasSubstr(R"(configured{application="shop",volume="shop_exports"} 0)"));
}

TEST_F(ShopTest, TheDeclaredVolumeOfAJobIsBackedUpAndRestored) {
  Deploy(
      "services: {db: {image: db}, tool: {image: db, profiles: [x], volumes: ['out:/out']}}\n"
      "volumes: {out: {}, cache: {x-backup: false}}\nx-backup: {target: t, keep: 5}");
  model::VolumeBackup saved = Saved("out", kDay);
  saved.record.owner.service.name = "tool";
  saved.mount.clear();
  model::BackupRequest request;
  EXPECT_EQ(PlanRestore({view_, shop_, application_, Coverage()}, {saved}, kDay, &request).status(),
            absl::OkStatus());
  for (const char* name : {"shop_out", "shop_cache"})
    Put(model::VolumeKey(name), ToJson(saved.record));
  ASSERT_THAT(Coverage().unmounted, ElementsAre("shop_cache"));
  EXPECT_EQ(Coverage().volumes.at("shop_out").rule->keep->last, 5);
}

TEST_F(ShopTest, TheReleaseThatAJobHasDeployedCoversItsVolumes) {
  Deploy(With("{target: t, keep: 5, volumes: {logs: {keep: 2}}}"));
  application_->services.clear();
  const model::BackupCoverage coverage = CoverageOf(view_, *application_);
  ASSERT_THAT(coverage.unmounted, IsEmpty());
  EXPECT_THAT(coverage.unmatched, IsEmpty());
  EXPECT_EQ(coverage.volumes.at("shop_rows").rule->keep->last, 5);
  EXPECT_EQ(coverage.volumes.at("shop_logs").rule->keep->last, 2);
}

TEST_F(ShopTest, NoBackupIsPromisedForTheHostPathOfAServiceWithoutReplicas) {
  Deploy(
      "services: {tool: {image: db, volumes: ['/srv/out:/out'], deploy: {replicas: 0}}}\n"
      "x-backup: {target: t}");
  EXPECT_FALSE(Coverage().volumes.at("shop/tool/1:/srv/out").rule);
}

TEST_F(ShopTest, ABackupCountsAfterAMoveButNotAfterAnEmptyStart) {
  model::CoveredVolume volume{.record = RecordOf("shop"), .newest = Saved("rows", kDay)};
  EXPECT_TRUE(volume.LastGood());
  model::Volume next = RecordOf("shop");
  next.generation = 2 * kDay;
  volume.record = next;
  EXPECT_FALSE(volume.LastGood());
  next.copied = true;
  volume.record = next;
  EXPECT_TRUE(volume.LastGood());
}

TEST_F(ShopTest, TheVolumeOfAnotherApplicationIsNotBackedUp) {
  Deploy(With("{target: t, volumes: {rows: true}}"));
  Put(model::VolumeKey("shop_rows"), ToJson(RecordOf("bank")));
  EXPECT_FALSE(Coverage().volumes.at("shop_rows").rule);
  EXPECT_THAT(Coverage().errors, ElementsAre(HasSubstr("belongs to bank")));
}

}  // namespace

}  // namespace keelson::backup
