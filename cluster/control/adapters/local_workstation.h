// The machine that this process runs on. Images are built by Docker's command line.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// Thread-safe. `client` must outlive this object, and this object must outlive its calls. Docker's
// command line writes its own errors to the standard error of this process.
class LocalWorkstation final : public Workstation {
 public:
  enum class BuildKit {
    kEnable,    // switch BuildKit on if Docker's command line is too old to do so itself
    kAsChosen,  // the user has set DOCKER_BUILDKIT
  };
  LocalWorkstation(const client::Client& client, BuildKit buildkit)
      : client_(client), buildkit_(buildkit) {}

  Future<std::string> ReadFile(std::string path) override;
  Future<std::string> EnginePlatform() override;
  Future<KnownImage> InspectImage(std::string name) override;
  Future<Done> BuildImage(compose::Build build, BuildOptions options,
                          OutputCallback output) override;
  Future<Done> PushImage(std::string name, OutputCallback output) override;

 private:
  struct Engine {
    std::string platform = {};
    bool defaults_to_buildkit = true;
  };
  static absl::StatusOr<Engine> DetectEngine();
  // Blocks for the first caller, who runs `docker version`.
  absl::StatusOr<Engine> FindEngine();

  const client::Client& client_;
  const BuildKit buildkit_;
  std::mutex mutex_;  // guards engine_
  std::optional<absl::StatusOr<Engine>> engine_;
};

}  // namespace keelson::control
