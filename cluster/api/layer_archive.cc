#include "cluster/api/layer_archive.h"

#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "base/try.h"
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
TarFile ManifestFile(const std::string& config, JsonValue layers) {
  const std::string text = ToJson(JsonValue::Array(
      {JsonValue::Object({{"Config", JsonValue::Text(config)}, {"Layers", std::move(layers)}})}));
  return {kManifestFile, static_cast<int64_t>(text.size()),
          [rest = text]() mutable { return std::exchange(rest, ""); }};
}

TarFile ManifestFile(size_t layers) {
  JsonValue names = JsonValue::Array();
  for (size_t i = 0; i < layers; ++i) names.items.push_back(JsonValue::Text(LayerFileName(i)));
  return ManifestFile(kConfigFile, std::move(names));
}

bool IsLayerFileName(const std::string& name) {
  size_t index = 0;
  return absl::SimpleAtoi(absl::StripPrefix(name, "layer-"), &index) &&
         name == LayerFileName(index);
}

// Reads the current file as a manifest, and returns the entry of its first image.
absl::StatusOr<JsonValue> ReadImageManifest(TarReader& reader) {
  constexpr size_t kMaxBytes = size_t{1} << 20;
  for (std::string text; text.size() <= kMaxBytes;) {
    KEELSON_TRY_VALUE(part, reader.Read());
    text += part;
    if (!part.empty()) continue;
    const auto images = ParseJson(text);
    if (!images.ok() || images->items.empty()) break;
    return images->items.front();
  }
  return absl::DataLossError("the manifest of the image's archive is damaged");
}

// Engines read tags from several files of `docker save`. This class passes all files on under names
// that mean nothing to an engine, and ends with a manifest of its own.
class TagFilter {
 public:
  explicit TagFilter(engine::ByteSource saved) : reader_(std::move(saved)) {}

  NextTarFile Next() {
    constexpr size_t kMaxFiles = 10'000, kMaxName = 1'000;
    while (!ended_) {
      KEELSON_TRY_VALUE(next, reader_.Next());
      if (!next.has_value()) return End();
      const TarReader::Entry& entry = *next;
      const size_t number = count_++;
      if (number >= kMaxFiles || entry.name.size() + entry.link.value_or("").size() > kMaxName)
        return absl::InvalidArgumentError("the archive is not the output of `docker save`");
      const std::filesystem::path path = std::filesystem::path(entry.name).lexically_normal();
      if (entry.link) {
        links_[path] = (path.parent_path() / *entry.link).lexically_normal();
      } else if (path == kManifestFile) {
        manifest_ = ReadImageManifest(reader_);
        if (!manifest_.ok()) return manifest_.status();
      } else {
        const std::string& name = names_[path] = absl::StrCat("file-", number);
        return std::optional(TarFile{name, entry.size, [this] { return reader_.Read(); }});
      }
    }
    return std::nullopt;
  }

 private:
  absl::StatusOr<std::string> NewNameOf(const std::string& name) const {
    const auto found = names_.find(links_.contains(name) ? links_.at(name) : name);
    if (found != names_.end()) return found->second;
    return absl::DataLossError(absl::StrCat("the image's archive lacks \"", name, "\""));
  }

  NextTarFile End() {
    ended_ = true;
    if (!manifest_.ok()) return manifest_.status();
    KEELSON_TRY_VALUE(config, NewNameOf(manifest_->TextOf("Config")));
    JsonValue layers = JsonValue::Array();
    for (const std::string& layer : manifest_->TextsOf("Layers")) {
      KEELSON_TRY_VALUE(name, NewNameOf(layer));
      layers.items.push_back(JsonValue::Text(name));
    }
    return std::optional(ManifestFile(config, std::move(layers)));
  }

  TarReader reader_;
  std::map<std::string, std::string> names_;  // The new names, by the old ones.
  std::map<std::string, std::string> links_;  // Docker 20.10 links a layer that occurs twice.
  absl::StatusOr<JsonValue> manifest_ = absl::DataLossError("the image's archive has no manifest");
  size_t count_ = 0;
  bool ended_ = false;
};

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
    KEELSON_TRY_VALUE(entry, reader->Next());
    if (!entry.has_value()) {
      if (complete) return std::nullopt;
      return absl::DataLossError("the image's archive ends before its manifest");
    }
    complete = entry->name == kManifestFile;
    // The sender's manifest, or a file such as index.json, could tag the image.
    if (complete) {
      KEELSON_TRY_VALUE(manifest, ReadImageManifest(*reader));
      return std::optional(ManifestFile(manifest.ItemsOf("Layers").size()));
    }
    if (entry->name != kConfigFile && !IsLayerFileName(entry->name))
      return absl::InvalidArgumentError("the image's archive has a file that is not a layer");
    return std::optional(TarFile{entry->name, entry->size, [reader] { return reader->Read(); }});
  };
  return WriteTar(std::move(next), TarCompression::kNone);
}

engine::ByteSource WithoutTags(engine::ByteSource saved) {
  const auto filter = std::make_shared<TagFilter>(std::move(saved));
  return WriteTar([filter] { return filter->Next(); }, TarCompression::kNone);
}

}  // namespace keelson::api
