#include "cluster/setup/capabilities.h"

#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/setup/packages.h"

namespace keelson::setup {
namespace {

// Returns the rest of each line by its first word. Lines with the same first word make a list.
std::map<std::string, std::string> ByFirstWord(const std::string& report) {
  std::map<std::string, std::string> values;
  for (const absl::string_view line : absl::StrSplit(report, '\n', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(line, absl::MaxSplits(' ', 1));
    std::string& value = values[parts.first];
    absl::StrAppend(&value, value.empty() ? "" : ", ", parts.second);
  }
  return values;
}

}  // namespace

void CheckCapabilities(const Machine& machine, const std::string& report, Findings* findings) {
  const auto refuse = [&](const auto&... parts) {
    findings->problems.push_back(
        absl::StrCat(machine.destination.ssh, ": ", parts..., " (--skip-checks system)"));
  };
  std::map<std::string, std::string> found = ByFirstWord(report);
  if (const std::string& glibc = found["glibc"]; IsOlder(glibc, "2.34")) {
    refuse("Keelson needs glibc 2.34 or later, and the machine has ",
           glibc.empty() ? "another C library" : glibc.c_str());
  }
  if (found.contains("lacks")) {
    refuse("install ", found["lacks"], " first, which kvctl cannot get from apt or dnf there");
  }
  if (found.contains("read-only")) refuse(found["read-only"], " must be writable for the programs");

  const std::string& engine = found["engine"];
  if (engine == "podman") refuse("its `docker` is Podman; replace it with Docker Engine");
  if (engine == "snap") {
    refuse("its Docker is a snap, which cannot mount files from /var/lib/kvagent; remove it first");
  }
  if (!engine.empty() && absl::ascii_isdigit(static_cast<unsigned char>(engine[0])) &&
      IsOlder(engine, "20.10")) {
    refuse("Keelson needs Docker 20.10 or later, and the machine has ", engine);
  }
}

absl::Status WarnOfMissingTools(const Machine& machine, const Progress& progress) {
  KEELSON_TRY_VALUE(report, machine.Call({"missing_optional_tools"}));
  for (const auto& [package, feature] : ByFirstWord(report)) {
    progress(absl::StrCat("Warning: ", feature, " do not work on ", machine.label(),
                          " until you install ", package, " there"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::setup
