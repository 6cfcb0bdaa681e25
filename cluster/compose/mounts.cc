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

// A file's volume is a directory that holds the file. A missing path may have been either.
std::vector<Mount::Place> Mounts::PlacesOf(const std::string& path,
                                           const std::optional<Entry>& entry) {
  const auto last_name = [](const std::string& whole) {
    return whole.substr(whole.rfind('/') + 1);
  };
  const bool is_file = entry && entry->kind == Entry::Kind::kFile;
  std::vector<Mount::Place> places;
  if (!is_file) places.push_back({DataName(path)});
  if (is_file || !entry) places.push_back({DataName(path + ":file"), last_name(path), true});
  std::string subpath;
  for (std::string at = path; last_name(at) != "." && last_name(at) != "..";) {
    // The target of a link is not part of the directory that holds the link.
    const auto step = files_.Look(PathFrom(project_.directory, at));
    if (at.find('/') == std::string::npos || (step.ok() && !step->link.empty())) break;
    subpath = absl::StrCat(last_name(at), subpath.empty() ? "" : "/", subpath);
    at.erase(at.rfind('/'));
    places.push_back({DataName(at), subpath, is_file});
  }
  return places;
}

absl::StatusOr<JsonValue> Mounts::Beside(const std::string& service, JsonValue volume) {
  Mount mount{.service = service,
              .target = volume.TextOf("target"),
              .path = volume.TextOf("source"),
              .type = "data",
              .local = PathFrom(project_.directory, volume.TextOf("source")),
              .is_writable = !volume.BoolOf("read_only")};
  const auto entry = files_.Look(mount.local);
  if (!entry.ok() && !absl::IsNotFound(entry.status()))
    return Wrong(absl::StrCat(mount.path, ": ", entry.status().message()));
  mount.exists = entry.ok();
  mount.places = PlacesOf(mount.path, entry.ok() ? std::optional(*entry) : std::nullopt);
  const absl::Status shipped =
      entry.ok() ? ShipExisting(*entry, &mount, &volume) : ShipMissing(&mount, &volume);
  if (!shipped.ok() && !absl::IsResourceExhausted(shipped)) return shipped;
  if (!shipped.ok() && !written_[mount.path]) {
    package_->remarks.push_back(
        absl::StrCat(mount.path, " is too large for the store, so it is data and keeps ", service,
                     " on one host"));
  }
  volume.Set("type", JsonValue::Text(mount.type));
  if (mount.type == "data") {
    volume.Set("source", JsonValue::Text(mount.places.front().volume));
    if (mount.exists) volume.Set("tree", JsonValue::Text(kUnreadTree));
  }
  if (const std::string label = At(volume, "bind").TextOf("selinux"); !label.empty())
    volume.Set("relabel", JsonValue::Text(label));
  volume.Remove("bind");
  package_->mounts.push_back(std::move(mount));
  return volume;
}

absl::Status Mounts::ShipExisting(const Entry& entry, Mount* mount, JsonValue* volume) {
  if (entry.kind == Entry::Kind::kFile) {
    const auto hash = shipper_.AddFile(mount->local);
    if (!hash.ok()) return hash.status();
    mount->type = "file";
    mount->files = {*hash};
    volume->Set("source", JsonValue::Text(*hash));
    volume->Set("mode", JsonValue::Int(PlainMode(entry)));
  } else if (entry.kind == Entry::Kind::kDirectory) {
    if (written_[mount->path]) return absl::OkStatus();
    auto tree = shipper_.AddTree(mount->local);
    if (!tree.ok()) return tree.status();
    mount->type = "tree";
    mount->files = std::move(tree->files);
    volume->Set("source", JsonValue::Text(tree->plain));
    volume->Set("owned_tree", JsonValue::Text(tree->owned));
  } else {
    return Wrong(absl::StrCat(mount->path,
                              " is neither a file nor a directory; of a socket or a "
                              "device name the absolute path, which the hosts have to have"));
  }
  volume->Set("owner", JsonValue::Object({{"mode", JsonValue::Int(entry.mode)},
                                          {"uid", JsonValue::Int(entry.uid)},
                                          {"gid", JsonValue::Int(entry.gid)}}));
  return absl::OkStatus();
}

// Compose makes an empty directory of a missing path. That is rarely meant for a file.
absl::Status Mounts::ShipMissing(Mount* mount, JsonValue* volume) {
  const std::string& source = mount->path;
  if (!At(*volume, "bind").BoolOf("create_host_path", true))
    return Wrong(absl::StrCat("there is no ", source));
  const bool like_file = source.find('.', source.rfind('/') + 1) != std::string::npos;
  if (like_file || !written_[source]) {
    package_->remarks.push_back(
        absl::StrCat("there is no ", source, ": an empty directory is mounted in its place"));
  }
  if (written_[source]) return absl::OkStatus();
  const auto hash = shipper_.AddContent("[]");
  if (!hash.ok()) return hash.status();
  mount->type = "tree";
  mount->files = {*hash};
  volume->Set("source", JsonValue::Text(*hash));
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
