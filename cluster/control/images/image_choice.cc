#include "cluster/control/images/image_choice.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "cluster/compose/units.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::control {
namespace {

using ImageAction = ImageChoice::Action;
using Registry = api::FoundImage::Registry;

ImageChoice Use(const KnownImage& image, std::string warning = "") {
  return {.action = ImageAction::kUse, .image = image, .message = std::move(warning)};
}

// An image of unknown age counts as the newer one if it is `a`. A missing image is never newer.
bool IsNewer(const std::optional<KnownImage>& a, const std::optional<KnownImage>& b) {
  return a && (!b || a->since == 0 || a->since > b->since);
}

// Returns the image that the name has in the cluster. A rebuilt image may differ only in its id.
const std::optional<KnownImage>& PresentImage(const ImageFacts& facts) {
  const bool changed = IsNewer(facts.on_hosts, facts.in_release) &&
                       !HasSameContent(facts.on_hosts, facts.in_release);
  return changed ? facts.on_hosts : facts.in_release;
}

// A release that has only kept the former image, such as one of other services, does not count.
bool WasBuiltSinceItsDeployment(const ImageFacts& facts) {
  std::optional<KnownImage> present = PresentImage(facts);
  if (present && &PresentImage(facts) == &facts.in_release && facts.first_released != 0)
    present->since = facts.first_released;
  return facts.on_workstation && !IsNewer(present, facts.on_workstation);
}

// Returns the present image if it may never have been in a registry. Agents pull by digest, so only
// an operator gives an image a tag on a host.
std::optional<KnownImage> UnpushedImage(const ImageFacts& facts) {
  const std::optional<KnownImage>& present = PresentImage(facts);
  if (!present || !absl::StrContains(present->reference, "@")) return present;
  if (!facts.on_hosts || !facts.on_hosts->unpushed) return std::nullopt;
  if (&present == &facts.in_release) {
    const bool same =
        HasSameContent(facts.on_hosts, present) || facts.on_hosts->reference == present->reference;
    return same ? present : std::nullopt;
  }
  KnownImage image = *present;
  image.reference = present->unpushed->id;
  image.platforms = present->unpushed->platforms;
  return image;
}

// Only the containerd store holds an image for several platforms. Its ids are digests.
bool IsPushed(const KnownImage& built, const api::FoundImage& registry) {
  return registry.registry == Registry::kKnows &&
         registry.reference.ends_with("@" + built.reference);
}

ImageChoice ChooseWithoutRegistry(const ImageRequest& request,
                                  const std::optional<KnownImage>& present,
                                  const api::FoundImage& registry) {
  const std::string server = engine::ReadImageName(request.image).registry;
  const std::string login =
      server == "docker.io" ? "`docker login`" : absl::StrCat("`docker login ", server, "`");
  const std::string& error = registry.registry_error;
  if (absl::StrContains(error, "invalid reference format"))
    return {.message = error + "; correct `image`, and check that its variables are set"};
  // Agents of earlier versions report a rate limit as a refusal.
  const bool limited = engine::IsRateLimit(error);
  if (!limited && registry.registry != Registry::kSilent) {
    return {.message = absl::StrCat(error, "; does it need ", login, " here?",
                                    present ? " `--pull never` keeps the current image." : "")};
  }
  const char* const state = limited ? "limits requests" : "cannot be reached";
  if (present && !request.may_assume_unchanged) {
    return {.message = absl::StrCat(error, "; ", server, " ", state)};
  }
  if (present) {
    return Use(*present,
               absl::StrCat("is assumed to be unchanged at ", ShortDigest(present->reference),
                            ", because its registry ", state, ": ", error));
  }
  return {.message = absl::StrCat(error, "; ", server, " ", state, ", and no host has the image",
                                  limited ? "; try again later, or after " + login : "")};
}

ImageChoice ChooseByRegistry(const ImageRequest& request, const ImageFacts& facts) {
  const api::FoundImage& registry = *facts.registry;
  if (registry.registry == Registry::kKnows) {
    const bool unchanged = facts.in_release && facts.in_release->reference == registry.reference;
    if (unchanged && !facts.in_release->platforms.empty()) return Use(*facts.in_release);
    return Use({.reference = registry.reference, .platforms = registry.registry_platforms});
  }
  const std::optional<KnownImage>& present = PresentImage(facts);
  if (!present && request.can_be_built) return {.action = ImageAction::kBuild};
  const std::optional<KnownImage> unpushed = UnpushedImage(facts);
  if (!unpushed) return ChooseWithoutRegistry(request, present, registry);
  if (!absl::StrContains(present->reference, "@")) return Use(*unpushed);
  return Use(*unpushed, absl::StrCat("is the image that a host has under this name, because its ",
                                     "registry does not deliver it: ", registry.registry_error));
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
  const std::optional<KnownImage>& present = PresentImage(facts);
  if (request.can_be_built && WasBuiltSinceItsDeployment(facts)) {
    if (request.prefers_pushed_build && request.may_be_in_registry && policy != Kind::kNever) {
      if (!facts.registry) return {.action = ImageAction::kAskRegistry};
      if (IsPushed(*facts.on_workstation, *facts.registry)) return ChooseByRegistry(request, facts);
    }
    if (HasSameContent(facts.on_workstation, facts.in_release)) return Use(*facts.in_release);
    return {.action = ImageAction::kUpload, .image = *facts.on_workstation};
  }
  if (present && (policy == Kind::kMissing || policy == Kind::kNever)) return Use(*present);
  const absl::Duration age = absl::Milliseconds(now - facts.first_released);
  if (facts.in_release && age < request.policy.max_age) return Use(*facts.in_release);
  if (!request.may_be_in_registry) {
    if (!present) return {.action = ImageAction::kBuild};
    return Use(UnpushedImage(facts).value_or(*present));
  }
  // The image of a name with a digest cannot change.
  if (facts.in_release && absl::StrContains(request.image, "@")) return Use(*facts.in_release);
  if (policy == Kind::kNever) {
    if (request.can_be_built) return {.action = ImageAction::kBuild};
    return {.message = "no host has the image, and its pull policy is never"};
  }
  if (!facts.registry) return {.action = ImageAction::kAskRegistry};
  return ChooseByRegistry(request, facts);
}

bool HasSameContent(const std::optional<KnownImage>& a, const std::optional<KnownImage>& b) {
  return a && b && a->fingerprint && a->fingerprint == b->fingerprint;
}

std::string ShortDigest(const std::string& reference) {
  constexpr size_t kShown = 7 + 12;  // "sha256:" and as many digits as Docker shows
  const size_t at = reference.find("sha256:");
  return at == std::string::npos ? reference : reference.substr(at, kShown);
}

}  // namespace keelson::control
