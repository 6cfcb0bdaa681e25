// Which image a service gets.
#include "cluster/control/images/image_choice.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::control {
namespace {

using api::FoundImage;
using ::testing::HasSubstr;
using Choice = ImageChoice::Action;

constexpr model::Millis kNow = 1'000'000'000;
constexpr model::Millis kHour = 3'600'000;

ImageRequest WebImage(const std::string& policy = "") {
  return {.image = "shop/web:1", .policy = ParsePullPolicy(policy).value()};
}

FoundImage Answer(FoundImage::Registry registry, const std::string& reference = "") {
  return {.reference = reference, .registry = registry, .registry_error = "unauthorized"};
}

TEST(ImageChoiceTest, ANewPushIsTakenAlthoughAHostHasTheOldImage) {
  ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour}};
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).action, Choice::kAskRegistry);
  facts.registry = Answer(FoundImage::Registry::kKnows, "shop/web@sha256:new");
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).image.reference, "shop/web@sha256:new");
}

TEST(ImageChoiceTest, ARefusedLoginIsAnErrorAlthoughTheOldImageIsThere) {
  const ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour},
                         .registry = Answer(FoundImage::Registry::kRefuses)};
  const ImageChoice choice = ChooseImage(WebImage(), facts, kNow);
  EXPECT_EQ(choice.action, Choice::kFail);
  EXPECT_THAT(choice.message, HasSubstr("docker login"));
  EXPECT_THAT(choice.message, HasSubstr("--pull never"));
}

TEST(ImageChoiceTest, AnEmptyTagIsNotBlamedOnTheLogin) {
  FoundImage refusal = Answer(FoundImage::Registry::kRefuses);
  refusal.registry_error = "invalid reference format";
  const ImageChoice choice = ChooseImage(WebImage(), {.registry = refusal}, kNow);
  EXPECT_EQ(choice.action, Choice::kFail);
  EXPECT_THAT(choice.message, HasSubstr("check that its variables are set"));
}

TEST(ImageChoiceTest, WhatRunsStaysWhileItsRegistryIsDown) {
  const ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour},
                         .registry = Answer(FoundImage::Registry::kSilent)};
  const ImageChoice choice = ChooseImage(WebImage(), facts, kNow);
  EXPECT_EQ(choice.image.reference, "shop/web@sha256:old");
  EXPECT_THAT(choice.message, HasSubstr("cannot be reached"));
}

TEST(ImageChoiceTest, ARateLimitKeepsTheImageEvenIfAnOldAgentCallsItARefusal) {
  ImageFacts facts{.registry = FoundImage{.registry = FoundImage::Registry::kRefuses,
                                          .registry_error = "toomanyrequests: limit reached"}};
  EXPECT_THAT(ChooseImage(WebImage(), facts, kNow).message, HasSubstr("try again later"));
  facts.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour};
  const ImageChoice choice = ChooseImage(WebImage(), facts, kNow);
  EXPECT_EQ(choice.image.reference, "shop/web@sha256:old");
  EXPECT_THAT(choice.message, HasSubstr("assumed to be unchanged at sha256:old"));
}

TEST(ImageChoiceTest, APullFailsWhileTheRegistryIsDown) {
  ImageRequest request = WebImage();
  request.may_assume_unchanged = false;
  const ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour},
                         .registry = Answer(FoundImage::Registry::kSilent)};
  EXPECT_EQ(ChooseImage(request, facts, kNow).action, Choice::kFail);
}

TEST(ImageChoiceTest, AReleasedNameWithADigestIsNotLookedUp) {
  const ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:a", kNow - kHour}};
  EXPECT_EQ(ChooseImage({.image = "shop/web:1@sha256:a"}, facts, kNow).action, Choice::kUse);
}

TEST(ImageChoiceTest, ALocalImageOfTheContainerdStoreIsUsedAlthoughItHasADigest) {
  ImageFacts facts{.on_hosts = KnownImage{.reference = "shop/web@sha256:a",
                                          .since = kNow - 2 * kHour,
                                          .unpushed = UnpushedForm{"sha256:a"}},
                   .registry = Answer(FoundImage::Registry::kRefuses)};
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).image.reference, "sha256:a");
  // Earlier versions stored this form while the registry was unreachable.
  facts.in_release = KnownImage{"shop/web@sha256:a", kNow - kHour};
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).image.reference, "shop/web@sha256:a");
  facts.in_release->reference = "shop/web@sha256:pushed";
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).action, Choice::kFail);
}

