#include "cluster/compose/ship.h"

#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "cluster/compose/paths.h"
#include "cluster/model/digest.h"

namespace keelson::compose {
namespace {

constexpr int kMaxFolderDepth = 40;

constexpr char kWayOut[] =
    "put it into the image, or into a volume, or name an absolute path that the hosts have";

}  // namespace

uint32_t PlainMode(const Entry& entry) {
  constexpr uint32_t kOthers = 077;
  constexpr uint32_t kRun = 0100;
  const bool runs = entry.kind == Entry::Kind::kDirectory || (entry.mode & kRun) != 0;
  const bool is_private = (entry.mode & kOthers) == 0;
  if (runs) return is_private ? 0700 : 0755;
  return is_private ? 0600 : 0644;
}

std::string Shipper::NameOf(const std::string& path) const {
  return Paths{.project = directory_, .base = directory_}.Of(path);
}

absl::StatusOr<std::string> Shipper::Add(ShippedFile file, const std::string& bytes,
                                         const std::string& name) {
  file.size = bytes.size();
  file.sha256 = model::HexDigest(bytes);
  const auto key = std::make_pair(file.sha256, file.secret);
  if (shipped_.contains(key)) return key.first;
  if (size_ + file.size > kLargestApplication) {
    return absl::ResourceExhaustedError(absl::StrCat("with ", name,
                                                     " the files to ship have more than ",
                                                     kLargestApplication >> 20, " MiB: ", kWayOut));
  }
  size_ += file.size;
  shipped_.emplace(key, std::move(file));
  return key.first;
}

absl::StatusOr<std::string> Shipper::AddFile(const std::string& path, Secrecy secrecy) {
  const std::string name = NameOf(path);
  const auto bytes = files_.Read(path, kLargestFile);
  if (absl::IsResourceExhausted(bytes.status())) {
    return absl::ResourceExhaustedError(absl::StrCat(name, " is too large to ship, with more than ",
                                                     kLargestFile >> 20, " MiB: ", kWayOut));
  }
  if (!bytes.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(name, ": ", bytes.status().message()));
  }
  return Add({.path = path, .secret = secrecy == Secrecy::kSecret}, *bytes, name);
}

absl::StatusOr<std::string> Shipper::AddContent(std::string content, Secrecy secrecy) {
  const std::string bytes = content;
  return Add({.content = std::move(content), .secret = secrecy == Secrecy::kSecret}, bytes,
             "inline content");
}

absl::Status Shipper::AddEntries(const std::string& path, const std::string& name, int depth,
                                 Manifests* manifests) {
  const auto entries = files_.List(path);
  if (!entries.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(NameOf(path), ": ", entries.status().message()));
  }
  for (const Entry& entry : *entries) {
    const std::string inner = absl::StrCat(path, "/", entry.name);
    const std::string inner_name = name.empty() ? entry.name : absl::StrCat(name, "/", entry.name);
    if (manifests->plain.items.size() >= kMaxTreeEntries || depth > kMaxFolderDepth) {
      return absl::ResourceExhaustedError(
          absl::StrCat(NameOf(path), " has too many files to ship: ", kWayOut));
    }
    JsonValue line = JsonValue::Object({{"path", JsonValue::Text(inner_name)}});
    if (entry.kind == Entry::Kind::kLink) {
      line.Set("link", JsonValue::Text(entry.link));
    } else if (entry.kind == Entry::Kind::kOther) {
      continue;  // sockets and pipes are nothing without the process behind them
    } else {
      line.Set("mode", JsonValue::Int(PlainMode(entry)));
    }
    if (entry.kind == Entry::Kind::kFile) {
      KEELSON_TRY_VALUE(hash, AddFile(inner));
      line.Set("file", JsonValue::Text(hash));
      manifests->files.push_back(hash);
    }
    manifests->plain.items.push_back(line);
    line.Set("mode", JsonValue::Int(entry.mode));
    line.Set("uid", JsonValue::Int(entry.uid));
    line.Set("gid", JsonValue::Int(entry.gid));
    manifests->owned.items.push_back(std::move(line));
    if (entry.kind != Entry::Kind::kDirectory) continue;
    KEELSON_TRY(AddEntries(inner, inner_name, depth + 1, manifests));
  }
  return absl::OkStatus();
}

absl::StatusOr<ShippedTree> Shipper::AddTree(const std::string& path) {
  auto before = std::make_pair(shipped_, size_);
  Manifests manifests;
  const absl::Status listed = AddEntries(path, "", 0, &manifests);
  const auto plain = listed.ok() ? AddContent(ToJson(manifests.plain)) : listed;
  const auto owned = plain.ok() ? AddContent(ToJson(manifests.owned)) : plain;
  if (!owned.ok()) {
    std::tie(shipped_, size_) = std::move(before);
    return owned.status();
  }
  manifests.files.insert(manifests.files.end(), {*plain, *owned});
  return ShippedTree{*plain, *owned, std::move(manifests.files)};
}

std::vector<ShippedFile> Shipper::Take() {
  std::vector<ShippedFile> files;
  files.reserve(shipped_.size());
  for (auto& [key, file] : shipped_) files.push_back(std::move(file));
  shipped_.clear();
  return files;
}

}  // namespace keelson::compose
