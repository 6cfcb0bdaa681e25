// The layer archives that this host sends to other hosts.
//
// An export reads the whole image, even if a host lacks only its last layer. The hosts that fetch a
// new image usually lack the same layers as this host did, so they get the uploaded archive as it
// arrived. Other requests that overlap in time share one export.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "cluster/api/saved_image.h"
#include "cluster/api/spool_file.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {

// Blocking calls; any thread.
class OutgoingLayers {
 public:
  // Loads a layer archive into the engine, and returns the image's id.
  using Loader = std::function<absl::StatusOr<std::string>(const engine::ByteSource& packed)>;

  // An uploaded archive is deleted after `lifetime`.
  explicit OutgoingLayers(std::chrono::milliseconds lifetime = std::chrono::minutes(5));
  ~OutgoingLayers();

  // Passes an uploaded archive without its lowest `omitted` layers to `load`, and returns the
  // result. Keeps a copy of the archive if the load succeeds and the disk has space to spare.
  absl::StatusOr<std::string> LoadAndKeep(size_t omitted, const engine::ByteSource& packed,
                                          const Loader& load);

  // Returns the layer archive of `image` without its lowest `omitted` layers. Calls `save` only if
  // it has no other source. `progress` is called while the result is read.
  absl::StatusOr<engine::ByteSource> Open(const std::string& image, size_t omitted,
                                          const ImageSaver& save,
                                          const engine::ImageProgress& progress);

 private:
  struct Upload {
    std::string image = {};  // its id
    size_t omitted = 0;
    SpoolFile file = {};
    int64_t size = 0;
    std::chrono::steady_clock::time_point expires = {};
  };
  struct Export;

  std::optional<Upload> FindUpload(const std::string& image, size_t omitted);
  std::shared_ptr<Export> JoinExport(const std::string& image);
  void DeleteExpiredUploads();

  const std::chrono::milliseconds lifetime_;
  std::mutex mutex_;                                      // guards the next three members
  std::deque<Upload> uploads_;                            // oldest first
  std::map<std::string, std::weak_ptr<Export>> exports_;  // by the ids of images
  bool stopping_ = false;
  std::condition_variable changed_;
  std::thread cleaner_;
};

}  // namespace keelson::api
