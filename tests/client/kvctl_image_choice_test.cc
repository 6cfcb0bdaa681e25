// Which image a service gets.
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvctl/apps/image_build.h"
#include "kvctl/apps/image_choice.h"
#include "kvctl/apps/image_preparation.h"

namespace keelson::kvctl {
namespace {

using api::FoundImage;
using ::testing::HasSubstr;
using Way = ImageChoice::Way;

constexpr model::Millis kNow = 1'000'000'000;
constexpr model::Millis kHour = 3'600'000;

ImageWish Web(const std::string& policy = "") {
  return *WithPolicy({.service = "web", .image = "shop/web:1"}, policy);
}

FoundImage Answer(FoundImage::Registry registry, const std::string& reference = "") {
  return {.reference = reference, .registry = registry, .registry_error = "unauthorized"};
}

TEST(ImageChoiceTest, ANewPushIsTakenAlthoughAHostHasTheOldImage) {
  ImageFacts facts{.in_release = {"shop/web@sha256:old", kNow - kHour}};
  EXPECT_EQ(ChooseImage(Web(), facts, kNow).way, Way::kAsk);
  facts.registry = Answer(FoundImage::Registry::kKnows, "shop/web@sha256:new");
  EXPECT_EQ(ChooseImage(Web(), facts, kNow).reference, "shop/web@sha256:new");
}

TEST(ImageChoiceTest, ARefusedLoginIsAnErrorAlthoughTheOldImageIsThere) {
  const ImageFacts facts{.in_release = {"shop/web@sha256:old", kNow - kHour},
                         .registry = Answer(FoundImage::Registry::kRefuses)};
  const ImageChoice choice = ChooseImage(Web(), facts, kNow);
  EXPECT_EQ(choice.way, Way::kNone);
  EXPECT_THAT(choice.remark, HasSubstr("docker login"));
  EXPECT_THAT(choice.remark, HasSubstr("--pull never"));
}

TEST(ImageChoiceTest, WhatRunsStaysWhileItsRegistryIsDown) {
  const ImageFacts facts{.in_release = {"shop/web@sha256:old", kNow - kHour},
                         .registry = Answer(FoundImage::Registry::kSilent)};
  const ImageChoice choice = ChooseImage(Web(), facts, kNow);
  EXPECT_EQ(choice.reference, "shop/web@sha256:old");
  EXPECT_THAT(choice.remark, HasSubstr("can't be asked"));
}

TEST(ImageChoiceTest, AnImageThatNoRegistryHasIsTheOneNamedLast) {
  ImageFacts facts{.on_hosts = {"sha256:b", kNow - kHour},
                   .in_release = {"sha256:a", kNow - 2 * kHour},
                   .registry = Answer(FoundImage::Registry::kRefuses)};
  EXPECT_EQ(ChooseImage(Web(), facts, kNow).reference, "sha256:b");
  // A host that was away when the release was made.
  facts.on_hosts.since = kNow - 3 * kHour;
  EXPECT_EQ(ChooseImage(Web(), facts, kNow).reference, "sha256:a");
}

TEST(ImageChoiceTest, MissingAndNeverTakeWhatIsThere) {
  const ImageFacts facts{.in_release = {"shop/web@sha256:old", kNow - kHour}};
  EXPECT_EQ(ChooseImage(Web("missing"), facts, kNow).reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(Web("never"), facts, kNow).reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(Web("missing"), {}, kNow).way, Way::kAsk);
  EXPECT_EQ(ChooseImage(Web("never"), {}, kNow).way, Way::kNone);
}

TEST(ImageChoiceTest, ADailyImageIsLookedUpOnceItIsADayOld) {
  ImageFacts facts{.in_release = {"shop/web@sha256:old", kNow - kHour},
                   .first_released = kNow - 23 * kHour};
  EXPECT_EQ(ChooseImage(Web("daily"), facts, kNow).reference, "shop/web@sha256:old");
  EXPECT_EQ(ChooseImage(Web("every_12h"), facts, kNow).way, Way::kAsk);
  facts.first_released = kNow - 25 * kHour;
  EXPECT_EQ(ChooseImage(Web("daily"), facts, kNow).way, Way::kAsk);
  EXPECT_FALSE(WithPolicy({}, "hourly").ok());
}

TEST(ImageChoiceTest, AnImageIsBuiltOnlyIfNobodyHasIt) {
  ImageWish wish = Web();
  wish.can_be_built = true;
  wish.may_be_in_registry = false;
  EXPECT_EQ(ChooseImage(wish, {}, kNow).way, Way::kBuild);
  EXPECT_EQ(ChooseImage(wish, {.in_release = {"sha256:a", kNow - kHour}}, kNow).reference,
            "sha256:a");
  EXPECT_EQ(ChooseImage(*WithPolicy(wish, "build"), {.in_release = {"sha256:a", 1}}, kNow).way,
            Way::kBuild);
}

TEST(ImageChoiceTest, WhatWasBuiltHereSinceTheLastReleaseIsSent) {
  ImageWish wish = Web();
  wish.can_be_built = true;
  ImageFacts facts{.in_release = {"sha256:a", kNow - kHour}, .of_caller = {"sha256:b", kNow - 1}};
  EXPECT_EQ(ChooseImage(wish, facts, kNow).way, Way::kSend);
  facts.of_caller.since = kNow - 2 * kHour;
  facts.registry = Answer(FoundImage::Registry::kRefuses);
  EXPECT_EQ(ChooseImage(wish, facts, kNow).reference, "sha256:a");
}

TEST(ImageChoiceTest, FlagsWinOverTheFile) {
  const auto flags = ParseFlags(ImageFlags(), {"--pull", "never", "--build"});
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_TRUE(flags->Bool("build"));
  EXPECT_FALSE(ParseFlags(ImageFlags(), {"--pull", "hourly"}).ok());
}

TEST(ImageBuildTest, AllThatTheFileSaysReachesDockersCommandLine) {
  const compose::Build build{
      .service = "web",
      .image = "shop-web",
      .options = *ParseJson(
          R"({"context":"/src/web","dockerfile":"prod.Dockerfile","args":{"A":"two words"},)"
          R"("labels":{"team":"blue"},"cache_from":["old"],"network":"host","target":"run",)"
          R"("shm_size":64,"extra_hosts":{"h":"10.0.0.1,10.0.0.2"},"tags":["x:1"],)"
          R"("ulimits":{"nofile":{"soft":1,"hard":2}},"no_cache":true,"pull":true})")};
  EXPECT_EQ(
      absl::StrJoin(BuildWords(build, {.arguments = {"B=1"}, .platform = "linux/arm64"}), "|"),
      "docker|build|--tag|shop-web|--tag|x:1|--file|/src/web/prod.Dockerfile|--build-arg|"
      "A=two words|--build-arg|B=1|--label|team=blue|--cache-from|old|--add-host|h:10.0.0.1|"
      "--add-host|h:10.0.0.2|--ulimit|nofile=1:2|--network|host|--target|run|--shm-size|64|"
      "--platform|linux/arm64|--no-cache|--pull|/src/web");
}

TEST(ImageBuildTest, AFileInTheComposeFileIsReadFromTheInput) {
  const compose::Build build{
      .image = "i", .options = *ParseJson(R"({"context":"/s","dockerfile_inline":"FROM a"})")};
  EXPECT_EQ(absl::StrJoin(BuildWords(build, {}), " "), "docker build --tag i --file - /s");
}

}  // namespace
}  // namespace keelson::kvctl
