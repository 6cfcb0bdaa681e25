#include "cluster/api/saved_image.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/api/tar_stream.h"

namespace keelson::api {
namespace {

using BlobsByName = std::map<std::string, SavedImage::Blob>;

// /tmp is often in memory, and too small for an image.
std::string SpoolDirectory() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

absl::Status SpoolError() {
  const std::string reason = std::generic_category().message(errno);
  return absl::ResourceExhaustedError(absl::StrCat("can't keep a temporary copy of the image in ",
                                                   SpoolDirectory(), ": ", reason,
                                                   "; set TMPDIR to another directory"));
}

// Docker 20.10 writes a layer that occurs twice as a symbolic link.
absl::StatusOr<BlobsByName> ListBlobs(int descriptor) {
  TarReader reader(descriptor);
  BlobsByName blobs;
  std::map<std::string, std::string> links;
  while (true) {
    const auto next = reader.Next();
    if (!next.ok()) return next.status();
    if (!next->has_value()) break;
    const TarReader::Entry& entry = **next;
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
  std::string path = SpoolDirectory() + "/keelson-image-XXXXXX";
  SavedImage image;
  image.file_ = std::make_shared<const OwnedFd>(mkostemp(path.data(), O_CLOEXEC));
  if (!image.file_->ok() || unlink(path.c_str()) != 0) return SpoolError();
  absl::Status status;
  const absl::Status saved = save([&](std::string_view part) {
    if (!image.file_->WriteAll(part)) status = SpoolError();
    return status.ok();
  });
  status.Update(saved);
  if (status.ok()) status = image.ReadIndex();
  if (!status.ok()) return status;
  return image;
}

absl::Status SavedImage::ReadIndex() {
  if (lseek(file_->get(), 0, SEEK_SET) != 0) return SpoolError();
  const auto blobs = ListBlobs(file_->get());
  if (!blobs.ok()) return blobs.status();
  const auto index = FindBlob(*blobs, "manifest.json");
  const auto manifests = index.ok() ? ReadJson(*index) : index.status();
  if (!manifests.ok()) return manifests.status();
  if (manifests->items.empty()) return absl::DataLossError("`docker save` wrote no image");
  const JsonValue& manifest = manifests->items.front();
  for (const std::string& name : manifest.TextsOf("Layers")) {
    const auto layer = FindBlob(*blobs, name);
    if (!layer.ok()) return layer.status();
    layers_.push_back(*layer);
  }
  const auto blob = FindBlob(*blobs, manifest.TextOf("Config"));
  const auto settings = blob.ok() ? ReadJson(*blob) : blob.status();
  if (!settings.ok()) return settings.status();
  config_ = *blob;
  if (const JsonValue* const root = settings->Find("rootfs")) digests_ = root->TextsOf("diff_ids");
  if (digests_.size() == layers_.size()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("`docker save` wrote ", layers_.size(),
                                          " of the image's ", digests_.size(), " layers"));
}

absl::StatusOr<JsonValue> SavedImage::ReadJson(const Blob& blob) const {
  const engine::ByteSource source = Open(blob);
  std::string text;
  while (true) {
    const auto part = source();
    if (!part.ok()) return part.status();
    if (part->empty()) return ParseJson(text);
    text += *part;
  }
}

engine::ByteSource SavedImage::Open(const Blob& blob) const {
  return [file = file_, rest = blob]() mutable -> absl::StatusOr<std::string> {
    constexpr int64_t kPartSize = 256 << 10;
    std::string part(static_cast<size_t>(std::min(rest.size, kPartSize)), '\0');
    const ssize_t count = pread(file->get(), part.data(), part.size(), rest.offset);
    if (count < 0) return SpoolError();
    if (std::cmp_not_equal(count, part.size())) {
      return absl::DataLossError("the output of `docker save` ends too early");
    }
    rest = {rest.offset + count, rest.size - count};
    return part;
  };
}

}  // namespace keelson::api
