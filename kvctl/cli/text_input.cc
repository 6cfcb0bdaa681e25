#include "kvctl/cli/text_input.h"

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <utility>
#include <vector>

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

// Reads in blocks, because the standard input is slow byte by byte. The blocks are freed while they
// are joined: a string that grows would need twice the size of the input.
std::string ReadAll(std::istream& in) {
  constexpr std::streamsize kBlockBytes = 1 << 20;
  std::vector<std::string> blocks;
  size_t total = 0;
  while (in.good()) {
    std::string& block = blocks.emplace_back(kBlockBytes, '\0');
    block.resize(static_cast<size_t>(in.read(block.data(), kBlockBytes).gcount()));
    total += block.size();
  }
  std::string bytes;
  bytes.reserve(total);
  for (std::string& block : blocks) {
    bytes += block;
    std::string().swap(block);
  }
  return bytes;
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

absl::StatusOr<std::string> ReadInput(const std::string& name, std::istream& in) {
  std::ifstream file;
  if (!IsStandardInput(name)) {
    std::error_code ignored;
    if (std::filesystem::is_directory(name, ignored)) return Bad(name, "this is a directory");
    file.open(name, std::ios::binary);
    if (!file.is_open()) return Bad(name, std::strerror(errno));
  }
  std::istream& source = file.is_open() ? file : in;
  std::string bytes = ReadAll(source);
  if (source.bad()) return Bad(name, "the input could not be read");
  if (const std::string way = WayOfBackup(bytes); !way.empty()) return Bad(name, way);
  return bytes;
}

absl::StatusOr<std::string> ReadTextInput(const std::string& name, std::istream& in) {
  auto bytes = ReadInput(name, in);
  if (!bytes.ok()) return bytes;
  auto text = TextOfFile(*std::move(bytes));
  if (!text.ok()) return Bad(name, std::string(text.status().message()));
  return text;
}

}  // namespace keelson::kvctl
