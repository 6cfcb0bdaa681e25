#include "cluster/model/platform.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"

namespace keelson::model {
namespace {

// The engine reports the kernel's name of an architecture, and images have Go's.
std::string ImageArchitecture(absl::string_view written) {
  std::string name(absl::StripAsciiWhitespace(written));
  if (name == "x86_64" || name == "x86-64") return "amd64";
  if (name == "aarch64") return "arm64";
  if (name == "i386" || name == "i686") return "386";
  if (name == "loongarch64") return "loong64";
  if (name.starts_with("armv") || name == "armhf" || name == "armel") return "arm";
  return name;
}

bool Emulates(const HostView& host, const std::string& architecture) {
  const auto label = host.settings.labels.find(kEmulatesLabel);
  if (label == host.settings.labels.end()) return false;
  const std::vector<std::string> names = absl::StrSplit(label->second, ',');
  return absl::c_any_of(names,
                        [&](const auto& name) { return ImageArchitecture(name) == architecture; });
}

}  // namespace

std::string PlatformOf(const EngineFacts& engine) {
  return absl::StrCat(engine.os, "/", ImageArchitecture(engine.architecture));
}

bool RunsPlatform(const HostView& host, const std::string& platform) {
  KEELSON_CHECK(host.info && host.info->engine, "the host has reported its engine");
  const EngineFacts& engine = *host.info->engine;
  const std::vector<std::string> parts = absl::StrSplit(platform, '/');
  if (parts.size() == 1 && parts[0] == engine.os) return true;
  if (parts.size() > 1 && parts[0] != engine.os) return false;
  const std::string needed = ImageArchitecture(parts[parts.size() > 1 ? 1 : 0]);
  const std::string own = ImageArchitecture(engine.architecture);
  return needed == own || (own == "amd64" && needed == "386") ||
         (own == "arm64" && needed == "arm") || Emulates(host, needed);
}

bool RunsImage(const HostView& host, const StringList& platforms) {
  return platforms.empty() || absl::c_any_of(platforms, [&host](const std::string& platform) {
           return RunsPlatform(host, platform);
         });
}

}  // namespace keelson::model
