#include "server/znodes/path.h"

#include <algorithm>
#include <cstdint>

#include "base/utf8.h"

namespace keelson::server::zookeeper {
namespace {

// ZooKeeper checks UTF-16, so it refuses all characters beyond U+FFFF as surrogates.
bool IsAllowedCharacter(std::string_view bytes) {
  const auto at = [bytes](size_t index) { return static_cast<uint8_t>(bytes[index]); };
  if (bytes.size() == 1) return at(0) >= 0x20 && at(0) != 0x7f;
  if (bytes.size() == 2) return at(0) != 0xc2 || at(1) >= 0xa0;
  if (bytes.size() != 3) return false;
  const int character = (at(0) & 0x0f) << 12 | (at(1) & 0x3f) << 6 | (at(2) & 0x3f);
  return character < 0xd800 || (character > 0xf8ff && character < 0xfff0);
}

bool IsValidName(std::string_view name) {
  if (name.empty() || name == "." || name == "..") return false;
  while (!name.empty()) {
    const size_t length = static_cast<uint8_t>(name[0]) < 0x80 ? 1 : Utf8Length(name);
    if (!IsAllowedCharacter(name.substr(0, length))) return false;
    name.remove_prefix(length);
  }
  return true;
}

}  // namespace

bool IsFixedPath(std::string_view path) {
  return std::find(kFixedPaths.begin(), kFixedPaths.end(), path) != kFixedPaths.end();
}

bool IsValidPath(std::string_view path) {
  if (path == "/") return true;
  if (!path.starts_with('/')) return false;
  while (!path.empty()) {
    const size_t end = std::min(path.find('/', 1), path.size());
    if (!IsValidName(path.substr(1, end - 1))) return false;
    path.remove_prefix(end);
  }
  return true;
}

std::string_view ParentOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace keelson::server::zookeeper
