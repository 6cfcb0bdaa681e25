// The calls of proto/agents/data.proto. They block; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/content/store.h"
#include "cluster/model/volume.h"

namespace keelson::api {

// The name of a volume's directory within the FilesPlace::path ".." of that volume.
inline constexpr char kVolumeMountName[] = "volume";

struct ContentOffer {
  model::AppId app = {};
  content::Delivery delivery = {};
  std::string path = {};                                // of the directory or file on this machine
  std::shared_ptr<const content::Manifest> files = {};  // those at `path`
  // The files with which release 8a4b631 filled the volume, if it did.
  std::optional<content::Manifest> released = {};
  bool stage = false;  // The host does not have the valid copy of the volume.
  // The volume does not change, and only the manifest is uploaded.
  bool preview = false;
};

// Uploads what the host lacks, and returns what the delivery will do. Aborted if a file no longer
// matches its manifest.
absl::StatusOr<content::Outcome> SendContent(
    HostClient& hosts, const HostAddress& host, const ContentOffer& offer,
    const std::function<void(int64_t done, int64_t total)>& progress);

// Copies those of `digests` that `host` has for the volume into `blobs`.
absl::Status FetchBlobs(HostClient& hosts, const HostAddress& host, const std::string& volume,
                        const std::vector<std::string>& digests, const content::Blobs& blobs);

struct ComposeMount {
  std::string container = {};
  std::string service = {};
  int64_t number = 0;
  std::string target = {};
  bool is_volume = false;
  std::string source = {};  // The name of a volume, or a path.
};

enum class ComposeAction { kLook, kStop };
absl::StatusOr<std::vector<ComposeMount>> ListComposeMounts(HostClient& hosts,
                                                            const HostAddress& host,
                                                            const model::AppId& app,
                                                            ComposeAction action);

// The fields of CreateVolumeRequest.
struct VolumeCreation {
  model::SlotId slot = {};
  model::DataMount mount = {};
  model::VolumeSpec spec = {};
  bool is_spare = false;
  std::optional<ComposeMount> source = {};
  std::string subpath = {};
};
// Returns once the store knows the volume.
absl::Status CreateVolume(HostClient& hosts, const HostAddress& host, const VolumeCreation& volume);

}  // namespace keelson::api
