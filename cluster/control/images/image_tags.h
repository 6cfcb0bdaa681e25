// The images that an application's names refer to where no release says it: after a pull, and after
// `down`. Docker keeps this in its tags, but hosts pull by digest, and applications share them.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

struct ImageTag {
  std::string reference = {};
  model::StringList platforms = {};
  model::Millis at = 0;
  // The images that were deployed at a pull. The tag is void while another one is deployed.
  std::set<std::string> replaces = {};
  friend bool operator==(const ImageTag&, const ImageTag&) = default;
};
using ImageTags = std::map<std::string, ImageTag>;  // By the image's name.

// A void tag would hold again once its service is removed, so each deployment removes them.
enum class VoidTags { kKeep, kRemove };

// Returns the tags that hold while `current` is deployed, which is null if no release is.
Future<ImageTags> ReadImageTags(const Context& context, AppId app, const model::Release* current,
                                VoidTags others);

// Tags the images from registries that `pinned` has.
// REQUIRES: the arguments outlive the future, here and below.
Future<Done> TagPulledImages(const Context& context, const model::ApplicationSpec& pinned,
                             const model::Release* current);

// Tags the image of a job with data, unless a deployed service has an image of that name.
Future<Done> TagImageOfJob(const Context& context, const model::ClusterView& view,
                           const model::ApplicationSpec& pinned, std::string service);

enum class TaggedServices { kAll, kWithData };

// Tags the images of an application that is about to be removed, unless a pull has replaced them.
Future<Done> TagDeployedImages(const Context& context, AppId app, TaggedServices which);

Future<Done> RemoveImageTag(const Context& context, AppId app, std::string name);

}  // namespace keelson::control
