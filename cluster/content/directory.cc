#include "cluster/content/directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <climits>
#include <cstdio>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/os.h"
#include "base/try.h"

namespace keelson::content {
namespace {

constexpr char kPartialName[] = ".keelson-partial";

// The name of `path` in the directory ParentOf(path).
std::string LastName(const std::string& path) { return path.empty() ? "." : NameOf(path); }

Found FoundOf(const struct stat& facts) {
  Found found;
  found.entry.owner = {facts.st_mode & 07777, facts.st_uid, facts.st_gid};
  if (S_ISDIR(facts.st_mode)) return found;
  found.entry.kind = S_ISLNK(facts.st_mode) ? Entry::Kind::kLink : Entry::Kind::kFile;
  if (S_ISREG(facts.st_mode)) found.entry.size = static_cast<uint64_t>(facts.st_size);
  if (S_ISREG(facts.st_mode) || S_ISLNK(facts.st_mode)) {
    found.version = absl::StrCat(facts.st_ino, " ", facts.st_size, " ", os::ChangedAt(facts).tv_sec,
                                 " ", os::ChangedAt(facts).tv_nsec);
  }
  return found;
}

absl::Status ChangedMeanwhile(const std::string& path) {
  return absl::AbortedError(path + " changed while it was being updated");
}

}  // namespace

OwnedFd Directory::OpenDirectory(const std::string& path) const {
  KEELSON_CHECK(IsInnerPath(path), "a path is validated where it enters the program");
  const int flags = os::kPathOnly | O_DIRECTORY | O_CLOEXEC;
  OwnedFd at(open(root_.c_str(), flags));
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (at.ok()) at = OwnedFd(openat(at.get(), std::string(name).c_str(), flags | O_NOFOLLOW));
  }
  return at;
}

