#include "cluster/api/saved_image.h"

#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/api/tar_stream.h"

namespace keelson::api {
namespace {

using BlobsByName = std::map<std::string, SavedImage::Blob>;

// Docker 20.10 writes a layer that occurs twice as a symbolic link.
absl::StatusOr<BlobsByName> ListBlobs(int descriptor) {
  TarReader reader(descriptor);
  BlobsByName blobs;
  std::map<std::string, std::string> links;
  while (true) {
    KEELSON_TRY_VALUE(next, reader.Next());
    if (!next.has_value()) break;
    const TarReader::Entry& entry = *next;
    const std::filesystem::path path = std::filesystem::path(entry.name).lexically_normal();
    if (entry.link) {
      links[path] = (path.parent_path() / *entry.link).lexically_normal();
    } else {
      blobs[path] = {entry.offset, entry.size};
    }
  }
  for (const auto& [name, target] : links) {
    if (blobs.contains(target)) blobs[name] = blobs[target];
  }
  return blobs;
}

absl::StatusOr<SavedImage::Blob> FindBlob(const BlobsByName& blobs, const std::string& name) {
  const auto found = blobs.find(name);
  if (found != blobs.end()) return found->second;
  return absl::DataLossError(absl::StrCat("the output of `docker save` lacks \"", name, "\""));
}

}  // namespace

absl::StatusOr<SavedImage> SavedImage::Save(const ImageSaver& save) {
  KEELSON_TRY_VALUE(file, SpoolFile::Create());
  SavedImage image;
  image.file_ = std::move(file);
  absl::Status status;
  const absl::Status saved = save([&](std::string_view part) {
    status.Update(image.file_.Append(part));
    return status.ok();
  });
  status.Update(saved);
  if (status.ok()) status = image.ReadIndex();
  if (!status.ok()) return status;
  return image;
}

absl::Status SavedImage::ReadIndex() {
  const auto descriptor = file_.Rewind();
  KEELSON_TRY_VALUE(blobs, descriptor.ok() ? ListBlobs(*descriptor) : descriptor.status());
  const auto index = FindBlob(blobs, "manifest.json");
  KEELSON_TRY_VALUE(manifests, index.ok() ? ReadJson(*index) : index.status());
  if (manifests.items.empty()) return absl::DataLossError("`docker save` wrote no image");
  const JsonValue& manifest = manifests.items.front();
  for (const std::string& name : manifest.TextsOf("Layers")) {
    KEELSON_TRY_VALUE(layer, FindBlob(blobs, name));
    layers_.push_back(layer);
  }
  const auto blob = FindBlob(blobs, manifest.TextOf("Config"));
  KEELSON_TRY_VALUE(settings, blob.ok() ? ReadJson(*blob) : blob.status());
  config_ = *blob;
  if (const JsonValue* const root = settings.Find("rootfs")) digests_ = root->TextsOf("diff_ids");
  if (digests_.size() == layers_.size()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("`docker save` wrote ", layers_.size(),
                                          " of the image's ", digests_.size(), " layers"));
}

absl::StatusOr<JsonValue> SavedImage::ReadJson(const Blob& blob) const {
  const engine::ByteSource source = Open(blob);
  std::string text;
  while (true) {
    KEELSON_TRY_VALUE(part, source());
    if (part.empty()) return ParseJson(text);
    text += part;
  }
}

}  // namespace keelson::api
