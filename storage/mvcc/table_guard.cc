#include "storage/mvcc/table_guard.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "rocksdb/table.h"

namespace keelson::storage {
namespace {

// The footer has the type of the checksums, the extents of the metaindex and the index, padding,
// the version and a magic number. A block is followed by its compression type and its checksum.
constexpr uint64_t kFooterBytes = 53;
constexpr size_t kVersionOffset = 41;
constexpr uint32_t kVersion = 5;
constexpr uint64_t kTrailerBytes = 5;
constexpr std::string_view kPropertiesKey = "rocksdb.properties";

class TableTail {
 public:
  TableTail(const rocksdb::FSRandomAccessFile& file, uint64_t size) : file_(file), size_(size) {}

  // It is also false after a failed read.
  bool IsSound() {
    if (size_ < kFooterBytes) return false;
    const auto footer = Read({size_ - kFooterBytes, kFooterBytes});
    if (!footer || footer->front() != rocksdb::kXXH3) return false;
    if (GetLittle<uint32_t>(footer->data() + kVersionOffset) != kVersion) return false;
    std::string_view rest = std::string_view(*footer).substr(1);
    const auto metaindex = ReadBlock(TakeExtent(rest));
    if (!metaindex || !TakeExtent(rest)) return false;
    // The metaindex stores each key whole, with its value behind it.
    const size_t key = metaindex->find(kPropertiesKey);
    if (key == std::string::npos) return false;
    rest = std::string_view(*metaindex).substr(key + kPropertiesKey.size());
    return ReadBlock(TakeExtent(rest)).has_value();
  }

  const rocksdb::IOStatus& read_status() const { return read_status_; }

 private:
  struct Extent {
    uint64_t offset = 0;
    uint64_t size = 0;
  };

  std::optional<Extent> TakeExtent(std::string_view& bytes) const {
    Extent extent;
    if (!TakeVarint(&bytes, &extent.offset) || !TakeVarint(&bytes, &extent.size)) return {};
    if (extent.offset > size_ || extent.size > size_ - extent.offset) return {};
    return extent;
  }

  std::optional<std::string> Read(Extent extent) {
    std::string scratch(extent.size, '\0');
    rocksdb::Slice bytes;
    read_status_ = file_.Read(extent.offset, extent.size, {}, &bytes, scratch.data(), nullptr);
    if (!read_status_.ok() || bytes.size() != extent.size) return {};
    return bytes.ToString();
  }

  // Neither block is ever compressed, so its checksum is the lower half of its hash.
  std::optional<std::string> ReadBlock(std::optional<Extent> extent) {
    if (!extent) return {};
    auto block = Read({extent->offset, extent->size + kTrailerBytes});
    if (!block || (*block)[extent->size] != rocksdb::kNoCompression) return {};
    const auto checksum = static_cast<uint32_t>(XXH3_64bits(block->data(), extent->size));
    if (GetLittle<uint32_t>(block->data() + extent->size + 1) != checksum) return {};
    return block;
  }

  const rocksdb::FSRandomAccessFile& file_;
  const uint64_t size_;
  rocksdb::IOStatus read_status_;
};

bool IsIncoming(std::string_view path) {
  return path.substr(path.rfind('/') + 1).starts_with(kIncomingPrefix);
}

// The checksums of the whole file are verified first, so a later error is most likely transient. A
// second try then keeps RocksDB from aborting before it can report the first.
class IncomingFile : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  IncomingFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::atomic<bool>* has_failed)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), has_failed_(has_failed) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* bytes, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (target()->Read(offset, size, options, bytes, scratch, debug).ok())
      return rocksdb::IOStatus::OK();
    *has_failed_ = true;
    return target()->Read(offset, size, options, bytes, scratch, debug);
  }

 private:
  std::atomic<bool>* const has_failed_;
};

class TableGuard : public rocksdb::FileSystemWrapper {
 public:
  TableGuard(const std::shared_ptr<rocksdb::FileSystem>& fs, const std::atomic<bool>* keep_tables)
      : FileSystemWrapper(fs), keep_tables_(keep_tables) {}
  const char* Name() const override { return "KeelsonTableGuard"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok() && IsIncoming(path))
      *file = std::make_unique<IncomingFile>(std::move(*file), &has_incoming_failed_);
    if (!status.ok() || !path.ends_with(".sst")) return status;
    uint64_t size = 0;
    status = target()->GetFileSize(path, {}, &size, debug);
    if (!status.ok()) return status;
    TableTail tail(**file, size);
    if (tail.IsSound() || !tail.read_status().ok()) return tail.read_status();
    return rocksdb::IOStatus::Corruption("the footer or the properties are damaged", path);
  }

  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    if (has_incoming_failed_ && IsIncoming(from))
      return rocksdb::IOStatus::IOError("a new table could not be read back", from);
    return target()->LinkFile(from, to, options, debug);
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (*keep_tables_ && path.ends_with(".sst")) return rocksdb::IOStatus::OK();
    if (MayBeCurrentManifest(path)) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(path, options, debug);
  }

 private:
  bool MayBeCurrentManifest(const std::string& path) const {
    const size_t name = path.rfind('/') + 1;
    if (!std::string_view(path).substr(name).starts_with("MANIFEST-")) return false;
    std::string current;
    const rocksdb::IOStatus status =
        rocksdb::ReadFileToString(target(), path.substr(0, name) + "CURRENT", &current);
    return status.ok() ? current == path.substr(name) + "\n" : !status.IsPathNotFound();
  }

  const std::atomic<bool>* const keep_tables_;
  std::atomic<bool> has_incoming_failed_{false};
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> GuardTables(const std::shared_ptr<rocksdb::FileSystem>& fs,
                                                 const std::atomic<bool>* keep_tables) {
  return std::make_shared<TableGuard>(fs, keep_tables);
}

}  // namespace keelson::storage
