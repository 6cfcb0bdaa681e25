// Removes the blobs that no delivery needs any more.
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/content/directory.h"
#include "cluster/content/state.h"

namespace keelson::content {

void Store::SweepVolume(const std::string& volume, absl::Time now) {
  const std::lock_guard lock(MutexOf(volume));
  const Blobs blobs = BlobsOf(volume);
  const auto state = Load(volume);
  const auto names = Directory(blobs.directory()).List("");
  if (!state.ok() || !names.ok()) return;
  std::set<std::string> manifests(state->history.begin(), state->history.end());
  for (const auto& [key, manifest] : state->mounts) manifests.insert(manifest);
  std::set<std::string> needed = manifests;
  for (const std::string& digest : manifests) {
    const auto manifest = IsDigest(digest) ? ReadWanted(blobs, digest, "") : Manifest();
    if (!manifest.ok() && !absl::IsNotFound(manifest.status())) return;
    for (const auto& [path, entry] : manifest.value_or(Manifest())) needed.insert(entry.value);
  }
  for (const std::string& name : *names) {
    const std::string path = Join(blobs.directory(), name);
    struct stat facts {};
    if (!needed.contains(name) && stat(path.c_str(), &facts) == 0 &&
        absl::FromTimeT(facts.st_mtime) + kUploadLifetime < now) {
      unlink(path.c_str());
    }
  }
}

void Store::Sweep(absl::Time now) {
  const auto volumes = Directory(directory_ + "/content").List("");
  if (!volumes.ok()) return;
  for (const std::string& volume : *volumes) SweepVolume(volume, now);
}

}  // namespace keelson::content
