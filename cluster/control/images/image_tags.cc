#include "cluster/control/images/image_tags.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/images/image_survey.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/codec.h"
#include "cluster/model/keys.h"

namespace keelson::control {

void Describe(model::Fields<ImageTag>& field) {
  field("reference", &ImageTag::reference, model::kRequired);
  field("platforms", &ImageTag::platforms);
  field("at", &ImageTag::at);
  field("replaces", &ImageTag::replaces);
}

namespace {

std::string ImageTagPrefix(const AppId& app) { return model::AppPrefix(app) + "images/"; }

std::set<std::string> DeployedImages(const model::Release* release, const std::string& name) {
  std::set<std::string> images;
  if (release == nullptr) return images;
  for (const auto& [service, spec] : release->application.services) {
    if (spec->image == name && spec->pinned) images.insert(ImageOf(*spec));
  }
  return images;
}

// The tag of a pull holds until it has reached all services of its name.
bool TagHolds(const ImageTag& tag, std::set<std::string> deployed) {
  if (deployed.empty()) return true;
  deployed.erase(tag.reference);
  return !deployed.empty() && absl::c_includes(tag.replaces, deployed);
}

ImageTags TagsOfPins(const model::ApplicationSpec& pinned, const model::Release* current,
                     model::Millis at) {
  ImageTags tags;
  for (const auto& [service, spec] : pinned.services) {
    if (!spec->pinned || engine::IsImageId(*spec->pinned)) continue;
    tags.try_emplace(spec->image, ImageTag{*spec->pinned, spec->image_platforms, at,
                                           DeployedImages(current, spec->image)});
  }
  return tags;
}

Future<Done> PutImageTags(const Context& context, AppId app, ImageTags tags) {
  for (const auto& tag : tags) {
    KEELSON_AWAIT_OK(context.client.kv().PutAsync(ImageTagPrefix(app) + tag.first,
                                                  model::EncodeText(tag.second)));
  }
  co_return Done();
}

}  // namespace

Future<ImageTags> ReadImageTags(const Context& context, AppId app, const model::Release* current,
                                VoidTags others) {
  const std::string prefix = ImageTagPrefix(app);
  KEELSON_AWAIT_VALUE(stored, context.client.kv().GetAsync(client::KeyRange::Prefix(prefix)));
  ImageTags tags;
  for (const client::KeyValue& pair : stored.kvs) {
    const auto tag = model::DecodeText<ImageTag>(pair.value);
    if (!tag.ok()) {
      co_return Refused(absl::DataLossError(absl::StrCat(
          "can't read ", pair.key, ": ", tag.status().message(), "; `kvctl del` removes it")));
    }
    const std::string name = pair.key.substr(prefix.size());
    if (TagHolds(*tag, DeployedImages(current, name))) {
      tags[name] = *tag;
    } else if (others == VoidTags::kRemove) {
      KEELSON_AWAIT_OK(context.client.kv().DeleteAsync(client::KeyRange::Key(pair.key)));
    }
  }
  co_return std::move(tags);
}

Future<Done> TagPulledImages(const Context& context, const model::ApplicationSpec& pinned,
                             const model::Release* current) {
  return PutImageTags(context, pinned.name, TagsOfPins(pinned, current, context.now()));
}

Future<Done> TagImageOfJob(const Context& context, const model::ClusterView& view,
                           const model::ApplicationSpec& pinned, std::string service) {
  ImageTags tags = TagsOfPins(pinned, CurrentRelease(view, pinned.name), context.now());
  std::erase_if(tags, [&](const auto& tag) {
    return tag.first != pinned.services.at(service)->image || !tag.second.replaces.empty() ||
           !HasStoredData(view, pinned, service);
  });
  KEELSON_AWAIT_OK(PutImageTags(context, pinned.name, std::move(tags)));
  co_return Done();
}

Future<Done> TagDeployedImages(const Context& context, AppId app, TaggedServices which) {
  KEELSON_AWAIT_VALUE(view, ReadAppView(context, app));
  const model::Release* const current = CurrentRelease(view, app);
  if (current == nullptr) co_return Done();
  KEELSON_AWAIT_VALUE(pulled, ReadImageTags(context, app, current, VoidTags::kRemove));
  ImageTags tags;
  for (const auto& [service, spec] : current->application.services) {
    if (which == TaggedServices::kWithData && !HasStoredData(view, current->application, service))
      continue;
    const auto image = PinnedIn(view.apps().at(app), *current, spec->image);
    if (image && !engine::IsImageId(image->reference) && !pulled.contains(spec->image))
      tags[spec->image] = {image->reference, image->platforms, current->at};
  }
  KEELSON_AWAIT_OK(PutImageTags(context, app, std::move(tags)));
  co_return Done();
}

Future<Done> RemoveImageTag(const Context& context, AppId app, std::string name) {
  KEELSON_AWAIT_OK(
      context.client.kv().DeleteAsync(client::KeyRange::Key(ImageTagPrefix(app) + name)));
  co_return Done();
}

}  // namespace keelson::control
