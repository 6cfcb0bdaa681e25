// Brings the images of services with a `build` from the workstation into the cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/control/images/image_builder.h"

namespace keelson::control {

struct PublishRequest {
  const compose::Build* build = nullptr;
  std::string name = {};                     // of the image
  std::optional<KnownImage> built = {};      // the workstation's image, if it needs no build
  std::optional<KnownImage> deployed = {};   // the image of that name in the current release
  std::vector<api::HostAddress> hosts = {};  // The first that responds gets the upload.
};

// Reports BuildOutput and TransferProgress. Handles one request at a time.
class ImagePublisher {
 public:
  // The parameters and Announce are those of ImageBuilder.
  ImagePublisher(const Context& context, const std::vector<compose::Build>& builds,
                 std::optional<std::string> hosts_platform)
      : context_(context), builder_(context, builds, std::move(hosts_platform)) {}
  void Announce(const compose::Build& build) { builder_.Announce(build); }

  // Builds the image if necessary, and uploads it unless it equals the deployed one. Returns the
  // image as a host has it. A further request for the same name gets the first result.
  Future<KnownImage> Publish(PublishRequest request);

 private:
  Future<KnownImage> BuildAndUpload(const PublishRequest& request);

  const Context& context_;
  ImageBuilder builder_;
  std::map<std::string, absl::StatusOr<KnownImage>> results_;  // by name
  std::map<std::string, KnownImage> inspected_;                // by the first name of a build
  std::map<std::string, std::string> ids_on_hosts_;            // by the id on the workstation
};

}  // namespace keelson::control
