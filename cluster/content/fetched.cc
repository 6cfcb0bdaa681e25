// Remembers which files users have downloaded, so that a stale copy is not taken for a new file.
#include <utility>

#include "absl/strings/escaping.h"
#include "base/try.h"
#include "cluster/content/directory.h"
#include "cluster/content/state.h"

namespace keelson::content {
namespace {

constexpr size_t kMaxFetched = 100'000;

// Skips the entries that vanish or cannot be read, because containers keep running.
std::vector<std::string> UndeliveredFiles(const Directory& volume, const std::string& top,
                                          const Manifest& delivered) {
  std::vector<std::string> files;
  std::vector<std::string> pending = {top};
  while (!pending.empty() && files.size() < kMaxFetched) {
    const std::string path = std::move(pending.back());
    pending.pop_back();
    const std::optional<Found> found = volume.Stat(path).value_or(std::nullopt);
    if (found && found->entry.is_directory()) {
      for (const std::string& name : volume.List(path).value_or(std::vector<std::string>()))
        pending.push_back(Join(path, name));
    } else if (found && !delivered.contains(path)) {
      files.push_back(absl::CEscape(path));
    }
  }
  return files;
}

}  // namespace

absl::Status Store::NoteFetch(const std::string& volume, const std::string& path) {
  if (!IsInnerPath(path)) return absl::InvalidArgumentError(path + " is outside of " + volume);
  const std::lock_guard lock(MutexOf(volume));
  auto state = Load(volume);
  KEELSON_TRY_VALUE(delivered, state.ok() ? ReadManifest(state->delivered) : state.status());
  std::vector<std::string> files = UndeliveredFiles(Directory(VolumePath(volume)), path, delivered);
  if (files.empty()) return absl::OkStatus();
  const std::set<std::string> present(files.begin(), files.end());
  for (std::string& earlier : state->fetched) {
    if (files.size() < kMaxFetched && !present.contains(earlier))
      files.push_back(std::move(earlier));
  }
  state->fetched = std::move(files);
  return Save(volume, *state);
}

}  // namespace keelson::content
