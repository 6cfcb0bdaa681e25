#include "kvctl/cli/text_input.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text_file.h"

namespace keelson::kvctl {
namespace {

// The marks of bbolt's first page (little endian, behind its head) and of Keelson's snapshots.
constexpr std::string_view kEtcdMark = "\xed\xda\x0c\xed";
constexpr size_t kEtcdMarkAt = 16;
constexpr std::string_view kSnapshotMark = "KEELSNAP";

// What to do with a file that is no text but a backup; "" for another.
std::string WayOfBackup(std::string_view bytes) {
  if (bytes.starts_with(kSnapshotMark)) {
    return "this is a snapshot of a whole member; `kvd snapshot restore` makes a new cluster of it";
  }
  if (bytes.size() > kEtcdMarkAt && bytes.substr(kEtcdMarkAt).starts_with(kEtcdMark)) {
    return "this is a backup of etcd; `kvd snapshot restore` makes a new cluster of it";
  }
  return "";
}

absl::Status Bad(const std::string& name, std::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat(NameOfInput(name), absl::string_view(what.data(), what.size())));
}

}  // namespace

bool IsStandardInput(const std::string& name) { return name == "-" || name == "/dev/stdin"; }

std::string NameOfInput(const std::string& name) {
  return IsStandardInput(name) ? "" : absl::StrCat(name, ": ");
}

absl::StatusOr<std::string> ReadInput(const std::string& name, std::istream& in,
                                      const LargerLimit& limit) {
  std::ifstream file;
  if (!IsStandardInput(name)) {
    std::error_code ignored;
    if (std::filesystem::is_directory(name, ignored)) return Bad(name, "this is a directory");
    file.open(name, std::ios::binary);
    if (!file.is_open()) return Bad(name, std::generic_category().message(errno));
  }
  std::istream& source = file.is_open() ? file : in;
  std::string way;
  auto bytes = ReadBounded(source, [&](const std::string& head) {
    way = WayOfBackup(head);
    return way.empty() && limit ? limit(head) : kMaxInputBytes;
  });
  if (bytes.ok()) way = WayOfBackup(*bytes);
  if (!way.empty()) return Bad(name, way);
  if (!bytes.ok()) return Bad(name, std::string(bytes.status().message()));
  return bytes;
}

absl::StatusOr<std::string> ReadTextInput(const std::string& name, std::istream& in,
                                          const LargerLimit& limit) {
  auto bytes = ReadInput(name, in, limit);
  if (!bytes.ok()) return bytes;
  auto text = TextOfFile(*std::move(bytes));
  if (!text.ok()) return Bad(name, std::string(text.status().message()));
  return text;
}

}  // namespace keelson::kvctl
