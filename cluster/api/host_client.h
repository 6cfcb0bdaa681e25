// Calls the agent of a host. Blocking calls; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/options.h"

namespace grpc {
class Channel;
class ChannelCredentials;
}  // namespace grpc

namespace keelson::api {

struct HostAddress {
  std::string name = {};
  std::string address = {};  // "10.0.0.1:7600"
  // Changes when the agent restarts. A connection to its predecessor is not used, since it looks
  // alive after a power loss until a call fails.
  int64_t incarnation = 0;
};

struct AccessLogChoice {
  std::string app = {};
  std::vector<std::string> services = {};  // Empty means all.
};

struct LogOptions {
  bool follow = false;
  int64_t tail = 0;
  int64_t since = 0;
  std::optional<absl::Duration> timeout = {};  // of the whole call
  std::optional<AccessLogChoice> access = {};  // instead of the container's log
};

struct LogEntry {
  std::string time = {};
  std::string text = {};
  bool error = false;
};

// A program that runs in a container. Output and input may be on different threads.
class RemoteProgram {
 public:
  virtual ~RemoteProgram() = default;
  // False once the program doesn't take any more.
  virtual bool Write(std::string_view input) = 0;
  virtual void EndInput() = 0;
  virtual void Resize(int rows, int columns) = 0;
  // Disconnects, so that Run and Write return. The program itself keeps running.
  virtual void Cancel() = 0;
  // Gives output to `take` until the program has ended; its exit code.
  virtual absl::StatusOr<int> Run(
      const std::function<void(std::string_view text, bool error)>& take) = 0;
};

struct ProgramOptions {
  std::string container = {};
  std::vector<std::string> words = {};
  bool terminal = false;
  bool input = false;
  std::string user = {};
  std::string directory = {};
  std::vector<std::string> environment = {};
  bool attach = false;  // to the container's own program, in place of a new one
};

// Files of a container, or of a volume if there is no `container`.
struct FilesPlace {
  std::string container = {};
  std::string volume = {};
  std::string path = {};
};

// A tar archive that comes part by part.
class FileSource {
 public:
  virtual ~FileSource() = default;
  virtual absl::StatusOr<std::string> Next() = 0;  // "" at its end
};

// The destination of a tar archive.
class FileSink {
 public:
  virtual ~FileSink() = default;
  // False once it doesn't take any more: Finish says why.
  virtual bool Write(std::string_view bytes) = 0;
  virtual absl::Status Finish() = 0;
};

// Returns the agents that may relay calls to the others. It may block.
using GatewayLookup = std::function<std::vector<HostAddress>()>;

class HostChannels;

class HostClient {
 public:
  // With `find_gateways`, an agent that cannot be reached is called through one that can.
  explicit HostClient(const client::TlsOptions& tls, GatewayLookup find_gateways = {});
  ~HostClient();

  // Checks that the agent accepts a connection within `timeout`. Other calls may wait much longer.
  absl::Status Reach(const HostAddress& host, absl::Duration timeout);

  // Reads until the log ends or `take` returns false.
  absl::Status Logs(const HostAddress& host, const std::string& container,
                    const LogOptions& options, const std::function<bool(const LogEntry&)>& take);

  std::unique_ptr<RemoteProgram> Exec(const HostAddress& host, const ProgramOptions& options);

  std::unique_ptr<FileSource> GetFiles(const HostAddress& host, const FilesPlace& place);
  // Unpacks them in the directory that `place` names.
  std::unique_ptr<FileSink> PutFiles(const HostAddress& host, const FilesPlace& place);
  // Names of containers that run there under Docker Compose; with `remove` they go.
  absl::StatusOr<std::vector<std::string>> ForeignContainers(const HostAddress& host,
                                                             const std::string& project,
                                                             bool remove);
  // Deletes the volume with its data.
  absl::Status RemoveVolume(const HostAddress& host, const std::string& name);

  // As `docker save` writes it. NotFound if the host doesn't have it.
  std::unique_ptr<FileSource> GetImage(const HostAddress& host, const std::string& name);

  absl::Status AwaitNetwork(const HostAddress& host, int64_t revision, absl::Duration timeout);

  // For the families of calls that have files of their own.
  std::shared_ptr<grpc::Channel> ChannelTo(const HostAddress& host);
  // A connection of its own, whose calls fail if the agent stops responding to pings.
  std::shared_ptr<grpc::Channel> NewWatchedChannel(const HostAddress& host) const;

 private:
  const std::unique_ptr<HostChannels> channels_;
};

}  // namespace keelson::api
