// Builds images on the engine beside kvctl, by Docker's command line.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/pack.h"
#include "kvctl/apps/image_choice.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

struct BuildOptions {
  std::vector<std::string> arguments = {};  // "NAME=value", over those of the file
  std::string platform = {};                // "linux/arm64"; "": the engine's own
  bool no_cache = false;
  bool pull = false;  // newer images that it is built from
  bool quiet = false;
};

// The command that builds it.
std::vector<std::string> BuildWords(const compose::Build& build, const BuildOptions& options);

// The engine beside kvctl, if there is one.
class LocalEngine {
 public:
  // The error says what is missing here.
  static absl::StatusOr<LocalEngine> Find();

  // "linux/amd64"
  const std::string& platform() const { return platform_; }
  // What it has under that name: an id.
  KnownImage ImageOf(const std::string& name) const;
  // Shows on stderr what the build says.
  absl::Status Build(const Invocation& invocation, const compose::Build& build,
                     const BuildOptions& options) const;
  absl::Status Push(const Invocation& invocation, const std::string& name) const;

 private:
  std::string platform_;
  bool needs_to_be_told_ = false;  // that it can build with BuildKit
};

}  // namespace keelson::kvctl
