// How images come to a host, and go again.
#include "cluster/agent/files/images.h"

#include <algorithm>
#include <fstream>

#include "cluster/agent/files/needed_images.h"
#include "cluster/model/cluster_view.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"
#include "tests/cluster/fake_host.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

using agent::ImageCopy;
using agent::Images;
using ::testing::HasSubstr;

constexpr char kWebImage[] = "shop/web@sha256:12";

class ImagesTest : public ::testing::Test {
 protected:
  // A coroutine that still waits at the end would leak.
  void TearDown() override {
    for (const auto& flush : unfinished_flushes_) flush.Set(client::Done());
    host_.Advance(absl::Seconds(1));
  }

  client::Future<client::Done> Flush() {
    if (flushes_) return host_.Ready(client::Done());
    return unfinished_flushes_.emplace_back(host_.loop).GetFuture();
  }

  std::unique_ptr<Images> Make() {
    const auto load_copy = [this](const ImageCopy& copy, const engine::ImageProgress&) {
      ++copied_;
      engine_.images().Load(copy.id);
      return host_.Ready(copy.id);
    };
    return std::make_unique<Images>(
        Images::Parts{host_.loop, engine_, host_.workers, host_.disk},
        Images::Options{.path = "/data/images.json",
                        .logins = directory_.path(),
                        .find_copies = [this](const std::string&) { return host_.Ready(others_); },
                        .load_copy = load_copy,
                        .flush = [this] { return Flush(); },
                        .now = [this] { return now_; }});
  }

  // Fetches the image, but never finishes the flush.
  void Interrupt(const std::string& name) {
    flushes_ = false;
    const auto interrupted = images_->Fetch({.name = name});
    host_.Advance(absl::Seconds(1));
    flushes_ = true;
  }

  void Restart() {
    host_.Advance(absl::Seconds(1));
    former_.push_back(std::exchange(images_, Make()));
  }

  int64_t Removals() const {
    return std::ranges::count_if(
        engine_.asked(), [](const std::string& one) { return one.starts_with("DELETE /images/"); });
  }

  // Returns the engine's name of the image, or the error.
  std::string Fetch(const std::string& name, absl::Duration keep = absl::ZeroDuration()) {
    const auto fetched = host_.Finish(images_->Fetch({.name = name, .keep = keep}));
    return fetched.value_or(std::string(fetched.status().message()));
  }

  void Sweep(std::set<std::string> needed = {}) {
    EXPECT_TRUE(host_.Finish(images_->Sweep(std::move(needed))).ok());
  }

  testing::FakeHost host_;
  testing::FakeEngine& engine_ = host_.engine;
  const testing::TempDir directory_;
  std::vector<ImageCopy> others_;
  int copied_ = 0;
  bool flushes_ = true;
  std::vector<client::Promise<client::Done>> unfinished_flushes_;
  int64_t now_ = 1'000'000;
  std::vector<std::unique_ptr<Images>> former_;
  std::unique_ptr<Images> images_ = Make();
};

TEST_F(ImagesTest, AnImageComesFromItsRegistryWithTheHostsLogin) {
  std::ofstream(directory_.path() + "/config.json") << R"({"auths":{"docker.io":{"auth":"YTpi"}}})";
  engine_.images().Publish(kWebImage, "sha256:a");
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_THAT(engine_.images().login(), HasSubstr("X-Registry-Auth: "));
}

TEST_F(ImagesTest, AnImageThatItsRegistryRefusesIsCopiedFromAHostThatHasIt) {
  others_ = {{"h2", "sha256:a"}};
  EXPECT_EQ(Fetch(kWebImage), "sha256:a");
  EXPECT_EQ(Fetch(kWebImage), "sha256:a");
  EXPECT_EQ(images_->IdOf(kWebImage), "sha256:a");
  EXPECT_EQ(copied_, 1);
}

TEST_F(ImagesTest, AnImageThatWasNotOnTheDiskAtAPowerLossIsPulledAgain) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Interrupt(kWebImage);
  ASSERT_TRUE(engine_.images().Has(kWebImage));
  Restart();
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_THAT(engine_.asked(), ::testing::Contains(HasSubstr("DELETE /images/")));
  EXPECT_TRUE(engine_.images().Has(kWebImage));
}

TEST_F(ImagesTest, ADamagedImageIsReplacedAlthoughTheEngineRefusesItsFirstRemoval) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Interrupt(kWebImage);
  engine_.images().Damage(kWebImage);
  Restart();
  engine_.FailNext(absl::StrCat("DELETE /images/", kWebImage), {409, "{}"});
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(Removals(), 2);
}