OwnedFd Directory::Open(const std::string& path, int flags) const {
  OwnedFd parent = OpenDirectory(ParentOf(path));
  if (!parent.ok()) return parent;
  return OwnedFd(openat(parent.get(), LastName(path).c_str(),
                        flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
}

absl::StatusOr<std::optional<Found>> Directory::Stat(const std::string& path) const {
  const OwnedFd parent = OpenDirectory(ParentOf(path));
  struct stat facts {};
  if (!parent.ok() ||
      fstatat(parent.get(), LastName(path).c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
    if (errno == ENOENT || errno == ENOTDIR || errno == ELOOP) return std::nullopt;
    return Error(path);
  }
  Found found = FoundOf(facts);
  if (found.entry.kind != Entry::Kind::kLink) return found;
  std::array<char, PATH_MAX> target{};
  const ssize_t size =
      readlinkat(parent.get(), LastName(path).c_str(), target.data(), target.size());
  if (size < 0) return Error(path);
  found.entry.value.assign(target.data(), static_cast<size_t>(size));
  return found;
}

absl::StatusOr<std::optional<Found>> Directory::Look(const std::string& path,
                                                     const Sink& sink) const {
  auto found = Stat(path);
  if (!found.ok() || !*found || !(*found)->entry.is_file() || (*found)->version.empty())
    return found;
  const OwnedFd file = Open(path, O_RDONLY);
  if (!file.ok()) return Error(path);
  const auto digest = ReadParts(file, Join(root_, path), [&sink](std::string_view part) {
    return sink ? sink(part) : absl::OkStatus();
  });
  if (!digest.ok()) return digest.status();
  (*found)->entry.value = *digest;
  return found;
}

absl::StatusOr<std::vector<std::string>> Directory::List(const std::string& path) const {
  OwnedFd directory = Open(path, O_RDONLY | O_DIRECTORY);
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(
      directory.ok() ? fdopendir(directory.get()) : nullptr, closedir);
  if (stream == nullptr) return Error(path);
  directory.Release();
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads this stream.
    const dirent* const next = readdir(stream.get());
    if (next == nullptr) break;
    const std::string name = next->d_name;
    if (name != "." && name != "..") names.push_back(name);
  }
  if (errno != 0) return Error(path);
  return names;
}

absl::Status Directory::CheckUnchanged(const std::string& path, const Found& before) const {
  KEELSON_TRY_VALUE(now, Stat(path));
  const bool same = now && now->version == before.version;
  return same ? absl::OkStatus() : ChangedMeanwhile(Join(root_, path));
}

absl::Status Directory::Fill(const OwnedFd& file, const std::string& path,
                             const Source& source) const {
  if (!file.ok()) return Error(path);
  struct stat before {};
  if (fstat(file.get(), &before) != 0) return Error(path);
  off_t size = 0;
  absl::Status written = source([&](std::string_view part) {
    const bool is_hole =
        size >= before.st_size && part.find_first_not_of('\0') == std::string_view::npos;
    size += static_cast<off_t>(part.size());
    const bool stored = is_hole ? lseek(file.get(), size, SEEK_SET) == size : file.WriteAll(part);
    return stored ? absl::OkStatus() : Error(path);
  });
  if (!written.ok()) return written;
  const bool done = ftruncate(file.get(), size) == 0 && fsync(file.get()) == 0;
  return done ? absl::OkStatus() : Error(path);
}

absl::Status Directory::Make(const std::string& path, const Entry& entry,
                             const Source& source) const {
  if (entry.is_file()) return Fill(Open(path, O_WRONLY | O_CREAT | O_EXCL), path, source);
  const OwnedFd parent = OpenDirectory(ParentOf(path));
  const std::string name = NameOf(path);
  const int made = entry.is_directory()
                       ? mkdirat(parent.get(), name.c_str(), 0700)
                       : symlinkat(entry.value.c_str(), parent.get(), name.c_str());
  return made == 0 ? absl::OkStatus() : Error(path);
}

absl::Status Directory::Put(const std::string& path, const Entry& entry,
                            const std::optional<Found>& before, const Source& source) const {
  const OwnedFd parent = OpenDirectory(ParentOf(path));
  if (!parent.ok()) return Error(path);
  const auto discard = [&parent] {
    if (unlinkat(parent.get(), kPartialName, 0) != 0)
      unlinkat(parent.get(), kPartialName, AT_REMOVEDIR);
  };
  discard();
  const std::string partial = Join(ParentOf(path), kPartialName);
  absl::Status status = Make(partial, entry, source);
  if (status.ok()) status = SetOwner(partial, entry);
  if (status.ok() && before) status = CheckUnchanged(path, *before);
  const std::string name = NameOf(path);
  if (status.ok() && (before ? renameat(parent.get(), kPartialName, parent.get(), name.c_str()) != 0
                             : !os::RenameToNew(parent.get(), kPartialName, name.c_str()))) {
    status = errno == EEXIST ? ChangedMeanwhile(Join(root_, path)) : Error(path);
  }
  if (!status.ok()) discard();
  return status;
}

absl::Status Directory::Overwrite(const std::string& path, const Entry& entry, const Found& before,
                                  const Source& source) const {
  // A source that fails halfway would leave a mixture of both contents.
  absl::Status status = source([](std::string_view) { return absl::OkStatus(); });
  if (status.ok()) status = CheckUnchanged(path, before);
  if (status.ok()) status = Fill(Open(path, O_WRONLY), path, source);
  return status.ok() ? SetOwner(path, entry) : status;
}

absl::Status Directory::Remove(const std::string& path, const Found& before) const {
  KEELSON_TRY(CheckUnchanged(path, before));
  const OwnedFd parent = OpenDirectory(ParentOf(path));
  const int flags = before.entry.is_directory() ? AT_REMOVEDIR : 0;
  if (unlinkat(parent.get(), NameOf(path).c_str(), flags) == 0) return absl::OkStatus();
  return errno == ENOTEMPTY ? ChangedMeanwhile(Join(root_, path)) : Error(path);
}

// The owner comes first, because a new owner clears the set-user-ID bit.
absl::Status Directory::SetOwner(const std::string& path, const Entry& entry) const {
  const auto user = static_cast<uid_t>(entry.owner.uid);
  const auto group = static_cast<gid_t>(entry.owner.gid);
  if (entry.kind == Entry::Kind::kLink) {
    const OwnedFd parent = OpenDirectory(ParentOf(path));
    const bool done = parent.ok() && fchownat(parent.get(), LastName(path).c_str(), user, group,
                                              AT_SYMLINK_NOFOLLOW) == 0;
    return done ? absl::OkStatus() : Error(path);
  }
  const OwnedFd file = Open(path, O_RDONLY);
  const bool done = file.ok() && fchown(file.get(), user, group) == 0 &&
                    fchmod(file.get(), static_cast<mode_t>(entry.owner.mode)) == 0;
  return done ? absl::OkStatus() : Error(path);
}

absl::Status Directory::Sync(const std::string& path) const {
  const OwnedFd directory = Open(path, O_RDONLY | O_DIRECTORY);
  const bool done = directory.ok() ? fsync(directory.get()) == 0 : errno != EIO;
  return done ? absl::OkStatus() : Error(path);
}

absl::StatusOr<Manifest> Scan(const std::string& path,
                              const std::function<void(uint64_t bytes_read)>& progress) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(path, error);
  if (error) return absl::FailedPreconditionError(absl::StrCat(path, ": ", error.message()));
  const Directory parent(real.parent_path());
  uint64_t bytes = 0;
  const Sink count = [&](std::string_view part) {
    progress(bytes += part.size());
    return absl::OkStatus();
  };
  Manifest manifest;
  std::vector<std::string> pending = {""};
  while (!pending.empty()) {
    const std::string inner = std::move(pending.back());
    pending.pop_back();
    KEELSON_TRY_VALUE(found, parent.Look(Join(real.filename(), inner), count));
    if (!found || (found->entry.is_file() && found->entry.value.empty())) continue;
    manifest[inner] = found->entry;
    if (!found->entry.is_directory()) continue;
    KEELSON_TRY_VALUE(names, parent.List(Join(real.filename(), inner)));
    for (const std::string& name : names) pending.push_back(Join(inner, name));
  }
  return manifest;
}

}  // namespace keelson::content
