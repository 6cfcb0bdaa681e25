#include "cluster/api/layer_store.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/api/layer_archive.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {
namespace {

size_t CountShared(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  return static_cast<size_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first -
                             a.begin());
}

absl::Status CannotSupplyLayers(absl::string_view reason) {
  return absl::AbortedError(absl::StrCat("the host cannot supply the omitted layers: ", reason));
}

}  // namespace

absl::StatusOr<LayerStore::Base> LayerStore::FindBase(const std::vector<std::string>& layers) {
  KEELSON_TRY_VALUE(ids, docker_.Run(engine::ListImageIds(engine::ImageSet::kTopLevel)));
  const std::lock_guard lock(mutex_);
  std::erase_if(layers_, [&](const auto& one) { return !absl::c_linear_search(ids, one.first); });
  Base best;
  for (const std::string& id : ids) {
    if (!layers_.contains(id)) {
      auto image = docker_.Run(engine::InspectImage(id));
      if (!image.ok() && engine::IsEngineError(image.status())) continue;
      if (!image.ok()) return image.status();
      layers_[id] = std::move(image->layers);
    }
    const size_t shared = CountShared(layers, layers_[id]);
    if (shared > best.shared) best = {id, shared};
  }
  return best;
}

absl::StatusOr<size_t> LayerStore::CountPresent(const std::vector<std::string>& layers) {
  KEELSON_TRY_VALUE(base, FindBase(layers));
  return base.shared;
}

absl::StatusOr<std::string> LayerStore::Load(const std::vector<std::string>& omitted,
                                             const engine::ByteSource& packed) {
  if (omitted.empty()) return engine::LoadImage(docker_, UnpackLayers(packed, {}, 0));
  KEELSON_TRY_VALUE(base, FindBase(omitted));
  if (base.shared < omitted.size()) return CannotSupplyLayers("their image has been removed");
  KEELSON_TRY_VALUE(store, docker_.Run(engine::InspectImageStore()));
  if (store == engine::ImageStore::kClassic) {
    auto id = engine::LoadImage(docker_, UnpackLayers(packed, {}, 0));
    if (id.ok() || CountPresent(omitted).value_or(omitted.size()) == omitted.size()) return id;
    return CannotSupplyLayers("their image has been removed");
  }
  // The containerd store may have an unpacked layer without its file, and then cannot save it.
  const auto saved = SavedImage::Save(
      [&](const engine::ByteSink& sink) { return engine::SaveImage(docker_, base.image, sink); });
  if (!saved.ok()) return CannotSupplyLayers(saved.status().message());
  if (CountShared(omitted, saved->digests()) < omitted.size()) {
    return CannotSupplyLayers("the engine saved the image of another platform");
  }
  return engine::LoadImage(docker_, UnpackLayers(packed, *saved, omitted.size()));
}

}  // namespace keelson::api
