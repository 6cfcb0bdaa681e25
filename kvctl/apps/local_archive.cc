#include "kvctl/apps/local_archive.h"

#include <archive.h>
#include <archive_entry.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl {
namespace {

struct FreeArchive {
  void operator()(archive* one) const { archive_free(one); }
};
struct FreeEntry {
  void operator()(archive_entry* one) const { archive_entry_free(one); }
};
using ArchivePtr = std::unique_ptr<archive, FreeArchive>;
using EntryPtr = std::unique_ptr<archive_entry, FreeEntry>;

absl::Status Failure(archive* one, const std::string& what) {
  const char* const why = archive_error_string(one);
  return absl::FailedPreconditionError(absl::StrCat(what, ": ", why != nullptr ? why : "failed"));
}

la_ssize_t OnWrite(archive*, void* take, const void* bytes, size_t size) {
  const auto& function = *static_cast<const std::function<bool(std::string_view)>*>(take);
  return function({static_cast<const char*>(bytes), size}) ? static_cast<la_ssize_t>(size) : -1;
}

absl::Status CopyData(archive* from, archive* to) {
  std::array<char, 65536> part;
  while (true) {
    const la_ssize_t count = archive_read_data(from, part.data(), part.size());
    if (count == 0) return absl::OkStatus();
    if (count < 0) return Failure(from, "can't read");
    if (archive_write_data(to, part.data(), static_cast<size_t>(count)) < 0) {
      return Failure(to, "can't write");
    }
  }
}

// Replaces the prefix `path` of `entry` by `name`.
std::string Renamed(const std::string& path, const std::string& entry, const std::string& name) {
  std::string rest = entry.substr(std::min(path.size(), entry.size()));
  while (absl::StartsWith(rest, "/")) rest.erase(0, 1);
  if (rest.empty()) return name.empty() ? "." : name;
  return name.empty() ? rest : absl::StrCat(name, "/", rest);
}

// Gives the parts of an archive to libarchive one by one.
struct Reader {
  const std::function<absl::StatusOr<std::string>()>& next;
  std::string part = {};
  absl::Status status = {};

  static la_ssize_t OnRead(archive*, void* self, const void** bytes) {
    auto* const reader = static_cast<Reader*>(self);
    auto part = reader->next();
    if (!part.ok()) {
      reader->status = part.status();
      return -1;
    }
    reader->part = *std::move(part);
    *bytes = reader->part.data();
    return static_cast<la_ssize_t>(reader->part.size());
  }
};

// Changes the working directory while it exists. libarchive refuses symbolic links in the paths
// that it writes, but the path of the target directory may have some.
class WorkingDirectory {
 public:
  explicit WorkingDirectory(const std::string& path)
      : before_(std::filesystem::current_path(error_)), entered_(chdir(path.c_str()) == 0) {}
  ~WorkingDirectory() { std::filesystem::current_path(before_, error_); }
  WorkingDirectory(const WorkingDirectory&) = delete;
  WorkingDirectory& operator=(const WorkingDirectory&) = delete;
  bool entered() const { return entered_; }

 private:
  std::error_code error_;
  const std::filesystem::path before_;
  const bool entered_;
};

}  // namespace

absl::Status PackFiles(const std::string& path, const std::string& name,
                       const std::function<bool(std::string_view)>& take) {
  const ArchivePtr disk(archive_read_disk_new());
  const ArchivePtr out(archive_write_new());
  archive_read_disk_set_standard_lookup(disk.get());
  archive_write_set_format_pax_restricted(out.get());
  archive_write_set_bytes_in_last_block(out.get(), 1);
  auto* const function = const_cast<std::function<bool(std::string_view)>*>(&take);
  archive_write_open(out.get(), function, nullptr, OnWrite, nullptr);
  if (archive_read_disk_open(disk.get(), path.c_str()) != ARCHIVE_OK) {
    return Failure(disk.get(), path);
  }
  while (true) {
    const EntryPtr entry(archive_entry_new());
    const int got = archive_read_next_header2(disk.get(), entry.get());
    if (got == ARCHIVE_EOF) break;
    if (got < ARCHIVE_WARN) return Failure(disk.get(), path);
    archive_read_disk_descend(disk.get());
    const std::string from = archive_entry_pathname(entry.get());
    archive_entry_set_pathname(entry.get(), Renamed(path, from, name).c_str());
    if (archive_write_header(out.get(), entry.get()) < ARCHIVE_WARN) {
      return Failure(out.get(), from);
    }
    if (archive_entry_size(entry.get()) == 0) continue;
    if (absl::Status status = CopyData(disk.get(), out.get()); !status.ok()) return status;
  }
  if (archive_write_close(out.get()) != ARCHIVE_OK) return Failure(out.get(), path);
  return absl::OkStatus();
}

