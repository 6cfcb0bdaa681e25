#include "cluster/compose/mounts.h"

#include <filesystem>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/compose/data_places.h"
#include "cluster/compose/paths.h"
#include "cluster/compose/sources.h"
#include "cluster/compose/templated_config.h"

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
  package->name_of_directory = ProjectName(std::filesystem::path(project.directory).filename());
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
      const std::string key = absl::StrCat(section, ".", i++);
      if (key.starts_with("configs") &&
          TemplateOptionsOf(project_, use.TextOf("source")) != nullptr)
        continue;
      add(FileOf(section, use, spec.TextOf("user")), key);
    }
  }
  return mounts;
}

absl::StatusOr<JsonValue> Mounts::Volume(const std::string& service, const JsonValue& volume) {
  const std::string type = volume.TextOf("type");
  if (type == "tmpfs") return LongTmpfs(volume);
  if (IsBeside(volume)) return Beside(service, volume);
  if (type == "image" && volume.TextOf("source").empty())
    return Wrong(absl::StrCat("the image at ", volume.TextOf("target"), " needs a `source`"));
  JsonValue mount = volume;
  if (type == "volume" && volume.Find("source") != nullptr) {
    const JsonValue& all = At(project_.model, "volumes");
    mount.Set(
        "source",
        JsonValue::Text(At(all, volume.TextOf("source")).TextOf("name", volume.TextOf("source"))));
  }
  return mount;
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
  LocateMount(project_, files_, entry.ok() ? std::optional(*entry) : std::nullopt, &mount);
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
    KEELSON_TRY_VALUE(hash, shipper_.AddFile(mount->local));
    mount->type = "file";
    mount->files = {hash};
    volume->Set("source", JsonValue::Text(hash));
    volume->Set("mode", JsonValue::Int(PlainMode(entry)));
  } else if (entry.kind == Entry::Kind::kDirectory) {
    if (written_[mount->path]) return absl::OkStatus();
    KEELSON_TRY_VALUE(tree, shipper_.AddTree(mount->local));
    mount->type = "tree";
    mount->files = std::move(tree.files);
    volume->Set("source", JsonValue::Text(tree.plain));
    volume->Set("owned_tree", JsonValue::Text(tree.owned));
  } else {
    return Wrong(absl::StrCat(mount->path,
                              " is neither a file nor a directory; mount a socket or a device by "
                              "its absolute path on the hosts"));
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
  KEELSON_TRY_VALUE(hash, shipper_.AddContent("[]"));
  mount->type = "tree";
  mount->files = {hash};
  volume->Set("source", JsonValue::Text(hash));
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

// Docker Compose mounts a `file` as it is, and ignores `mode`. A private mode must therefore not
// lock out the service's user, or else the user who owns the private file.
void Mounts::SetReader(const JsonValue& source, const std::string& user, JsonValue* mount) {
  constexpr int64_t kOthersRead = 04;
  const int64_t mode = mount->IntOf("mode");
  if (source.TextOf("file").empty() || (mode & kOthersRead) != 0 || mount->Find("uid") != nullptr)
    return;
  const auto file = files_.Look(PathFrom(project_.directory, source.TextOf("file")));
  const std::pair<std::string, std::string> ids = absl::StrSplit(user, ':');
  int64_t uid = 0;
  if (!absl::SimpleAtoi(ids.first, &uid) && user != "root" && file.ok() &&
      (file->mode & kOthersRead) == 0) {
    uid = file->uid;
  }
  if (uid == 0) return;
  mount->Set("owner", JsonValue::Object({{"mode", JsonValue::Int(mode)},
                                         {"uid", JsonValue::Int(uid)},
                                         {"gid", JsonValue::Int(mount->IntOf("gid"))}}));
}

absl::StatusOr<JsonValue> Mounts::FileOf(const char* section, const JsonValue& use,
                                         const std::string& user) {
  const std::string name = use.TextOf("source");
  KEELSON_TRY_VALUE(hash, Ship(section, name));
  const bool secret = std::string_view(section) == "secrets";
  std::string target = use.TextOf("target", name);
  if (!target.starts_with("/")) target.insert(0, secret ? "/run/secrets/" : "/");
  JsonValue mount = JsonValue::Object({{"type", JsonValue::Text("file")},
                                       {"source", JsonValue::Text(hash)},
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
  SetReader(At(At(project_.model, section), name), user, &mount);
  return mount;
}

}  // namespace keelson::compose
