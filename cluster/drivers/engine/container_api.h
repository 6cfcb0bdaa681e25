// Operations on containers. The parameter `container` is an id or a name.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/log_decoder.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct ContainerSummary {
  std::string id = {};
  std::string name = {};  // the id, if the engine reports no name
  Labels labels = {};
};

// Lists the containers with `label` ("NAME" or "NAME=VALUE"), including the stopped ones.
Operation<std::vector<ContainerSummary>> ListContainers(const std::string& label);

Operation<Container> InspectContainer(const std::string& container);

// Yields the id of a new helper container. container_body.h creates the containers of services.
//
// A helper container is never started. It exists so that the engine can copy files to and from
// its one mount.
struct HelperMount {
  enum class Type { kVolume, kBind };
  Type type = Type::kVolume;
  std::string source = {};
  std::string target = {};
};
Operation<std::string> CreateHelperContainer(const std::string& image, const HelperMount& mount);

Operation<client::Done> StartContainer(const std::string& container);

// Why a start failed, as far as the engine's message reveals it.
enum class StartFailure {
  kAddressInUse,   // another container has this container's IP address
  kHostPortInUse,  // another process listens on one of its host ports
  kNoDevice,       // the engine has no driver for a requested device
  kNoNetwork,      // one of its networks was removed while it did not run
  kOther,
};
StartFailure ClassifyStartFailure(const absl::Status& status);

// `timeout` limits the request. The container is killed after `grace_seconds`, or else after its
// own grace period.
Operation<client::Done> StopContainer(const std::string& container,
                                      absl::Duration timeout = absl::Minutes(1),
                                      std::optional<int64_t> grace_seconds = std::nullopt);

// Waits until the container has exited, and yields its exit code.
Operation<int64_t> WaitForContainer(const std::string& container);

Operation<client::Done> RenameContainer(const std::string& container, const std::string& name);

// Yields the last lines that a container without a terminal has written.
Operation<std::string> ReadLastOutput(const std::string& container);

enum class IfRunning { kFail, kKill };
Operation<client::Done> RemoveContainer(const std::string& container, IfRunning if_running);
// Also removes the anonymous volumes that the engine has created for the container's image. Volumes
// that were mounted by name stay, and so do those that another container uses.
Operation<client::Done> RemoveTemporaryContainer(const std::string& container);

// Removes all helper containers, and blocks meanwhile. One that remains after the end of an agent
// or of the engine would keep its volume from being removed.
absl::Status RemoveHelperContainers(const Docker& docker);

// The functions below stream, and block until the stream ends.

struct LogQuery {
  bool follow = false;
  int64_t tail = 0;   // the number of lines from the end; 0 selects all
  int64_t since = 0;  // in seconds since 1970
};
// Ends early if `take` returns false. `is_cancelled` is polled whenever bytes arrive.
absl::Status ReadLogs(const Docker& docker, const std::string& container, const LogQuery& query,
                      const LogLineSink& take, const std::function<bool()>& is_cancelled);

// Copy a tar archive out of `path` in the container, or unpack one into it.
absl::Status DownloadArchive(const Docker& docker, const std::string& container,
                             const std::string& path, const ByteSink& sink);
absl::Status UploadArchive(const Docker& docker, const std::string& container,
                           const std::string& path, const ByteSource& source);

}  // namespace keelson::engine
