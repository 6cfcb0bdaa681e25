// The interfaces through which use cases reach the agents, the CA and the user's machine.
//
// Every future completes on the client's thread. A callback that is passed to a call may run on any
// thread, but the callbacks of one object run one at a time, and none runs after the future of its
// call is ready.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "client/keelson/event_loop.h"
#include "client/keelson/secrets.h"
#include "cluster/api/host_client.h"
#include "cluster/api/image_client.h"
#include "cluster/compose/pack.h"
#include "cluster/model/ids.h"
#include "cluster/model/kept_log.h"
#include "cluster/model/port_claim.h"

namespace keelson::control {

using client::Done;
using client::Future;
using model::AppId;
using model::ServiceId;
using model::SlotId;

// Reports the bytes of a transfer; `total` is 0 if the size is unknown.
using TransferCallback = std::function<void(int64_t done, int64_t total)>;

// The agents of the cluster's hosts.
class Agents {
 public:
  using Address = api::HostAddress;

  virtual ~Agents() = default;

  // Fails if the agent does not respond within `timeout`. The other calls may wait much longer.
  virtual Future<Done> Ping(Address host, absl::Duration timeout) = 0;

  // Looks `name` up in the engine of `host`.
  virtual Future<api::FoundImage> InspectImage(Address host, std::string name) = 0;
  // Has `host` look `name` up in its registry, with the user's login for that registry. If the
  // name still has `expected_digest`, the lookup uses no pull quota and may report no platforms.
  virtual Future<api::FoundImage> ResolveImage(Address host, std::string name,
                                               std::optional<std::string> expected_digest) = 0;
  // Has `host` fetch an image from its registry or from another host. Without `progress` the call
  // returns as soon as the transfer has begun.
  virtual Future<Done> PullImage(Address host, std::string reference, std::string platform,
                                 TransferCallback progress) = 0;
  // Uploads the image `id` from the user's engine. Returns its id on `host`.
  virtual Future<std::string> UploadImage(Address host, std::string id,
                                          TransferCallback progress) = 0;

  // Return the names of the containers that Docker Compose runs for `project` on `host`.
  virtual Future<std::vector<std::string>> ListComposeContainers(Address host,
                                                                 std::string project) = 0;
  virtual Future<std::vector<std::string>> RemoveComposeContainers(Address host,
                                                                   std::string project) = 0;

  virtual Future<Done> RemoveVolume(Address host, std::string name) = 0;

  // Returns the published ports on which `host` listens. Gives up after a short time.
  virtual Future<std::set<model::ClusterPort>> ListOpenPorts(Address host, AppId app) = 0;

  // Returns the removed containers of `app` whose logs ReadLog can still read on `host`.
  virtual Future<std::vector<model::KeptLog>> ListKeptLogs(Address host, AppId app) = 0;
  // Passes each line to `on_line` until the log ends or `on_line` returns false.
  virtual Future<Done> ReadLog(Address host, std::string container, api::LogOptions options,
                               std::function<bool(const api::LogEntry&)> on_line) = 0;
};

// The keys and certificates that the store's members manage.
class Authority {
 public:
  virtual ~Authority() = default;
  virtual Future<client::SealedSecret> SealSecret(std::string content) = 0;
  // NotFound if no certificate was issued to `name`.
  virtual Future<Done> RevokeCertificate(std::string name) = 0;
};

// How to refer to an image if no registry has it.
struct UnpushedForm {
  std::string id = {};
  std::vector<std::string> platforms = {};
};

// An image as an engine or a release knows it.
struct KnownImage {
  std::string reference = {};                   // "nginx@sha256:..." or "sha256:..."
  model::Millis since = 0;                      // when it got its name; 0 if unknown
  std::vector<std::string> platforms = {};      // "linux/amd64"; empty if unknown
  std::optional<std::string> fingerprint = {};  // as in engine::Image
  // Set if the digest in `reference` does not prove that a registry has the image. The containerd
  // image store gives every image a digest.
  std::optional<UnpushedForm> unpushed = {};
};

struct BuildOptions {
  std::vector<std::string> arguments = {};  // "NAME=value"; these override the compose file
  std::string platform = {};                // "linux/arm64"; empty for the engine's own
  bool no_cache = false;
  bool pull = false;  // pull newer base images
  bool quiet = false;
  std::vector<std::string> flags = {};  // further words for `docker build`
};

// Receives the output of a build or a push, in pieces.
using OutputCallback = std::function<void(std::string_view text)>;

// The user's machine: the files of a project and the engine that builds its images.
class Workstation {
 public:
  virtual ~Workstation() = default;

  virtual Future<std::string> ReadFile(std::string path) = 0;

  // Returns "linux/amd64", for example. Fails, and says what to install, if there is no engine.
  virtual Future<std::string> EnginePlatform() = 0;
  // The reference is the image's id. Fails if the engine does not have the image.
  virtual Future<KnownImage> InspectImage(std::string name) = 0;
  virtual Future<Done> BuildImage(compose::Build build, BuildOptions options,
                                  OutputCallback output) = 0;
  virtual Future<Done> PushImage(std::string name, OutputCallback output) = 0;
};

}  // namespace keelson::control
