#include "cluster/control/image_choice.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "cluster/compose/units.h"
#include "cluster/engine/image_name.h"

namespace keelson::control {
namespace {

using ImageAction = ImageChoice::Action;
using Registry = api::FoundImage::Registry;

ImageChoice Use(const KnownImage& image) {
  return {.action = ImageAction::kUse, .reference = image.reference};
}

// An image of unknown age counts as the newer one if it is `a`. A missing image is never newer.
bool IsNewer(const std::optional<KnownImage>& a, const std::optional<KnownImage>& b) {
  return a && (!b || a->since == 0 || a->since > b->since);
}

ImageChoice ChooseByRegistry(const ImageRequest& request, const std::optional<KnownImage>& present,
                             const api::FoundImage& registry) {
  if (registry.registry == Registry::kKnows) return Use({.reference = registry.reference});
  if (!present && request.can_be_built) return {.action = ImageAction::kBuild};
  if (present && !absl::StrContains(present->reference, "@")) return Use(*present);
  const bool unreachable = registry.registry == Registry::kSilent;
  if (present && unreachable) {
    ImageChoice choice = Use(*present);
    choice.message = absl::StrCat("stays at ", ShortDigest(present->reference),
                                  ": its registry cannot be reached: ", registry.registry_error);
    return choice;
  }
  const std::string server = engine::ReadImageName(request.image).registry;
  std::string advice =
      unreachable ? absl::StrCat("; ", server, " cannot be reached, and no host has the image")
                  : absl::StrCat("; does it need `docker login",
                                 server == "docker.io" ? "" : " " + server, "` here?");
  if (present) absl::StrAppend(&advice, " `--pull never` keeps the current image.");
  return {.message = absl::StrCat(registry.registry_error, advice)};
}

}  // namespace

absl::StatusOr<PullPolicy> ParsePullPolicy(const std::string& text) {
  using Kind = PullPolicy::Kind;
  if (text.empty() || text == "always" || text == "refresh") return PullPolicy{Kind::kAlways};
  if (text == "missing" || text == "if_not_present") return PullPolicy{Kind::kMissing};
  if (text == "never") return PullPolicy{Kind::kNever};
  if (text == "build") return PullPolicy{Kind::kBuild};
  if (text == "daily") return PullPolicy{.max_age = absl::Hours(24)};
  if (text == "weekly") return PullPolicy{.max_age = absl::Hours(7 * 24)};
  absl::string_view period = text;
  if (absl::ConsumePrefix(&period, "every_")) {
    const auto time = compose::ParseTime(std::string_view(period.data(), period.size()));
    if (time) return PullPolicy{.max_age = absl::Nanoseconds(*time)};
  }
  return absl::InvalidArgumentError(
      absl::StrCat("\"", text, "\" is not a pull policy; use always, missing, never, build, ",
                   "daily, weekly or every_TIME"));
}

ImageChoice ChooseImage(const ImageRequest& request, const ImageFacts& facts, model::Millis now) {
  using Kind = PullPolicy::Kind;
  const Kind policy = request.policy.kind;
  if (policy == Kind::kBuild) {
    if (request.can_be_built) return {.action = ImageAction::kBuild};
    return {.message = "its pull_policy is build, but the service has no `build`"};
  }
  const std::optional<KnownImage>& present =
      IsNewer(facts.on_hosts, facts.in_release) ? facts.on_hosts : facts.in_release;
  // The user has built the image since the last deployment.
  if (request.can_be_built && facts.on_workstation && !IsNewer(present, facts.on_workstation)) {
    return {.action = ImageAction::kUpload, .reference = facts.on_workstation->reference};
  }
  if (present && (policy == Kind::kMissing || policy == Kind::kNever)) return Use(*present);
  const absl::Duration age = absl::Milliseconds(now - facts.first_released);
  if (facts.in_release && age < request.policy.max_age) return Use(*facts.in_release);
  if (!request.may_be_in_registry) {
    return present ? Use(*present) : ImageChoice{.action = ImageAction::kBuild};
  }
  if (policy == Kind::kNever) {
    if (request.can_be_built) return {.action = ImageAction::kBuild};
    return {.message = "no host has the image, and its pull policy is never"};
  }
  if (!facts.registry) return {.action = ImageAction::kAskRegistry};
  return ChooseByRegistry(request, present, *facts.registry);
}

std::string ShortDigest(const std::string& reference) {
  constexpr size_t kShown = 7 + 12;  // "sha256:" and as many digits as Docker shows
  const size_t at = reference.find("sha256:");
  return at == std::string::npos ? reference : reference.substr(at, kShown);
}

}  // namespace keelson::control
