#include "cluster/api/tar_stream.h"

#include <archive.h>
#include <archive_entry.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"

namespace keelson::api {
namespace {

constexpr size_t kTarPartSize = 256 << 10;

absl::Status TarError(archive* handle) {
  const char* const reason = archive_error_string(handle);
  return absl::DataLossError(
      absl::StrCat("the archive is damaged: ", reason != nullptr ? reason : "it ends too early"));
}

archive* NewTarReader() {
  archive* const handle = archive_read_new();
  KEELSON_CHECK(handle != nullptr, "there is memory for an archive");
  archive_read_support_format_tar(handle);
  archive_read_support_filter_zstd(handle);
  return handle;
}

// libarchive pushes its output; this class buffers it for a consumer that pulls.
class TarPump {
 public:
  TarPump(TarFiles files, TarCompression compression) : files_(std::move(files)) {
    KEELSON_CHECK(archive_ != nullptr, "there is memory for an archive");
    archive_write_set_format_pax_restricted(archive_);
    if (compression == TarCompression::kZstd) archive_write_add_filter_zstd(archive_);
    archive_write_set_bytes_per_block(archive_, 0);
    if (archive_write_open(archive_, this, nullptr, OnWrite, nullptr) != ARCHIVE_OK) {
      status_ = TarError(archive_);
    }
  }
  TarPump(const TarPump&) = delete;
  TarPump& operator=(const TarPump&) = delete;
  ~TarPump() {
    ended_ = true;  // Otherwise libarchive would fill an incomplete file with zeros.
    archive_write_free(archive_);
  }

  absl::StatusOr<std::string> Next() {
    while (status_.ok() && !ended_ && output_.empty()) status_ = content_ ? CopyPart() : NextFile();
    if (!status_.ok()) return status_;
    return std::exchange(output_, "");
  }

 private:
  static la_ssize_t OnWrite(archive*, void* self, const void* bytes, size_t size) {
    auto* const pump = static_cast<TarPump*>(self);
    if (pump->ended_) return -1;
    pump->output_.append(static_cast<const char*>(bytes), size);
    return static_cast<la_ssize_t>(size);
  }

  absl::Status NextFile() {
    KEELSON_TRY_VALUE(file, files_());
    if (!file.has_value()) {
      const int closed = archive_write_close(archive_);
      ended_ = true;
      return closed == ARCHIVE_OK ? absl::OkStatus() : TarError(archive_);
    }
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(archive_entry_new(),
                                                                         archive_entry_free);
    archive_entry_set_pathname(entry.get(), file->name.c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0644);
    archive_entry_set_size(entry.get(), file->size);
    if (archive_write_header(archive_, entry.get()) != ARCHIVE_OK) return TarError(archive_);
    content_ = std::move(file->content);
    return absl::OkStatus();
  }

  absl::Status CopyPart() {
    KEELSON_TRY_VALUE(part, content_());
    if (part.empty()) {
      content_ = nullptr;
    } else if (archive_write_data(archive_, part.data(), part.size()) < 0) {
      return TarError(archive_);
    }
    return absl::OkStatus();
  }

  const TarFiles files_;
  archive* const archive_ = archive_write_new();
  engine::ByteSource content_;  // of the current file; null between files
  std::string output_;
  bool ended_ = false;
  absl::Status status_;
};

}  // namespace

engine::ByteSource WriteTar(TarFiles files, TarCompression compression) {
  return [pump = std::make_shared<TarPump>(std::move(files), compression)] { return pump->Next(); };
}

TarReader::TarReader(engine::ByteSource source)
    : source_(std::move(source)), archive_(NewTarReader()) {
  const auto read = [](archive*, void* self, const void** bytes) -> la_ssize_t {
    auto* const reader = static_cast<TarReader*>(self);
    reader->part_ = reader->source_();
    if (!reader->part_.ok()) return -1;
    *bytes = reader->part_->data();
    return static_cast<la_ssize_t>(reader->part_->size());
  };
  is_open_ = archive_read_open(archive_, this, nullptr, read, nullptr) == ARCHIVE_OK;
}

TarReader::TarReader(int descriptor) : archive_(NewTarReader()) {
  constexpr size_t kBlockSize = 16 << 10;
  is_open_ = archive_read_open_fd(archive_, descriptor, kBlockSize) == ARCHIVE_OK;
}

TarReader::~TarReader() { archive_read_free(archive_); }

absl::Status TarReader::Error() const { return part_.ok() ? TarError(archive_) : part_.status(); }

absl::StatusOr<std::optional<TarReader::Entry>> TarReader::Next() {
  while (is_open_) {
    archive_entry* header = nullptr;
    const int result = archive_read_next_header(archive_, &header);
    if (result == ARCHIVE_EOF && part_.ok()) return std::nullopt;
    if (result != ARCHIVE_OK || archive_entry_pathname(header) == nullptr) break;
    const char* const link = archive_entry_symlink(header);
    if (link == nullptr && archive_entry_filetype(header) != AE_IFREG) continue;
    Entry entry{.name = archive_entry_pathname(header),
                .size = archive_entry_size(header),
                .offset = archive_filter_bytes(archive_, 0)};
    if (link != nullptr) entry.link = link;
    return std::optional(std::move(entry));
  }
  return Error();
}

absl::StatusOr<std::string> TarReader::Read() {
  std::string part(kTarPartSize, '\0');
  const la_ssize_t count = archive_read_data(archive_, part.data(), part.size());
  if (count < 0) return Error();
  part.resize(static_cast<size_t>(count));
  return part;
}

}  // namespace keelson::api
