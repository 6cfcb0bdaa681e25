#include "cluster/compose/mirror_keys.h"

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/compose/applied.h"
#include "cluster/model/mirror.h"

namespace keelson::compose {
namespace {

// Rounds up to whole mebibytes.
std::optional<int64_t> MirrorSizeIn(const Project& project, const JsonValue& owner,
                                    const std::string& path, std::vector<std::string>* problems) {
  constexpr int64_t kMebibyte = 1 << 20;
  const JsonValue* const size = owner.Find("x-size");
  if (size == nullptr) return std::nullopt;
  int64_t bytes = 0;
  if (absl::SimpleAtoi(Applied(*RowOf(FileKey(), "x-size"), *size).text, &bytes) &&
      bytes >= 64 * kMebibyte && bytes <= (int64_t{8} << 40))
    return (bytes + kMebibyte - 1) / kMebibyte * kMebibyte;
  problems->push_back(absl::StrCat(project.Where(path), path, " must be a size from 64m to 8t"));
  return std::nullopt;
}

bool IsPlainVolume(const JsonValue& volume) {
  return !volume.BoolOf("external") && !volume.BoolOf("x-ephemeral") &&
         volume.MembersOf("driver_opts").empty();
}

bool HasDataWithoutSize(const JsonValue& document) {
  const auto lacks_size = [&document](const JsonValue& mount) {
    if (mount.TextOf("type") != "volume") return mount.TextOf("type") == "data";
    const JsonValue* const volume = document.Find("volumes")->Find(mount.TextOf("source"));
    return volume == nullptr || (IsPlainVolume(*volume) && volume->Find("x-size") == nullptr);
  };
  return absl::c_any_of(document.MembersOf("services"), [&lacks_size](const auto& service) {
    return absl::c_any_of(service.second.ItemsOf("volumes"), lacks_size);
  });
}

}  // namespace

std::vector<std::string> PackCopies(const Project& project, JsonValue* document, Package* package) {
  std::vector<std::string> problems;
  if (const JsonValue* const copies = project.model.Find("x-copies")) {
    package->copies = copies->text == "2" ? 2 : 1;
    if (copies->text != "1" && copies->text != "2")
      problems.push_back(project.Where("x-copies") + "x-copies must be 1 or 2");
  }
  int64_t sum = 0;
  for (const auto& [name, volume] : project.model.MembersOf("volumes")) {
    const std::string path = absl::StrCat("volumes.", name, ".x-size");
    const std::optional<int64_t> bytes = MirrorSizeIn(project, volume, path, &problems);
    sum += bytes.value_or(0);
    if (!bytes || IsPlainVolume(volume)) continue;
    problems.push_back(
        absl::StrCat(project.Where(path), path, ": a volume that is external, is ",
                     "ephemeral or has driver_opts is not mirrored, and has no size"));
  }
  package->mirror_bytes = MirrorSizeIn(project, project.model, "x-size", &problems);
  if (package->mirror_bytes && *package->mirror_bytes < sum)
    problems.push_back(project.Where("x-size") +
                       "x-size is less than the sum of the volumes' sizes");
  if (!package->mirror_bytes && sum > 0)
    package->mirror_bytes = sum + (HasDataWithoutSize(*document) ? model::kDefaultMirrorBytes : 0);
  for (auto& [name, volume] : document->Find("volumes")->members) volume.Remove("x-size");
  return problems;
}

}  // namespace keelson::compose
