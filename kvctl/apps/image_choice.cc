#include "kvctl/apps/image_choice.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "cluster/compose/units.h"
#include "cluster/engine/image_name.h"

namespace keelson::kvctl {
namespace {

using Registry = api::FoundImage::Registry;
using Way = ImageChoice::Way;

ImageChoice Use(const KnownImage& image) {
  return {.way = Way::kUse, .reference = image.reference};
}

// The newer of two; one whose age is not known was named just now, as far as anybody can tell.
const KnownImage& Newer(const KnownImage& a, const KnownImage& b) {
  if (a.reference.empty() || b.reference.empty()) return a.reference.empty() ? b : a;
  return a.since == 0 || a.since > b.since ? a : b;
}

ImageChoice ByRegistry(const ImageWish& wish, const KnownImage& there,
                       const api::FoundImage& registry) {
  if (registry.registry == Registry::kKnows) {
    return {.way = Way::kUse, .reference = registry.reference};
  }
  const bool silent = registry.registry == Registry::kSilent;
  const bool was_pulled = absl::StrContains(there.reference, "@");
  if (there.reference.empty() && wish.can_be_built) return {.way = Way::kBuild};
  if (!there.reference.empty() && !was_pulled) return Use(there);
  if (!there.reference.empty() && silent) {
    ImageChoice choice = Use(there);
    choice.remark = absl::StrCat("stays at ", ShortDigest(there.reference),
                                 ": its registry can't be asked: ", registry.registry_error);
    return choice;
  }
  const std::string server = engine::ReadImageName(wish.image).registry;
  std::string advice = silent ? absl::StrCat("; ", server, " can't be reached, and no host has it")
                              : absl::StrCat("; does it need `docker login",
                                             server == "docker.io" ? "" : " " + server, "` here?");
  if (was_pulled) absl::StrAppend(&advice, " `--pull never` keeps what runs.");
  return {.remark = absl::StrCat(registry.registry_error, advice)};
}

}  // namespace

absl::StatusOr<ImageWish> WithPolicy(ImageWish wish, const std::string& text) {
  using Policy = ImageWish::Policy;
  absl::string_view every = text;
  if (text.empty() || text == "always" || text == "refresh") {
    wish.policy = Policy::kNewest;
  } else if (text == "missing" || text == "if_not_present") {
    wish.policy = Policy::kMissing;
  } else if (text == "never") {
    wish.policy = Policy::kNever;
  } else if (text == "build") {
    wish.policy = Policy::kBuild;
  } else if (text == "daily") {
    wish.good_for = absl::Hours(24);
  } else if (text == "weekly") {
    wish.good_for = absl::Hours(7 * 24);
  } else {
    const auto time = absl::ConsumePrefix(&every, "every_")
                          ? compose::ParseTime(std::string_view(every.data(), every.size()))
                          : std::nullopt;
    if (!time) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", text, "\" is no policy for images: there are always, missing, never, ",
                       "build, daily, weekly and every_TIME"));
    }
    wish.good_for = absl::Nanoseconds(*time);
  }
  return wish;
}

ImageChoice ChooseImage(const ImageWish& wish, const ImageFacts& facts, model::Millis now) {
  using Policy = ImageWish::Policy;
  if (wish.policy == Policy::kBuild) {
    if (wish.can_be_built) return {.way = Way::kBuild};
    return {.remark = "its pull_policy is build, but it has no `build`"};
  }
  const KnownImage& there = Newer(facts.on_hosts, facts.in_release);
  // Somebody has built it here since the last `up`.
  if (wish.can_be_built && &Newer(there, facts.of_caller) == &facts.of_caller &&
      !facts.of_caller.reference.empty()) {
    return {.way = Way::kSend, .reference = facts.of_caller.reference};
  }
  const bool is_there = !there.reference.empty();
  if (is_there && (wish.policy == Policy::kMissing || wish.policy == Policy::kNever)) {
    return Use(there);
  }
  const absl::Duration age = absl::Milliseconds(now - facts.first_released);
  if (!facts.in_release.reference.empty() && age < wish.good_for) return Use(facts.in_release);
  if (!wish.may_be_in_registry) return is_there ? Use(there) : ImageChoice{.way = Way::kBuild};
  if (wish.policy == Policy::kNever) {
    if (wish.can_be_built) return {.way = Way::kBuild};
    return {.remark = "no host has it, and its pull policy is never"};
  }
  if (!facts.registry) return {.way = Way::kAsk};
  return ByRegistry(wish, there, *facts.registry);
}

std::string ShortDigest(const std::string& reference) {
  constexpr size_t kShown = 7 + 12;  // "sha256:" and as many digits as Docker shows
  const size_t at = reference.find("sha256:");
  return at == std::string::npos ? reference : reference.substr(at, kShown);
}

}  // namespace keelson::kvctl
