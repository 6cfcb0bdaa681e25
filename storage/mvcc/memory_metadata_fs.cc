#include "storage/mvcc/memory_metadata_fs.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rocksdb/env.h"
#include "storage/mvcc/rocks_fs.h"

namespace keelson::storage {
namespace {

class MemoryMetadataFs : public rocksdb::FileSystemWrapper {
 public:
  using Debug = rocksdb::IODebugContext;
  using Io = rocksdb::IOOptions;
  using Result = rocksdb::IOStatus;

  MemoryMetadataFs(const std::shared_ptr<rocksdb::FileSystem>& disk, std::string dir)
      : FileSystemWrapper(disk), dir_(std::move(dir)) {}
  const char* Name() const override { return "KeelsonMemoryMetadata"; }

  Result Load() {
    std::vector<std::string> names;
    Result result = target()->GetChildren(dir_, {}, &names, nullptr);
    for (const std::string& name : names) {
      if (name != "CURRENT" && name != "IDENTITY" && !name.starts_with("MANIFEST-")) continue;
      const std::string path = JoinPath(dir_, name);
      if (result.ok()) result = Copy(*target(), path, memory(), path);
    }
    return result;
  }

  Result NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSSequentialFile>* file,
                           Debug* debug) override {
    return Holder(path).NewSequentialFile(path, options, file, debug);
  }
  Result NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                             Debug* debug) override {
    return Holder(path).NewRandomAccessFile(path, options, file, debug);
  }
  Result NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                         std::unique_ptr<rocksdb::FSWritableFile>* file, Debug* debug) override {
    if (IsTable(path)) return Result::NoSpace("the store was opened on a full disk", path);
    return Holder(path).NewWritableFile(path, options, file, debug);
  }
  Result FileExists(const std::string& path, const Io& io, Debug* debug) override {
    return Holder(path).FileExists(path, io, debug);
  }
  Result GetFileSize(const std::string& path, const Io& io, uint64_t* size, Debug* debug) override {
    return Holder(path).GetFileSize(path, io, size, debug);
  }
  Result RenameFile(const std::string& from, const std::string& to, const Io& io,
                    Debug* debug) override {
    return Holder(from).RenameFile(from, to, io, debug);
  }
  Result LinkFile(const std::string& from, const std::string& to, const Io& io,
                  Debug* debug) override {
    if (IsMetadata(from)) return Copy(memory(), from, Holder(to), to);
    return target()->LinkFile(from, to, io, debug);
  }
  // The MANIFEST on the disk may still name the table.
  Result DeleteFile(const std::string& path, const Io& io, Debug* debug) override {
    return IsTable(path) ? Result::OK() : Holder(path).DeleteFile(path, io, debug);
  }
  Result GetChildren(const std::string& dir, const Io& io, std::vector<std::string>* names,
                     Debug* debug) override {
    Result result = Holder(dir).GetChildren(dir, io, names, debug);
    if (!result.ok() || dir != dir_) return result;
    std::erase_if(*names, [this](const std::string& n) { return !IsTable(JoinPath(dir_, n)); });
    std::vector<std::string> metadata;
    result = memory().GetChildren(dir, io, &metadata, debug);
    names->insert(names->end(), metadata.begin(), metadata.end());
    return result;
  }
  // The member's own lock covers the directory.
  Result LockFile(const std::string& path, const Io& io, rocksdb::FileLock** lock,
                  Debug* debug) override {
    return memory().LockFile(path, io, lock, debug);
  }
  Result UnlockFile(rocksdb::FileLock* lock, const Io& io, Debug* debug) override {
    return memory().UnlockFile(lock, io, debug);
  }

 private:
  static Result Copy(rocksdb::FileSystem& source, const std::string& from,
                     rocksdb::FileSystem& destination, const std::string& to) {
    std::string bytes;
    Result result = rocksdb::ReadFileToString(&source, from, &bytes);
    if (!result.ok()) return result;
    return rocksdb::WriteStringToFile(&destination, bytes, to, /*should_sync=*/true);
  }

  bool IsInStore(const std::string& path) const { return path.starts_with(dir_ + "/"); }
  bool IsTable(const std::string& path) const { return IsInStore(path) && path.ends_with(".sst"); }
  bool IsMetadata(const std::string& path) const { return IsInStore(path) && !IsTable(path); }
  rocksdb::FileSystem& memory() const { return *memory_->GetFileSystem(); }
  rocksdb::FileSystem& Holder(const std::string& path) const {
    return IsMetadata(path) ? memory() : *target();
  }

  const std::string dir_;
  const std::unique_ptr<rocksdb::Env> memory_{rocksdb::NewMemEnv(rocksdb::Env::Default())};
};

}  // namespace

absl::StatusOr<std::shared_ptr<rocksdb::FileSystem>> MakeMemoryMetadataFileSystem(
    const std::shared_ptr<rocksdb::FileSystem>& disk, const std::string& dir) {
  auto fs = std::make_shared<MemoryMetadataFs>(disk, dir);
  const absl::Status status = FromRocks(fs->Load(), absl::StrCat("store ", dir, ": open"));
  if (!status.ok()) return status;
  return fs;
}

}  // namespace keelson::storage
