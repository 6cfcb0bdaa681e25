#include "kvctl/apps/former_name.h"

#include <sys/stat.h>

#include <array>

#include "absl/strings/str_cat.h"
#include "base/os.h"

namespace keelson::kvctl {
namespace {

// `cp -a` copies attributes, but a copy is another project. So the name includes the inode.
std::string NameAttributeOf(const std::string& directory) {
  struct stat facts {};
  const bool exists = stat(directory.c_str(), &facts) == 0;
  return absl::StrCat("user.keelson.application.", exists ? facts.st_ino : 0);
}

}  // namespace

std::optional<std::string> ReadFormerName(const std::string& directory) {
  std::array<char, 256> name{};
  const ssize_t size = os::GetAttribute(directory.c_str(), NameAttributeOf(directory).c_str(), name,
                                        os::Links::kFollow);
  if (size <= 0) return std::nullopt;
  return std::string(name.data(), static_cast<size_t>(size));
}

void RememberName(const std::string& directory, const std::string& app) {
  if (ReadFormerName(directory) == app) return;
  os::SetAttribute(directory.c_str(), NameAttributeOf(directory).c_str(), app);
}

void ForgetName(const std::string& directory, const std::string& app) {
  if (ReadFormerName(directory) != app) return;
  os::RemoveAttribute(directory.c_str(), NameAttributeOf(directory).c_str());
}

}  // namespace keelson::kvctl