absl::Status UnpackFiles(const std::function<absl::StatusOr<std::string>()>& next,
                         const std::string& directory, const std::string& name, Owners owners) {
  constexpr int kHow = ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_PERM |
                       ARCHIVE_EXTRACT_SECURE_SYMLINKS | ARCHIVE_EXTRACT_SECURE_NODOTDOT |
                       ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS;
  const WorkingDirectory inside(directory);
  if (!inside.entered()) return absl::NotFoundError(absl::StrCat(directory, " is not a directory"));
  Reader reader{next};
  const ArchivePtr in(archive_read_new());
  const ArchivePtr disk(archive_write_disk_new());
  archive_read_support_format_tar(in.get());
  archive_write_disk_set_options(disk.get(),
                                 kHow | (owners == Owners::kKeep ? ARCHIVE_EXTRACT_OWNER : 0));
  std::string first;
  archive_entry* entry = nullptr;
  int got = archive_read_open(in.get(), &reader, nullptr, Reader::OnRead, nullptr);
  if (got == ARCHIVE_OK) got = archive_read_next_header(in.get(), &entry);
  for (; got != ARCHIVE_EOF; got = archive_read_next_header(in.get(), &entry)) {
    if (!reader.status.ok()) return reader.status;
    if (got < ARCHIVE_WARN) return Failure(in.get(), "the archive");
    const std::string from = archive_entry_pathname(entry);
    if (first.empty()) first = from.substr(0, from.find('/'));
    if (!name.empty()) {
      archive_entry_set_pathname(entry, Renamed(first, from, name).c_str());
      if (const char* const other = archive_entry_hardlink(entry)) {
        archive_entry_set_hardlink(entry, Renamed(first, other, name).c_str());
      }
    }
    if (archive_write_header(disk.get(), entry) < ARCHIVE_WARN) return Failure(disk.get(), from);
    if (archive_entry_size(entry) != 0) {
      if (absl::Status status = CopyData(in.get(), disk.get()); !status.ok()) return status;
    }
    // An owner that cannot be set is only a warning to libarchive.
    if (owners == Owners::kKeep && archive_write_finish_entry(disk.get()) != ARCHIVE_OK)
      return Failure(disk.get(), from);
  }
  if (!reader.status.ok()) return reader.status;
  return archive_write_close(disk.get()) == ARCHIVE_OK ? absl::OkStatus()
                                                       : Failure(disk.get(), directory);
}

absl::Status NestArchive(const std::function<absl::StatusOr<std::string>()>& next,
                         const std::string& name,
                         const std::function<bool(std::string_view)>& take) {
  Reader reader{next};
  const ArchivePtr in(archive_read_new());
  const ArchivePtr out(archive_write_new());
  archive_read_support_format_tar(in.get());
  archive_read_support_filter_all(in.get());
  archive_write_set_format_pax_restricted(out.get());
  auto* const function = const_cast<std::function<bool(std::string_view)>*>(&take);
  archive_write_open(out.get(), function, nullptr, OnWrite, nullptr);
  archive_entry* entry = nullptr;
  int got = archive_read_open(in.get(), &reader, nullptr, Reader::OnRead, nullptr);
  if (got == ARCHIVE_OK) got = archive_read_next_header(in.get(), &entry);
  for (; got != ARCHIVE_EOF; got = archive_read_next_header(in.get(), &entry)) {
    if (got < ARCHIVE_WARN) return Failure(in.get(), "the archive");
    const std::string from = archive_entry_pathname(entry);
    archive_entry_set_pathname(entry, Renamed("", from, name).c_str());
    if (const char* const other = archive_entry_hardlink(entry))
      archive_entry_set_hardlink(entry, Renamed("", other, name).c_str());
    if (archive_write_header(out.get(), entry) < ARCHIVE_WARN) return Failure(out.get(), from);
    if (absl::Status status = CopyData(in.get(), out.get()); !status.ok()) return status;
  }
  return archive_write_close(out.get()) == ARCHIVE_OK ? absl::OkStatus() : Failure(out.get(), name);
}

}  // namespace keelson::kvctl
