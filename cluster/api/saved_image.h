// The output of `docker save`, in a temporary file.
//
// Only manifest.json says which file of the archive is which layer, and it comes last. All engines
// write it: the classic image store with plain layers, the containerd store with compressed ones.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/spool_file.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::api {

// Passes the parts of an image, as `docker save` writes it, to `sink` until that returns false.
using ImageSaver = std::function<absl::Status(const engine::ByteSink& sink)>;

// Any thread. Copies share the file.
class SavedImage {
 public:
  struct Blob {
    int64_t offset = 0;
    int64_t size = 0;
  };

  // Blocks.
  static absl::StatusOr<SavedImage> Save(const ImageSaver& save);

  const Blob& config() const { return config_; }
  const std::vector<Blob>& layers() const { return layers_; }  // lowest first
  // The digests of the uncompressed layers, as the config lists them.
  const std::vector<std::string>& digests() const { return digests_; }

  engine::ByteSource Open(const Blob& blob) const { return file_.Open(blob.offset, blob.size); }

 private:
  absl::Status ReadIndex();
  absl::StatusOr<JsonValue> ReadJson(const Blob& blob) const;

  SpoolFile file_;
  Blob config_;
  std::vector<Blob> layers_;
  std::vector<std::string> digests_;
};

}  // namespace keelson::api
