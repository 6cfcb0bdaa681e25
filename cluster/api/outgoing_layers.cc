#include "cluster/api/outgoing_layers.h"

#include "absl/strings/str_cat.h"
#include "cluster/api/layer_archive.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::api {
namespace {

constexpr size_t kMaxKeptUploads = 16;

// Copies an archive to a temporary file while it is read. Gives up the copy at any error.
class ArchiveCopy {
 public:
  explicit ArchiveCopy(const engine::ByteSource& packed) : packed_(packed) {}

  absl::StatusOr<std::string> Read() {
    auto part = packed_();
    ended_ = !part.ok() || part->empty();
    if (file_.ok()) Append(part);
    return part;
  }

  // Returns the complete copy. A load may leave the end of the archive unread.
  absl::StatusOr<SpoolFile> Finish() {
    while (file_.ok() && !ended_) Read().IgnoreError();
    return file_;
  }

  int64_t size() const { return size_; }

 private:
  void Append(const absl::StatusOr<std::string>& part) {
    // The engine, which may use the same disk, holds the uncompressed layers twice during a load.
    constexpr int64_t kSpaceForLoad = 8;
    if (part.ok()) size_ += std::ssize(*part);
    const bool fits = file_->FreeBytes().value_or(0) > kSpaceForLoad * size_;
    if (!part.ok() || !fits || !file_->Append(*part).ok()) {
      file_ = absl::DataLossError("the copy is incomplete");
    }
  }

  const engine::ByteSource& packed_;
  absl::StatusOr<SpoolFile> file_ = SpoolFile::Create();
  int64_t size_ = 0;
  bool ended_ = false;
};

}  // namespace

struct OutgoingLayers::Export {
  std::mutex mutex;  // is held while the image is saved
  std::optional<absl::StatusOr<SavedImage>> image;
};

OutgoingLayers::OutgoingLayers(std::chrono::milliseconds lifetime)
    : lifetime_(lifetime), cleaner_([this] { DeleteExpiredUploads(); }) {}

OutgoingLayers::~OutgoingLayers() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  cleaner_.join();
}

absl::StatusOr<std::string> OutgoingLayers::LoadAndKeep(size_t omitted,
                                                        const engine::ByteSource& packed,
                                                        const Loader& load) {
  ArchiveCopy copy(packed);
  auto id = load([&copy] { return copy.Read(); });
  if (!id.ok()) return id;
  const auto file = copy.Finish();
  if (!file.ok()) return id;
  const std::lock_guard lock(mutex_);
  uploads_.push_back(
      {*id, omitted, *file, copy.size(), std::chrono::steady_clock::now() + lifetime_});
  if (uploads_.size() > kMaxKeptUploads) uploads_.pop_front();
  changed_.notify_one();
  return id;
}

absl::StatusOr<engine::ByteSource> OutgoingLayers::Open(const std::string& image, size_t omitted,
                                                        const ImageSaver& save,
                                                        const engine::ImageProgress& progress) {
  if (const std::optional<Upload> upload = FindUpload(image, omitted)) {
    return [source = upload->file.Open(0, upload->size), done = int64_t{0}, total = upload->size,
            progress]() mutable {
      auto part = source();
      if (part.ok()) progress(done += std::ssize(*part), total);
      return part;
    };
  }
  const std::shared_ptr<Export> shared = JoinExport(image);
  const std::lock_guard lock(shared->mutex);
  if (!shared->image) shared->image = SavedImage::Save(save);
  const absl::StatusOr<SavedImage>& saved = *shared->image;
  if (!saved.ok()) return saved.status();
  if (omitted > saved->layers().size()) {
    return absl::InvalidArgumentError(
        absl::StrCat(image, " has only ", saved->layers().size(), " layers"));
  }
  // Later requests can join the export while this source exists.
  return [shared, packed = PackLayers(*saved, omitted, progress)] { return packed(); };
}

std::optional<OutgoingLayers::Upload> OutgoingLayers::FindUpload(const std::string& image,
                                                                 size_t omitted) {
  const std::lock_guard lock(mutex_);
  const auto now = std::chrono::steady_clock::now();
  for (const Upload& upload : uploads_) {
    if (upload.image == image && upload.omitted == omitted && now < upload.expires) return upload;
  }
  return std::nullopt;
}

std::shared_ptr<OutgoingLayers::Export> OutgoingLayers::JoinExport(const std::string& image) {
  // A name may refer to another image by now.
  if (!engine::IsImageId(image)) return std::make_shared<Export>();
  const std::lock_guard lock(mutex_);
  std::erase_if(exports_, [](const auto& entry) { return entry.second.expired(); });
  std::shared_ptr<Export> shared = exports_[image].lock();
  if (shared == nullptr) exports_[image] = shared = std::make_shared<Export>();
  return shared;
}

void OutgoingLayers::DeleteExpiredUploads() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (uploads_.empty()) {
      changed_.wait(lock);
    } else if (const auto due = uploads_.front().expires; std::chrono::steady_clock::now() < due) {
      changed_.wait_until(lock, due);
    } else {
      uploads_.pop_front();
    }
  }
}

}  // namespace keelson::api