TEST_F(ImagesTest, AnImageThatStaysDamagedIsNotDownloadedAgainAndAgain) {
  engine_.images().Publish(kWebImage, "sha256:a");
  for (int attempt = 0; attempt < 10; ++attempt) {
    Fetch(kWebImage);
    images_->ReportDamage(kWebImage);
  }
  EXPECT_EQ(Removals(), 3);
}

TEST_F(ImagesTest, AnImageThatTheEngineCannotInspectIsReplacedAlthoughItWasOnTheDisk) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Fetch(kWebImage);
  engine_.images().Damage(kWebImage);
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(Removals(), 1);
}

TEST_F(ImagesTest, AReportOfDamageReplacesAFetchedImageButNotThatOfTheOperator) {
  engine_.images().Publish(kWebImage, "sha256:a");
  engine_.images().Add("mine:1");
  engine_.images().Publish("mine:1", "sha256:b");
  for (const std::string name : {kWebImage, "mine:1"}) {
    Fetch(name);
    images_->ReportDamage(name);
    EXPECT_EQ(Fetch(name), name);
    EXPECT_EQ(Removals(), 1);
  }
}

TEST_F(ImagesTest, AllInterruptedImagesAreRemovedBeforeOneIsPulledAgain) {
  constexpr char kOtherImage[] = "shop/other@sha256:34";
  engine_.images().Publish(kWebImage, "sha256:a");
  engine_.images().Publish(kOtherImage, "sha256:b");
  Interrupt(kWebImage);
  Interrupt(kOtherImage);
  Restart();
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_TRUE(engine_.images().Has(kWebImage));
  EXPECT_FALSE(engine_.images().Has(kOtherImage)) << "it may hold a damaged layer of the first";
  EXPECT_EQ(Fetch(kOtherImage), kOtherImage);
  EXPECT_EQ(Removals(), 2);
}

TEST_F(ImagesTest, AnInterruptedCopyThatNothingCanReplaceIsStillSwept) {
  others_ = {{"h2", "sha256:a"}};
  Interrupt("sha256:a");
  others_.clear();
  Restart();
  EXPECT_EQ(Fetch("sha256:a"), "sha256:a");
  Sweep();
  EXPECT_FALSE(engine_.images().Has("sha256:a"));
}

TEST_F(ImagesTest, AnInterruptedPullIsRememberedWhileTheRegistryIsAway) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Interrupt(kWebImage);
  engine_.images().Withdraw(kWebImage);
  Restart();
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(Removals(), 0);
  engine_.images().Publish(kWebImage, "sha256:a");
  Restart();
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(Removals(), 1);
}

TEST_F(ImagesTest, AnIncompleteImageIsRememberedAlthoughItsNextPullFails) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Interrupt(kWebImage);
  ASSERT_TRUE(host_.Finish(engine_.Run(engine::RemoveImage(kWebImage))).ok());
  engine_.images().Withdraw(kWebImage);
  Restart();
  EXPECT_THAT(Fetch(kWebImage), HasSubstr("can't get the image"));
  engine_.images().Publish(kWebImage, "sha256:a");
  Restart();
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(Removals(), 2);
}

TEST_F(ImagesTest, AnOperatorsImageStaysUnderTheTagOfAnInterruptedPull) {
  constexpr char kTag[] = "shop/web:1";
  engine_.images().Publish(kTag, "sha256:a");
  Interrupt(kTag);
  ASSERT_TRUE(host_.Finish(engine_.Run(engine::RemoveImage(kTag))).ok());
  engine_.images().Withdraw(kTag);
  Restart();
  EXPECT_THAT(Fetch(kTag), HasSubstr("can't get the image"));
  engine_.images().Add(kTag);
  const std::string own = engine_.images().IdOf(kTag);
  engine_.images().Publish(kTag, "sha256:a");
  EXPECT_EQ(Fetch(kTag), kTag);
  Sweep();
  EXPECT_EQ(engine_.images().IdOf(kTag), own);
}

TEST_F(ImagesTest, ADamagedImageGoesWhenNoApplicationNamesIt) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Interrupt(kWebImage);
  engine_.images().Damage(kWebImage);
  Restart();
  Sweep();
  EXPECT_FALSE(engine_.images().Has(kWebImage));
}

TEST_F(ImagesTest, AnInterruptedCopyIsReplacedOnlyIfAHostStillHasTheImage) {
  for (const bool has_source : {false, true}) {
    const std::string id = has_source ? "sha256:a" : "sha256:b";
    others_ = {{"h2", id}};
    Interrupt(id);
    copied_ = 0;
    if (!has_source) others_.clear();
    Restart();
    EXPECT_EQ(Fetch(id), id);
    EXPECT_EQ(copied_, has_source ? 1 : 0);
  }
}

