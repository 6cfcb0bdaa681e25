// Decides which image a service gets, from its pull policy and from what is known of the name.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/control/seams.h"

namespace keelson::control {

struct PullPolicy {
  enum class Kind {
    kAlways,   // use the image that the registry has now
    kMissing,  // ask the registry only if the cluster has no such image
    kNever,    // never ask the registry
    kBuild,    // build the image each time
  };
  Kind kind = Kind::kAlways;
  // The registry is not asked while the image of the current release is younger than this.
  absl::Duration max_age = absl::ZeroDuration();
};

// Parses a compose file's `pull_policy`. The empty text gives the default.
absl::StatusOr<PullPolicy> ParsePullPolicy(const std::string& text);

struct ImageRequest {
  std::string image = {};  // as written in the compose file
  PullPolicy policy = {};
  bool can_be_built = false;
  bool may_be_in_registry = true;     // false if the name was derived from the project's name
  bool prefers_pushed_build = false;  // The build has several platforms; an upload carries one.
  bool may_assume_unchanged = true;   // if the registry is down or limits requests
};

// What is known of an image name.
struct ImageFacts {
  std::optional<KnownImage> on_hosts = {};        // the newest image of that name on any host
  std::optional<KnownImage> in_release = {};      // the image of the current release
  model::Millis first_released = 0;               // since when releases have had that image
  std::optional<KnownImage> on_workstation = {};  // looked up only if the image can be built
  std::optional<api::FoundImage> registry = {};   // absent until the registry has been asked
};

struct ImageChoice {
  enum class Action {
    kUse,          // use `image`
    kAskRegistry,  // ask the registry, and choose again
    kUpload,       // upload the workstation's `image`
    kBuild,
    kFail,  // no image is available; `message` gives the cause and the next step
  };
  Action action = Action::kFail;
  KnownImage image = {};
  std::string message = {};  // with kUse, an optional warning
};

ImageChoice ChooseImage(const ImageRequest& request, const ImageFacts& facts, model::Millis now);

// Whether containers of the two images would be the same, as far as is known.
bool HasSameContent(const std::optional<KnownImage>& a, const std::optional<KnownImage>& b);

// Shortens a reference to "sha256:0123456789ab".
std::string ShortDigest(const std::string& reference);

}  // namespace keelson::control
