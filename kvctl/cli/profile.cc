#include "kvctl/cli/profile.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/bounded_read.h"
#include "base/text_file.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kMaxFile = 1 << 20;

absl::Status Bad(const std::string& path, size_t line, const std::string& what) {
  return absl::InvalidArgumentError(absl::StrCat(path, ": line ", line, ": ", what));
}

const FlagSpec* FindByName(const std::vector<FlagSpec>& specs, const std::string& name) {
  const auto found = std::find_if(specs.begin(), specs.end(),
                                  [&](const FlagSpec& spec) { return spec.name == name; });
  return found == specs.end() ? nullptr : &*found;
}

// What is wrong with the setting, or "".
std::string Problem(const std::vector<FlagSpec>& specs, const std::string& name,
                    const std::string& value) {
  const FlagSpec* spec = FindByName(specs, name);
  if (spec == nullptr || name == "profile" || name == "context") {
    std::vector<std::string> names;
    for (const FlagSpec& one : specs) {
      if (one.name != "profile" && one.name != "context") names.push_back(one.name);
    }
    return absl::StrCat("\"", name,
                        "\" is not a setting; the settings are: ", absl::StrJoin(names, ", "));
  }
  const auto parsed = ParseFlags({*spec}, {"--" + name + "=" + value});
  return parsed.ok() ? "" : std::string(parsed.status().message());
}

// The value that stands behind the "=": without its quotes, and without a comment behind it.
absl::StatusOr<std::string> ValueOf(absl::string_view text) {
  std::string_view rest(text.data(), text.size());
  std::string value;
  if (rest.starts_with('"')) {
    auto quoted = TakeQuoted(rest);
    if (!quoted.ok()) return quoted;
    value = *std::move(quoted);
  } else if (rest.starts_with('\'')) {
    const size_t end = rest.find('\'', 1);
    if (end == std::string_view::npos) return absl::InvalidArgumentError("no closing quote");
    value = rest.substr(1, end - 1);
    rest.remove_prefix(end + 1);
  } else {
    const size_t comment = std::min(rest.find(" #"), rest.find("\t#"));
    return std::string(absl::StripAsciiWhitespace(text.substr(0, comment)));
  }
  const absl::string_view behind = absl::StripAsciiWhitespace({rest.data(), rest.size()});
  if (behind.empty() || behind[0] == '#') return value;
  return absl::InvalidArgumentError(
      absl::StrCat("unexpected text after the closing quote: ", behind));
}

// An open file that is closed.
class File {
 public:
  explicit File(const std::string& path) : fd_(open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  ~File() {
    if (fd_ >= 0) close(fd_);
  }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  int fd() const { return fd_; }

 private:
  const int fd_;
};

absl::Status System(const std::string& path) {
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", std::strerror(errno)));
}

bool HoldsSecrets(const Profiles& profiles, const std::vector<FlagSpec>& specs) {
  for (const auto& [profile, settings] : profiles.named) {
    for (const auto& [name, value] : settings) {
      if (IsSecret(*FindByName(specs, name), value)) return true;
    }
  }
  return false;
}

// Files that a profile names lie beside its own file, or below "~", wherever kvctl is run.
void FindFiles(const std::vector<FlagSpec>& specs, Profiles* profiles) {
  const char* const home = std::getenv("HOME");
  const std::string beside = profiles->path.substr(0, profiles->path.rfind('/') + 1);
  for (auto& [profile, settings] : profiles->named) {
    for (auto& [name, value] : settings) {
      const std::string& kind = FindByName(specs, name)->value_name;
      if ((kind != "FILE" && kind != "DIRECTORY") || value.empty() || value[0] == '/') continue;
      const bool at_home = absl::StartsWith(value, "~/") && home != nullptr;
      value = at_home ? absl::StrCat(home, value.substr(1)) : beside + value;
    }
  }
}

}  // namespace

std::string ProfilesPath(const std::map<std::string, std::string>& variables) {
  const auto of = [&variables](const char* name) {
    const auto found = variables.find(name);
    return found == variables.end() ? std::string() : found->second;
  };
  // A relative XDG_CONFIG_HOME is to be ignored, says the XDG base directory specification.
  const std::string config = of("XDG_CONFIG_HOME");
  if (absl::StartsWith(config, "/")) return config + "/keelson/kvctl.conf";
  const std::string home = of("HOME");
  return home.empty() ? "" : home + "/.config/keelson/kvctl.conf";
}

absl::StatusOr<Profiles> ParseProfiles(const std::string& path, std::string_view text,
                                       const std::vector<FlagSpec>& specs) {
  Profiles profiles{.path = path};
  Settings* current = nullptr;
  size_t number = 0;
  for (const absl::string_view raw :
       absl::StrSplit(absl::string_view(text.data(), text.size()), '\n')) {
    ++number;
    const absl::string_view line = absl::StripAsciiWhitespace(raw);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[') {
      const size_t end = std::min(line.find(']'), line.size());
      const std::string name(absl::StripAsciiWhitespace(line.substr(1, end - 1)));
      const absl::string_view behind =
          absl::StripLeadingAsciiWhitespace(line.substr(std::min(end + 1, line.size())));
      const bool closed = end < line.size() && (behind.empty() || behind[0] == '#');
      if (!closed || name.empty()) return Bad(path, number, "give [NAME]");
      if (profiles.named.count(name) > 0) return Bad(path, number, name + " is there twice");
      current = &profiles.named[name];
      continue;
    }
    const size_t equals = line.find('=');
    if (equals == absl::string_view::npos) return Bad(path, number, "give NAME = VALUE");
    if (current == nullptr) return Bad(path, number, "a [NAME] must come first");
    // As of the variables, too: COMMAND_TIMEOUT.
    const std::string name = absl::StrReplaceAll(
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals))), {{"_", "-"}});
    const auto value = ValueOf(absl::StripAsciiWhitespace(line.substr(equals + 1)));
    if (!value.ok()) return Bad(path, number, std::string(value.status().message()));
    const std::string problem = Problem(specs, name, *value);
    if (!problem.empty()) return Bad(path, number, problem);
    if (!current->emplace(name, *value).second) return Bad(path, number, name + " is set twice");
  }
  return profiles;
}

absl::StatusOr<Profiles> ReadProfiles(const std::string& path, const std::vector<FlagSpec>& specs) {
  if (path.empty()) return Profiles{};
  const File file(path);
  if (file.fd() < 0 && (errno == ENOENT || errno == ENOTDIR)) return Profiles{.path = path};
  if (file.fd() < 0) return System(path);
  struct stat about = {};
  if (fstat(file.fd(), &about) != 0) return System(path);
  auto text = ReadBounded(file.fd(), kMaxFile);
  if (text.ok()) text = TextOfFile(*std::move(text));
  if (!text.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
  }
  auto profiles = ParseProfiles(path, *text, specs);
  if (!profiles.ok()) return profiles;
  const unsigned mode = about.st_mode & 0777;
  const bool theirs = about.st_uid != geteuid() && about.st_uid != 0;
  const bool loose = (mode & 022) != 0 || (HoldsSecrets(*profiles, specs) && (mode & 044) != 0);
  if (theirs || loose) {
    return absl::InvalidArgumentError(
        absl::StrFormat("%s (mode %04o) is accessible to other users; chmod 600 it%s", path, mode,
                        theirs ? ", and chown it to yourself" : ""));
  }
  FindFiles(specs, &*profiles);
  return profiles;
}

}  // namespace keelson::kvctl
