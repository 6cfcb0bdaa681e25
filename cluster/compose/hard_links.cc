#include "cluster/compose/hard_links.h"

#include <sys/stat.h>

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::compose {
namespace {

std::optional<std::string> HardLinkWarningOf(const Mount& mount) {
  using Walk = std::filesystem::recursive_directory_iterator;
  std::map<std::pair<dev_t, ino_t>, std::string> seen;
  std::error_code error;
  for (Walk walk(mount.local, std::filesystem::directory_options::skip_permission_denied, error);
       !error && walk != Walk(); walk.increment(error)) {
    const std::string name = walk->path().filename();
    // Package managers link files to save space, and never write through those links.
    if (name.starts_with('.') || name == "node_modules") walk.disable_recursion_pending();
    struct stat file {};
    if (lstat(walk->path().c_str(), &file) != 0 || !S_ISREG(file.st_mode) || file.st_nlink < 2)
      continue;
    const std::string path = mount.path / walk->path().lexically_relative(mount.local);
    const auto [first, is_new] = seen.try_emplace({file.st_dev, file.st_ino}, path);
    if (is_new) continue;
    return absl::StrCat("Warning: ", first->second, " and ", path,
                        " are hard links, which are sent as separate files; use a symbolic link ",
                        "if a write to one must reach the other");
  }
  return std::nullopt;
}

}  // namespace

std::vector<std::string> HardLinkWarnings(const std::vector<Mount>& mounts) {
  std::vector<std::string> warnings;
  std::set<std::string> searched;
  for (const Mount& mount : mounts) {
    if (!mount.is_writable || !searched.insert(mount.local).second) continue;
    if (auto warning = HardLinkWarningOf(mount)) warnings.push_back(*std::move(warning));
  }
  return warnings;
}

}  // namespace keelson::compose
