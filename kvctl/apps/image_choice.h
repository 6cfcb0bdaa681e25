// Which image a service gets, decided from what is known of its name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/api/image_client.h"
#include "cluster/model/records.h"

namespace keelson::kvctl {

// What a compose file wants of a service's image.
struct ImageWish {
  enum class Policy {
    kNewest,   // what the registry has now
    kMissing,  // what is there already; the registry is asked only if there is nothing
    kNever,    // as before, and the registry is never asked
    kBuild,    // built anew each time
  };
  std::string service = {};
  std::string image = {};  // as written
  Policy policy = Policy::kNewest;
  // What the release has is good for so long before the registry is asked again.
  absl::Duration good_for = absl::ZeroDuration();
  bool can_be_built = false;
  bool may_be_in_registry = true;  // false: the name was made from the project's
};

// InvalidArgument: `text` is no policy. "" is the default.
absl::StatusOr<ImageWish> WithPolicy(ImageWish wish, const std::string& text);

struct KnownImage {
  std::string reference = {};  // "nginx@sha256:..." or "sha256:..."; "": there is none
  model::Millis since = 0;     // 0: not known
};

// What is known of an image's name.
struct ImageFacts {
  KnownImage on_hosts = {};          // what the hosts mean by it
  KnownImage in_release = {};        // what the running release has for it
  model::Millis first_released = 0;  // when a release had that for the first time
  KnownImage of_caller = {};  // what the engine beside kvctl has; only for images that are built
  std::optional<api::FoundImage> registry = {};  // absent: not asked yet
};

struct ImageChoice {
  enum class Way {
    kUse,    // `reference`
    kAsk,    // ask the registry, and choose again
    kSend,   // the one of the caller's engine: `reference` is its id there
    kBuild,  // none is there
    kNone,   // there is none: `remark` says why, and what to do
  };
  Way way = Way::kNone;
  std::string reference = {};
  std::string remark = {};  // for people; "": nothing to say
};

ImageChoice ChooseImage(const ImageWish& wish, const ImageFacts& facts, model::Millis now);

// "sha256:0123456789ab" of a reference, for people.
std::string ShortDigest(const std::string& reference);

}  // namespace keelson::kvctl
