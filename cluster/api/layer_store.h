// The layers of this host's engine, as the receiver of a layer archive needs them.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::api {

// Blocking calls; any thread. Layers are named by their uncompressed digests, lowest first.
class LayerStore {
 public:
  // `docker` outlives it.
  explicit LayerStore(const engine::Docker& docker) : docker_(docker) {}

  const engine::Docker& docker() const { return docker_; }

  // Returns how many of `layers`, from the lowest on, one image of the engine has.
  absl::StatusOr<size_t> CountPresent(const std::vector<std::string>& layers);

  // Loads a layer archive that lacks the layers `omitted`, and returns the image's id.
  // Aborted: the engine cannot supply these layers, and the sender should omit none.
  absl::StatusOr<std::string> Load(const std::vector<std::string>& omitted,
                                   const engine::ByteSource& packed);

 private:
  struct Base {
    std::string image = {};  // its id
    size_t shared = 0;       // the number of layers
  };
  absl::StatusOr<Base> FindBase(const std::vector<std::string>& layers);

  const engine::Docker& docker_;
  std::mutex mutex_;                                        // guards layers_
  std::map<std::string, std::vector<std::string>> layers_;  // a cache, by the ids of images
};

}  // namespace keelson::api