TEST_F(ImagesTest, AnImageThatIsOnTheDiskOutlastsTheAgent) {
  engine_.images().Publish(kWebImage, "sha256:a");
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  host_.Advance(absl::Seconds(1));
  const std::unique_ptr<Images> former = std::exchange(images_, Make());
  engine_.images().Publish(kWebImage, "sha256:b");
  EXPECT_EQ(Fetch(kWebImage), kWebImage);
  EXPECT_EQ(engine_.images().IdOf(kWebImage), "sha256:a");
}

TEST_F(ImagesTest, WhatIsThereUnderTheSameIdIsNotCopied) {
  engine_.images().Add("a");
  others_ = {{"h2", "sha256:a"}};
  EXPECT_EQ(Fetch(kWebImage), "sha256:a");
  EXPECT_EQ(copied_, 0);
}

TEST_F(ImagesTest, AnImageThatNoHostHasIsReportedWithTheReasonOfItsRegistry) {
  EXPECT_EQ(Fetch(kWebImage),
            absl::StrCat("can't get the image ", kWebImage, ": not found; no other host has it"));
}

TEST_F(ImagesTest, WhatWasBroughtGoesWhenNoApplicationNamesItAnyMore) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Fetch(kWebImage, absl::Hours(1));
  Sweep();
  EXPECT_TRUE(engine_.images().Has(kWebImage)) << "its application may follow";
  Sweep({kWebImage});
  images_ = Make();  // the agent restarts
  Sweep({kWebImage});
  EXPECT_TRUE(engine_.images().Has(kWebImage));
  Sweep();
  EXPECT_FALSE(engine_.images().Has(kWebImage));
}

TEST_F(ImagesTest, ACopyGoesToo) {
  others_ = {{"h2", "sha256:a"}};
  Fetch(kWebImage);
  Sweep({kWebImage});
  Sweep();
  EXPECT_FALSE(engine_.images().Has("sha256:a"));
}

TEST_F(ImagesTest, ImagesOfOthersStay) {
  engine_.images().Add("mine:1");
  Fetch("mine:1");
  others_ = {{"h2", "sha256:mine:1"}};
  Fetch(kWebImage);
  now_ += 1'000'000'000;
  Sweep();
  EXPECT_TRUE(engine_.images().Has("mine:1"));
}

TEST_F(ImagesTest, AnImageThatAContainerUsesStaysUntilThatIsGone) {
  engine_.images().Publish(kWebImage, "sha256:a");
  Fetch(kWebImage);
  Sweep({kWebImage});
  engine_.FailNext(absl::StrCat("DELETE /images/", kWebImage), {409, "{}"});
  Sweep();
  EXPECT_TRUE(engine_.images().Has(kWebImage));
  Sweep();
  EXPECT_FALSE(engine_.images().Has(kWebImage));
}

TEST_F(ImagesTest, ASweepSurvivesARecordThatAFailedTransferDropsMeanwhile) {
  engine_.images().Publish("a:1", "sha256:a");
  Fetch("a:1");
  others_ = {{"h2", "sha256:b"}};
  Fetch("z:1");
  ASSERT_TRUE(host_.Finish(engine_.Run(engine::RemoveImage("sha256:b"))).ok());
  others_ = {};
  for (const char* name : {"b:1", "c:1", "d:1"}) images_->RecordUpload(name, true, {});
  auto fetched = images_->Fetch({.name = "z:1"});
  Sweep();
  EXPECT_FALSE(host_.Finish(std::move(fetched)).ok());
  EXPECT_FALSE(engine_.images().Has("a:1"));
}

TEST(NeededImagesTest, EveryReleaseThatIsStoredCounts) {
  testing::ClusterMaker maker;
  maker.Up("shop", R"({"web":{"image":"web:1","pinned":"web@sha256:1"}})");
  maker.Up("shop", R"({"web":{"image":"web:2"}})");
  EXPECT_THAT(agent::NeededImages(maker.view()),
              ::testing::Optional(::testing::ElementsAre("web:2", "web@sha256:1")));
}

TEST(NeededImagesTest, AnUnreadableReleaseMayNeedAnyImage) {
  testing::ClusterMaker maker;
  maker.PutUnreadable(model::ReleaseKey(model::AppId("shop"), 1), "[]");
  EXPECT_EQ(agent::NeededImages(maker.view()), std::nullopt);
}

}  // namespace
}  // namespace keelson
