#include "cluster/compose/mounts.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/sha256.h"
#include "cluster/compose/paths.h"

namespace keelson::compose {
namespace {

constexpr int64_t kReadable = 0444;

bool IsBeside(const JsonValue& volume) {
  const std::string source = volume.TextOf("source");
  return volume.TextOf("type") == "bind" && !source.empty() && source[0] == '.';
}

const JsonValue& At(const JsonValue& value, std::string_view name) {
  static const auto* const none = new JsonValue;
  const JsonValue* const found = value.Find(name);
  return found != nullptr ? *found : *none;
}

absl::Status Wrong(const std::string& what) { return absl::InvalidArgumentError(what); }

// "/run:size=64m,noexec"
JsonValue Tmpfs(const std::string& text) {
  const size_t colon = text.find(':');
  JsonValue mount = JsonValue::Object(
      {{"type", JsonValue::Text("tmpfs")}, {"target", JsonValue::Text(text.substr(0, colon))}});
  if (colon != std::string::npos) {
    mount.Set("options", JsonValue::Text(text.substr(colon + 1)));
  }
  return mount;
}

// The long form has the options as numbers.
JsonValue LongTmpfs(const JsonValue& volume) {
  const JsonValue& how = At(volume, "tmpfs");
  std::string options;
  if (const int64_t mode = how.IntOf("mode"); mode > 0)
    absl::StrAppendFormat(&options, "mode=%o", mode);
  if (const int64_t size = how.IntOf("size"); size > 0) {
    absl::StrAppend(&options, options.empty() ? "" : ",", "size=", size);
  }
  return Tmpfs(absl::StrCat(volume.TextOf("target"), options.empty() ? "" : ":", options));
}

}  // namespace

Mounts::Mounts(const Project& project, Files& files, Package* package)
    : project_(project), files_(files), package_(package), shipper_(project.directory, files) {
  for (const auto& [name, service] : project.model.MembersOf("services")) {
    for (const JsonValue& volume : service.ItemsOf("volumes")) {
      if (IsBeside(volume)) written_[volume.TextOf("source")] |= !volume.BoolOf("read_only");
    }
  }
}

JsonValue Mounts::Of(const std::string& service, const JsonValue& spec,
                     std::vector<std::string>* problems) {
  JsonValue mounts = JsonValue::Array();
  const auto add = [&](absl::StatusOr<JsonValue> mount, const std::string& key) {
    if (mount.ok()) {
      mounts.items.push_back(*std::move(mount));
    } else {
      const std::string path = absl::StrCat("services.", service, ".", key);
      problems->push_back(
          absl::StrCat(project_.Where(path), "services.", service, ": ", mount.status().message()));
    }
  };
  int i = 0;
  for (const JsonValue& volume : spec.ItemsOf("volumes")) {
    add(Volume(service, volume), absl::StrCat("volumes.", i++));
  }
  for (const std::string& text : spec.TextsOf("tmpfs")) mounts.items.push_back(Tmpfs(text));
  for (const char* section : {"configs", "secrets"}) {
    i = 0;
    for (const JsonValue& use : spec.ItemsOf(section)) {
      add(FileOf(section, use), absl::StrCat(section, ".", i++));
    }
  }
  return mounts;
}

absl::StatusOr<JsonValue> Mounts::Volume(const std::string& service, const JsonValue& volume) {
  const std::string type = volume.TextOf("type");
  if (type == "tmpfs") return LongTmpfs(volume);
  if (IsBeside(volume)) return Beside(service, volume);
  JsonValue mount = volume;
  if (type == "volume" && volume.Find("source") != nullptr) {
    const JsonValue& all = At(project_.model, "volumes");
    mount.Set(
        "source",
        JsonValue::Text(At(all, volume.TextOf("source")).TextOf("name", volume.TextOf("source"))));
  }
  return mount;
}

// A name for a directory that is data: the same for each `up`, and no volume's.
std::string Mounts::DataName(const std::string& path) const {
  constexpr size_t kHashDigits = 6;
  std::string name;
  for (const char c : path) {
    const bool plain = absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.';
    if (plain && (c != '.' || !name.empty())) name += c;
    if (!plain && !name.empty() && name.back() != '-') name += '-';
  }
  Sha256 digest;
  digest.Add(path);
  return absl::StrCat(project_.name, "_", name.empty() ? "project" : name, "-",
                      absl::BytesToHexString(digest.Finish()).substr(0, kHashDigits));
}

absl::StatusOr<JsonValue> Mounts::Beside(const std::string& service, JsonValue volume) {
  const std::string written = volume.TextOf("source");
  const std::string path = PathFrom(project_.directory, written);
  const auto entry = files_.Look(path);
  absl::StatusOr<std::string> hash = std::string();
  std::string type = "data";
  if (absl::IsNotFound(entry.status())) {
    if (auto status = CheckMissing(volume); !status.ok()) return status;
    if (!written_[written]) {
      type = "tree";
      hash = shipper_.AddContent("[]");
    }
  } else if (!entry.ok()) {
    return Wrong(absl::StrCat(written, ": ", entry.status().message()));
  } else if (entry->kind == Entry::Kind::kFile) {
    type = "file";
    hash = shipper_.AddFile(path);
    volume.Set("mode", JsonValue::Int(PlainMode(*entry)));
  } else if (entry->kind == Entry::Kind::kDirectory) {
    if (!written_[written]) type = "tree";
    hash = shipper_.AddTree(path);
  } else {
    return Wrong(absl::StrCat(written,
                              " is neither a file nor a directory; of a socket or a "
                              "device name the absolute path, which the hosts have to have"));
  }
  if (!hash.ok()) return hash.status();
  volume.Set("type", JsonValue::Text(type));
  volume.Set("source", JsonValue::Text(type == "data" ? DataName(written) : *hash));
  if (type == "data" && !hash->empty()) volume.Set("tree", JsonValue::Text(*hash));
  volume.Remove("bind");
  package_->mounts.push_back({service, volume.TextOf("target"), written, type});
  return volume;
}

// Compose makes an empty directory of what is not there. For a file that is only read that is a
// mistake.
absl::Status Mounts::CheckMissing(const JsonValue& volume) {
  const std::string source = volume.TextOf("source");
  const bool like_file = source.find('.', source.rfind('/') + 1) != std::string::npos;
  const bool may_make = At(volume, "bind").BoolOf("create_host_path", true);
  if (!may_make || (like_file && !written_[source])) {
    return Wrong(absl::StrCat("there is no ", source));
  }
  if (like_file || !written_[source]) {
    package_->remarks.push_back(
        absl::StrCat("there is no ", source, ": an empty directory is mounted in its place"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Mounts::Ship(const std::string& section, const std::string& name) {
  const JsonValue& source = At(At(project_.model, section), name);
  const Secrecy secrecy = section == "secrets" ? Secrecy::kSecret : Secrecy::kOpen;
  if (const std::string file = source.TextOf("file"); !file.empty()) {
    return shipper_.AddFile(PathFrom(project_.directory, file), secrecy);
  }
  if (const JsonValue* const content = source.Find("content")) {
    return shipper_.AddContent(content->text, secrecy);
  }
  const auto taken = project_.contents.find(absl::StrCat(section, ".", name));
  if (taken == project_.contents.end()) {
    return Wrong(absl::StrCat(section, ".", name, " takes the variable ",
                              source.TextOf("environment"), ", which is not set"));
  }
  return shipper_.AddContent(taken->second, secrecy);
}

absl::StatusOr<JsonValue> Mounts::FileOf(const char* section, const JsonValue& use) {
  const std::string name = use.TextOf("source");
  const auto hash = Ship(section, name);
  if (!hash.ok()) return hash.status();
  const bool secret = std::string_view(section) == "secrets";
  std::string target = use.TextOf("target", name);
  if (!target.starts_with("/")) target.insert(0, secret ? "/run/secrets/" : "/");
  JsonValue mount = JsonValue::Object({{"type", JsonValue::Text("file")},
                                       {"source", JsonValue::Text(*hash)},
                                       {"target", JsonValue::Text(target)},
                                       {"mode", JsonValue::Int(use.IntOf("mode", kReadable))},
                                       {"read_only", JsonValue::Bool(true)}});
  if (secret) mount.Set("secret", JsonValue::Bool(true));
  for (const char* owner : {"uid", "gid"}) {
    int64_t id = 0;
    if (use.Find(owner) == nullptr) continue;
    if (!absl::SimpleAtoi(use.TextOf(owner), &id)) {
      return Wrong(absl::StrCat(owner, " of ", name, " must be a number"));
    }
    mount.Set(owner, JsonValue::Int(id));
  }
  return mount;
}

}  // namespace keelson::compose
