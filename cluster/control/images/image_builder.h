// Builds the images of a project on the workstation, each after the images that it uses.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"

namespace keelson::control {

// Reports BuildOutput. Builds one image at a time.
class ImageBuilder {
 public:
  // `hosts_platform` is the platform that all hosts share, if there is one and it is known.
  // REQUIRES: `context` and `builds` outlive this object, and this object outlives its futures.
  ImageBuilder(const Context& context, const std::vector<compose::Build>& builds,
               std::optional<std::string> hosts_platform);

  // Announces a later call of Build. Announced builds with equal settings run as one, which gives
  // the image all their names. REQUIRES: `build` is one of `builds`.
  void Announce(const compose::Build& build) { announced_.push_back(&build); }

  // Builds the images of the `service:` contexts of `build`, and then its own. Skips an image
  // that it has built for the same platform. Chooses the platform unless `options` has one.
  Future<Done> Build(const compose::Build& build, BuildOptions options);

  // Returns the first name of the build that has made `image`. REQUIRES: Build has succeeded for
  // it.
  const std::string& FirstNameOf(const std::string& image) const { return first_names_.at(image); }

 private:
  const Context& context_;
  const std::vector<compose::Build>& builds_;
  const std::optional<std::string> hosts_platform_;
  std::vector<const compose::Build*> announced_;
  std::map<std::string, std::string> built_;  // platforms by image name
  std::map<std::string, std::string> first_names_;
};

}  // namespace keelson::control
