// Operations on images. The parameter `image` is a name or an id, and must pass IsImageName.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct Image {
  std::string id = {};
  std::vector<std::string> tags = {};     // "nginx:1.25"
  std::vector<std::string> digests = {};  // "nginx@sha256:..."
  std::vector<std::string> volumes = {};  // the paths of its VOLUME instructions
  // When the image was last tagged or, failing that, built. The epoch if neither is known.
  absl::Time named_at = absl::UnixEpoch();
  std::string platform = {};             // "linux/amd64"; empty if the engine does not report it
  std::vector<std::string> layers = {};  // the digests of the uncompressed layers, lowest first
  // A hash of the platform, the layers and the settings for containers; empty without layers.
  // The id cannot serve to compare images: it differs between the two image stores, and with the
  // containerd store it changes with every build.
  std::string fingerprint = {};
};

// Reads an image as the API or `docker image inspect` describes it.
Image ReadImage(const JsonValue& json);

Operation<Image> InspectImage(const std::string& image);

enum class ImageSet { kTopLevel, kWithIntermediate };
Operation<std::vector<std::string>> ListImageIds(ImageSet set);

enum class ImageStore { kClassic, kContainerd };
Operation<ImageStore> InspectImageStore();

// AlreadyExists: a container uses the image.
Operation<client::Done> RemoveImage(const std::string& image);

// Whether an inspection has failed because a power loss has emptied the files that link the layers
// of an image or a container (moby/moby#35747). The engine can still remove it.
bool IsDamagedLayer(const absl::Status& status);

// Reports the bytes transferred so far; `total` is 0 while it is unknown. Runs on any thread.
using ImageProgress = std::function<void(int64_t done, int64_t total)>;

struct PullOptions {
  std::string platform = {};  // "linux/arm64"; empty for the engine's own
  std::string login = {};     // from LoginFor; empty for an anonymous pull
};

// The operation may be run only once. `progress` may be null.
Operation<client::Done> PullImage(const std::string& image, const PullOptions& options,
                                  ImageProgress progress);

// What the registry of an image says about it.
struct RegistryLookup {
  // A registry that limits requests, or has an internal error, counts as unreachable.
  enum class Outcome { kFound, kRefused, kUnreachable };
  Outcome outcome = Outcome::kUnreachable;
  std::string digest = {};  // "sha256:...", if it was found
  std::string error = {};   // otherwise
  // "linux/amd64", sorted. The engine reports none for an OCI image without an index.
  std::vector<std::string> platforms = {};
};
// The engine downloads the manifest, which Docker Hub counts as a pull; see registry.h.
Operation<RegistryLookup> LookUpInRegistry(const std::string& image, const std::string& login);

// Whether the error of a lookup or a pull says that the registry limits requests (HTTP 429).
bool IsRateLimit(const std::string& error);

// Writes the image as `docker save` does. Blocks.
absl::Status SaveImage(const Docker& docker, const std::string& image, const ByteSink& sink);

// Reads an image as `docker load` does, and returns its id. If `source` fails, the engine keeps
// nothing. Blocks.
absl::StatusOr<std::string> LoadImage(const Docker& docker, const ByteSource& source);

}  // namespace keelson::engine
