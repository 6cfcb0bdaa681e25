#include "cluster/api/layer_archive.h"

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/api/tar_stream.h"

namespace keelson::api {
namespace {

using NextTarFile = absl::StatusOr<std::optional<TarFile>>;

constexpr char kConfigFile[] = "config.json";
constexpr char kManifestFile[] = "manifest.json";

std::string LayerFileName(size_t index) { return absl::StrCat("layer-", index); }

std::deque<TarFile> LayerFiles(const SavedImage& image, size_t begin, size_t end) {
  KEELSON_CHECK(begin <= end && end <= image.layers().size(), "the image has these layers");
  std::deque<TarFile> files;
  for (size_t i = begin; i < end; ++i) {
    files.push_back({LayerFileName(i), image.layers()[i].size, image.Open(image.layers()[i])});
  }
  return files;
}

// The manifest has no tags, so a load changes no name on the host.
TarFile ManifestFile(size_t layers) {
  JsonValue names = JsonValue::Array();
  for (size_t i = 0; i < layers; ++i) names.items.push_back(JsonValue::Text(LayerFileName(i)));
  const std::string text = ToJson(JsonValue::Array({JsonValue::Object(
      {{"Config", JsonValue::Text(kConfigFile)}, {"Layers", std::move(names)}})}));
  return {kManifestFile, static_cast<int64_t>(text.size()),
          [rest = text]() mutable { return std::exchange(rest, ""); }};
}

NextTarFile TakeFirstFile(std::deque<TarFile>& files) {
  if (files.empty()) return std::nullopt;
  std::optional<TarFile> first = std::move(files.front());
  files.pop_front();
  return first;
}

void CountBytes(std::deque<TarFile>& files, const engine::ImageProgress& progress) {
  int64_t total = 0;
  for (const TarFile& file : files) total += file.size;
  const auto done = std::make_shared<int64_t>(0);
  for (TarFile& file : files) {
    file.content = [content = std::move(file.content), done, total, progress] {
      auto part = content();
      if (part.ok()) progress(*done += static_cast<int64_t>(part->size()), total);
      return part;
    };
  }
}

}  // namespace

engine::ByteSource PackLayers(const SavedImage& image, size_t omitted,
                              const engine::ImageProgress& progress) {
  std::deque<TarFile> files = LayerFiles(image, omitted, image.layers().size());
  files.push_back({kConfigFile, image.config().size, image.Open(image.config())});
  files.push_back(ManifestFile(image.layers().size()));
  if (progress) CountBytes(files, progress);
  return WriteTar([files]() mutable { return TakeFirstFile(files); }, TarCompression::kZstd);
}

engine::ByteSource UnpackLayers(engine::ByteSource packed, const SavedImage& base, size_t added) {
  const auto reader = std::make_shared<TarReader>(std::move(packed));
  auto next = [reader, own = LayerFiles(base, 0, added),
               complete = false]() mutable -> NextTarFile {
    if (!own.empty()) return TakeFirstFile(own);
    const auto entry = reader->Next();
    if (!entry.ok()) return entry.status();
    if (!entry->has_value()) {
      if (complete) return std::nullopt;
      return absl::DataLossError("the image's archive ends before its manifest");
    }
    complete = (*entry)->name == kManifestFile;
    return std::optional(
        TarFile{(*entry)->name, (*entry)->size, [reader] { return reader->Read(); }});
  };
  return WriteTar(std::move(next), TarCompression::kNone);
}

}  // namespace keelson::api
