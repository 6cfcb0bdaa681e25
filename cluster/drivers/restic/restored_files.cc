// Before 0.17.1, restic exits with 0 even if it could not set the metadata of a restored file.
#include <sys/stat.h>
#include <unistd.h>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/try.h"
#include "cluster/drivers/restic/attributes.h"
#include "cluster/drivers/restic/command.h"
#include "cluster/drivers/restic/repository.h"

namespace keelson::restic {
namespace {

bool HasTime(const struct stat& file, const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) return true;
  // File systems differ in the range and the precision of times.
  return time < absl::UnixEpoch() || time > absl::FromUnixSeconds(INT32_MAX) ||
         absl::AbsDuration(absl::TimeFromTimespec(os::ModifiedAt(file)) - time) <= absl::Seconds(2);
}

// `node` is a line of `restic ls --json`.
std::optional<std::string> FindDeviation(const JsonValue& node, const std::string& path) {
  const std::string type = node.TextOf("type");
  // restic prints U+FFFD in place of bytes that are not UTF-8.
  if ((type != "file" && type != "dir") || absl::StrContains(path, "\uFFFD")) return std::nullopt;
  struct stat file {};
  if (lstat(path.c_str(), &file) != 0) return "is missing";
  if (type == "file" && file.st_size != node.IntOf("size")) return "has another size";
  if ((file.st_mode & ACCESSPERMS) != (node.IntOf("mode") & ACCESSPERMS)) return "has another mode";
  if (geteuid() == 0 && (file.st_uid != node.IntOf("uid") || file.st_gid != node.IntOf("gid")))
    return "has another owner";
  if (!HasTime(file, node.TextOf("mtime"))) return "has another time";
  return std::nullopt;
}

int64_t AttributeCountOf(const JsonValue& snapshot) {
  const std::string prefix = absl::StrCat(kAttributesTag, "=");
  for (const std::string& tag : snapshot.TextsOf("tags")) {
    int64_t count = 0;
    if (tag.starts_with(prefix) && absl::SimpleAtoi(tag.substr(prefix.size()), &count))
      return count;
  }
  return 0;
}

}  // namespace

absl::Status Repository::CheckRestored(const std::string& id, const std::string& directory,
                                       const Control& control) const {
  KEELSON_TRY(CheckId(id));
  int64_t attributes = 0;
  const Sink compare = JsonLines([&](const JsonValue& node) {
    // The first line describes the snapshot.
    if (node.Find("tree") != nullptr) attributes = AttributeCountOf(node);
    const std::string path = directory + node.TextOf("path");
    const auto deviation = FindDeviation(node, path);
    if (!deviation) return absl::OkStatus();
    return absl::DataLossError(
        absl::StrCat("the restored ", path, " ", *deviation,
                     "; check that its file system keeps owners, modes and times"));
  });
  const auto run = [&](const Command& one) { return RunCommand(access_, options_, one, control); };
  KEELSON_TRY(run({.words = {"ls", "--no-lock", "--json", id}, .output = compare}));
  return CheckAllAttributes({run, id, directory}, attributes);
}

}  // namespace keelson::restic