TEST(ImageChoiceTest, ARebuiltImageWithTheSameContentKeepsTheReleasedId) {
  const KnownImage rebuilt{.reference = "sha256:b", .since = kNow - 1, .fingerprint = "same"};
  const KnownImage released{.reference = "sha256:a", .since = kNow - kHour, .fingerprint = "same"};
  ImageRequest request = WebImage("missing");
  request.can_be_built = true;
  for (const ImageFacts& facts : {ImageFacts{.on_hosts = rebuilt, .in_release = released},
                                  ImageFacts{.in_release = released, .on_workstation = rebuilt}}) {
    const ImageChoice choice = ChooseImage(request, facts, kNow);
    EXPECT_EQ(choice.action, Choice::kUse);
    EXPECT_EQ(choice.image.reference, "sha256:a");
  }
}

TEST(ImageChoiceTest, ABuildForSeveralPlatformsComesFromTheRegistryOnceItIsPushed) {
  ImageRequest request = WebImage();
  request.can_be_built = request.prefers_pushed_build = true;
  ImageFacts facts{.on_workstation = KnownImage{"sha256:new", kNow - 1}};
  EXPECT_EQ(ChooseImage(request, facts, kNow).action, Choice::kAskRegistry);
  facts.registry = Answer(FoundImage::Registry::kKnows, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(request, facts, kNow).action, Choice::kUpload);
  facts.registry->reference = "shop/web@sha256:new";
  EXPECT_EQ(ChooseImage(request, facts, kNow).image.reference, "shop/web@sha256:new");
}

TEST(ImageChoiceTest, AnImageThatNoRegistryHasIsTheOneNamedLast) {
  ImageFacts facts{.on_hosts = KnownImage{"sha256:b", kNow - kHour},
                   .in_release = KnownImage{"sha256:a", kNow - 2 * kHour},
                   .registry = Answer(FoundImage::Registry::kRefuses)};
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).image.reference, "sha256:b");
  // A host that was away when the release was made.
  facts.on_hosts->since = kNow - 3 * kHour;
  EXPECT_EQ(ChooseImage(WebImage(), facts, kNow).image.reference, "sha256:a");
}

TEST(ImageChoiceTest, MissingAndNeverTakeWhatIsThere) {
  const ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour}};
  EXPECT_EQ(ChooseImage(WebImage("missing"), facts, kNow).image.reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(WebImage("never"), facts, kNow).image.reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(WebImage("missing"), {}, kNow).action, Choice::kAskRegistry);
  EXPECT_EQ(ChooseImage(WebImage("never"), {}, kNow).action, Choice::kFail);
}

TEST(ImageChoiceTest, ADailyImageIsLookedUpOnceItIsADayOld) {
  ImageFacts facts{.in_release = KnownImage{"shop/web@sha256:old", kNow - kHour},
                   .first_released = kNow - 23 * kHour};
  EXPECT_EQ(ChooseImage(WebImage("daily"), facts, kNow).image.reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(WebImage("every_12h"), facts, kNow).action, Choice::kAskRegistry);
  facts.first_released = kNow - 25 * kHour;
  EXPECT_EQ(ChooseImage(WebImage("daily"), facts, kNow).action, Choice::kAskRegistry);
  EXPECT_FALSE(ParsePullPolicy("hourly").ok());
}

TEST(ImageChoiceTest, AnImageIsBuiltOnlyIfNobodyHasIt) {
  ImageRequest request = WebImage();
  request.can_be_built = true;
  request.may_be_in_registry = false;
  EXPECT_EQ(ChooseImage(request, {}, kNow).action, Choice::kBuild);
  EXPECT_EQ(ChooseImage(request, {.in_release = KnownImage{"sha256:a", kNow - kHour}}, kNow)
                .image.reference,
            "sha256:a");
  request.policy.kind = PullPolicy::Kind::kBuild;
  EXPECT_EQ(ChooseImage(request, {.in_release = KnownImage{"sha256:a", 1}}, kNow).action,
            Choice::kBuild);
}

TEST(ImageChoiceTest, WhatWasBuiltHereSinceTheLastReleaseIsSent) {
  ImageRequest request = WebImage();
  request.can_be_built = true;
  ImageFacts facts{.in_release = KnownImage{"sha256:a", kNow - kHour},
                   .on_workstation = KnownImage{"sha256:b", kNow - 1}};
  EXPECT_EQ(ChooseImage(request, facts, kNow).action, Choice::kUpload);
  facts.on_workstation->since = kNow - 2 * kHour;
  facts.registry = Answer(FoundImage::Registry::kRefuses);
  EXPECT_EQ(ChooseImage(request, facts, kNow).image.reference, "sha256:a");
}

}  // namespace
}  // namespace keelson::control
