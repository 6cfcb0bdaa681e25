#include "cluster/setup/packages.h"

#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/model/digest.h"

namespace keelson::setup {
namespace {

std::string PackagePath(const Packages& packages, const std::string& name, const Facts& facts) {
  return absl::StrCat(packages.directory, "/", name, "_", packages.version, "_", facts.architecture,
                      ".deb");
}

}  // namespace

bool IsOlder(const std::string& version, const std::string& other) {
  return strverscmp(version.c_str(), other.c_str()) < 0;
}

absl::StatusOr<Packages> Packages::Find(const std::string& directory) {
  Packages packages{.directory = directory};
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::vector<std::string> parts = absl::StrSplit(entry.path().filename().string(), '_');
    if (parts.size() != 3 || !parts[0].starts_with("keelson-") || !parts[2].ends_with(".deb"))
      continue;
    if (IsOlder(packages.version, parts[1])) packages.version = parts[1];
  }
  if (!packages.version.empty()) return packages;
  return absl::FailedPreconditionError(absl::StrCat(
      directory == "." ? "the current directory" : directory,
      error ? ": " + error.message() : " has no packages of Keelson",
      "; pass --packages with the directory of keelson-server_*.deb, keelson-agent_*.deb and "
      "keelson-client_*.deb"));
}

absl::Status Packages::CheckFor(const Facts& facts) const {
  for (const char* const name : {kServerPackage, kAgentPackage, kClientPackage}) {
    const std::string path = PackagePath(*this, name, facts);
    if (std::error_code error; !std::filesystem::is_regular_file(path, error)) {
      return absl::FailedPreconditionError("the package " + path + " is missing on this computer");
    }
  }
  for (const auto& [name, installed] : facts.packages) {
    if (!IsOlder(version, installed)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        name, " ", installed, " is installed, and a downgrade to ", version, " is not supported"));
  }
  return absl::OkStatus();
}

absl::Status Packages::Install(const Machine& machine, const std::vector<std::string>& names,
                               const Progress& progress) const {
  std::vector<std::string> question = {"missing", version};
  question.insert(question.end(), names.begin(), names.end());
  KEELSON_TRY_VALUE(output, machine.Call(question));
  std::vector<std::string> missing = names;
  std::erase_if(missing, [&](const auto& name) { return output.find(name) == std::string::npos; });
  if (missing.empty()) return absl::OkStatus();
  progress(
      absl::StrCat(machine.label(), ": installing ", absl::StrJoin(missing, ", "), " ", version));
  for (const std::string& name : missing) {
    KEELSON_TRY_VALUE(content, ReadFileContent(PackagePath(*this, name, machine.facts)));
    KEELSON_TRY(machine.Call({"upload", name, model::HexDigest(content)}, content).status());
  }
  missing.insert(missing.begin(), "install_uploaded");
  KEELSON_TRY(machine.Run(missing));
  KEELSON_TRY_VALUE(left, machine.Call(question));
  if (left.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      machine.label(), ": the installed version is not ", version, "; was a package renamed?"));
}

}  // namespace keelson::setup
