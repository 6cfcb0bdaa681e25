#include "cluster/control/image_tags.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/engine/image_name.h"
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

std::optional<std::string> DeployedImage(const model::Release* release, const std::string& name) {
  if (release == nullptr) return std::nullopt;
  for (const auto& [service, spec] : release->application.services) {
    if (spec->image == name && spec->pinned) return spec->pinned;
  }
  return std::nullopt;
}

ImageTags TagsOfPins(const model::ApplicationSpec& pinned, const model::Release* current,
                     model::Millis at) {
  ImageTags tags;
  for (const auto& [service, spec] : pinned.services) {
    if (!spec->pinned || engine::IsImageId(*spec->pinned)) continue;
    tags.try_emplace(spec->image, ImageTag{*spec->pinned, spec->image_platforms, at,
                                           DeployedImage(current, spec->image)});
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
    const std::optional<std::string> deployed = DeployedImage(current, name);
    if (!deployed || (deployed == tag->replaces && deployed != tag->reference)) {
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

Future<Done> TagDeployedImages(const Context& context, AppId app, const model::Release& current) {
  ImageTags tags = TagsOfPins(current.application, &current, current.at);
  if (tags.empty()) co_return Done();
  KEELSON_AWAIT_VALUE(pulled, ReadImageTags(context, app, &current, VoidTags::kKeep));
  for (const auto& tag : pulled) tags.erase(tag.first);
  KEELSON_AWAIT_OK(PutImageTags(context, app, std::move(tags)));
  co_return Done();
}

Future<Done> RemoveImageTags(const Context& context, AppId app) {
  KEELSON_AWAIT_OK(context.client.kv().DeleteAsync(client::KeyRange::Prefix(ImageTagPrefix(app))));
  co_return Done();
}

}  // namespace keelson::control
