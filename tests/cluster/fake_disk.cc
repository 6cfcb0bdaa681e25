#include "tests/cluster/fake_disk.h"

#include <utility>

namespace keelson::testing {
namespace {

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  return path == directory || path.starts_with(directory + "/");
}

}  // namespace

absl::Status FakeDisk::Create(const std::string& path, Entry entry) {
  if (full_ && !IsAtOrBelow(path, kMemory)) {
    ++failed_writes_;
    return absl::FailedPreconditionError(path + ": No space left on device");
  }
  for (size_t end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
    if (entries_[path.substr(0, end)].kind != Entry::Kind::kDirectory) {
      return absl::FailedPreconditionError(path + ": Not a directory");
    }
  }
  entries_[path] = std::move(entry);
  return absl::OkStatus();
}

absl::StatusOr<std::string> FakeDisk::Read(const std::string& path) const {
  const auto found = entries_.find(path);
  if (found == entries_.end()) return absl::NotFoundError(path + ": No such file or directory");
  if (found->second.kind == Entry::Kind::kDirectory) {
    return absl::FailedPreconditionError(path + ": Is a directory");
  }
  if (found->second.kind != Entry::Kind::kLink) return found->second.content;
  return Read(path.substr(0, path.rfind('/') + 1) + found->second.content);
}

std::vector<std::string> FakeDisk::List(const std::string& directory) const {
  std::vector<std::string> names;
  for (const auto& [path, entry] : entries_) {
    const size_t slash = path.rfind('/');
    if (path.compare(0, slash, directory) == 0) names.push_back(path.substr(slash + 1));
  }
  return names;
}

absl::StatusOr<bool> FakeDisk::IsInMemory(const std::string& directory) const {
  if (!Exists(directory)) return absl::FailedPreconditionError(directory + ": No such directory");
  return IsAtOrBelow(directory, kMemory);
}

std::optional<std::string> FakeDisk::MountPointOf(const std::string& path) const {
  if (!Exists(path)) return std::nullopt;
  return mounted_ && (path + "/").starts_with(*mounted_ + "/") ? *mounted_ : "/";
}

absl::Status FakeDisk::Write(const std::string& path, std::string_view text,
                             const agent::Ownership& owner) {
  return Create(path, {Entry::Kind::kFile, std::string(text), owner});
}

absl::Status FakeDisk::WriteEvenIfFull(const std::string& path, std::string_view text,
                                       const agent::Ownership& owner) {
  const bool was_full = std::exchange(full_, full_ && !has_spare_);
  absl::Status written = Write(path, text, owner);
  full_ = was_full;
  return written;
}

absl::Status FakeDisk::WriteUnsynced(const std::string& path, std::string_view text) {
  return Create(path, {Entry::Kind::kUnsyncedFile, std::string(text), {}});
}

absl::Status FakeDisk::MakeDirectory(const std::string& path, const agent::Ownership& owner) {
  return Create(path, {.owner = owner});
}

absl::Status FakeDisk::MakeLink(const std::string& path, const std::string& target,
                                const agent::Ownership& owner) {
  if (Exists(path)) return absl::FailedPreconditionError(path + ": File exists");
  return Create(path, {Entry::Kind::kLink, target, owner});
}

absl::Status FakeDisk::Rename(const std::string& from, const std::string& to) {
  if (!Exists(from)) return absl::FailedPreconditionError(to + ": No such file or directory");
  if (!List(to).empty()) return absl::FailedPreconditionError(to + ": Directory not empty");
  std::map<std::string, Entry> moved;
  for (const auto& [path, entry] : entries_) {
    if (IsAtOrBelow(path, from)) moved[to + path.substr(from.size())] = entry;
  }
  RemoveAll(from);
  for (auto& [path, entry] : moved) entries_[path] = std::move(entry);
  return absl::OkStatus();
}

void FakeDisk::RemoveAll(const std::string& path) {
  std::erase_if(entries_, [&path](const auto& entry) { return IsAtOrBelow(entry.first, path); });
}

bool FakeDisk::Dangles(const std::string& path) const {
  const auto found = entries_.find(path);
  return found != entries_.end() && found->second.kind == Entry::Kind::kLink &&
         !Exists(found->second.content);
}

void FakeDisk::Flush() {
  for (auto& [path, entry] : entries_) {
    if (entry.kind == Entry::Kind::kUnsyncedFile) entry.kind = Entry::Kind::kFile;
  }
}

void FakeDisk::AddDirectory(const std::string& path) {
  const bool was_full = std::exchange(full_, false);
  if (!Exists(path)) Create(path, {}).IgnoreError();
  full_ = was_full;
}

std::optional<int64_t> FakeDisk::InodeOf(const std::string& path) const {
  if (!Exists(path)) return std::nullopt;
  int64_t& inode = entries_.at(path).inode;
  if (inode == 0) inode = ++last_inode_;
  return inode;
}

std::map<std::string, std::string> FakeDisk::FilesEndingIn(std::string_view suffix) const {
  std::map<std::string, std::string> files;
  for (const auto& [path, entry] : entries_) {
    if (entry.kind != Entry::Kind::kDirectory && path.ends_with(suffix))
      files[path] = entry.content;
  }
  return files;
}

void FakeDisk::LosePower() {
  RemoveAll(kMemory);
  std::erase_if(entries_,
                [](const auto& entry) { return entry.second.kind == Entry::Kind::kUnsyncedFile; });
}

}  // namespace keelson::testing
