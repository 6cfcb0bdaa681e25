#include "cluster/content/apply.h"

#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::content {
namespace {

bool WritesFile(const Change& change) {
  return change.kind == Change::Kind::kPut && change.entry.is_file();
}

absl::Status SaveFormerContent(const Change& change, const Directory& volume, const Blobs& blobs) {
  const bool loses_file =
      change.kind != Change::Kind::kSetOwner && change.before && change.before->entry.is_file();
  if (!loses_file || blobs.Claim(change.before->entry.value)) return absl::OkStatus();
  KEELSON_TRY_VALUE(blob, blobs.Create(change.before->entry.value));
  const auto read =
      volume.Look(change.path, [&blob](std::string_view part) { return blob.Append(part); });
  return read.ok() ? blob.Commit() : read.status();
}

absl::Status ApplyChange(const Change& change, const Directory& volume, const Blobs& blobs,
                         const ApplyOptions& options) {
  KEELSON_TRY(SaveFormerContent(change, volume, blobs));
  if (change.kind == Change::Kind::kRemove) return volume.Remove(change.path, *change.before);
  // Prepare has created the volume's own directory since the changes were planned.
  if (change.kind == Change::Kind::kSetOwner || change.path.empty())
    return volume.SetOwner(change.path, change.entry);
  const auto source = [&](const Sink& sink) { return blobs.Read(change.entry.value, sink); };
  if (WritesFile(change) && change.before && change.path == options.mounted)
    return volume.Overwrite(change.path, change.entry, *change.before, source);
  return volume.Put(change.path, change.entry, change.before, source);
}

}  // namespace

std::vector<std::string> MissingBlobs(const std::vector<Change>& changes, const Blobs& blobs) {
  std::set<std::string> missing;
  for (const Change& change : changes) {
    if (WritesFile(change) && !blobs.Claim(change.entry.value)) missing.insert(change.entry.value);
  }
  return {missing.begin(), missing.end()};
}

absl::Status ApplyChanges(const std::vector<Change>& changes, const Directory& volume,
                          const Blobs& blobs, const ApplyOptions& options) {
  std::map<std::string, int> uses;
  std::set<std::string> directories;
  for (const Change& change : changes) {
    if (WritesFile(change)) ++uses[change.entry.value];
    directories.insert(ParentOf(change.path));
  }
  for (const Change& change : changes) {
    KEELSON_TRY(ApplyChange(change, volume, blobs, options));
    if (options.consumes_blobs && WritesFile(change) && --uses[change.entry.value] == 0)
      blobs.Remove(change.entry.value);
  }
  for (const std::string& path : directories) {
    KEELSON_TRY(volume.Sync(path));
  }
  return absl::OkStatus();
}

absl::Status MakeDirectories(const Directory& root, const std::string& path) {
  if (path.empty()) return absl::OkStatus();
  KEELSON_TRY(MakeDirectories(root, ParentOf(path)));
  const auto found = root.Stat(path);
  if (!found.ok() || (*found && (*found)->entry.is_directory())) return found.status();
  if (*found) return absl::FailedPreconditionError(path + " is no longer a directory");
  const absl::Status made = root.Put(path, {.owner = kDefaultOwner}, std::nullopt, nullptr);
  return made.ok() ? root.Sync(ParentOf(path)) : made;
}

absl::Status PrepareMountSource(const Directory& volume, const model::DataContent& content) {
  const auto found = volume.Stat(content.subpath);
  if (!found.ok() || (*found && (*found)->entry.is_file())) return found.status();
  if (!content.is_file) return MakeDirectories(volume, content.subpath);
  return absl::FailedPreconditionError(
      absl::StrCat(content.subpath, " is no longer a file; restore it with `kvctl volume cp`"));
}

}  // namespace keelson::content
