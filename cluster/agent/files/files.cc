#include "cluster/agent/files/files.h"

#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "client/keelson/secrets.h"
#include "cluster/agent/files/manifest.h"
#include "cluster/agent/files/stored_file.h"
#include "cluster/net/dns/resolv_conf.h"

namespace keelson::agent {
namespace {

using model::MountType;

constexpr Ownership kDirectory{.mode = 0755};

struct TreeEntry {
  ManifestEntry entry = {};
  std::string content = {};
};

Ownership OwnershipOf(const model::MountSpec& mount) {
  if (mount.owner) return {mount.owner->mode, mount.owner->uid, mount.owner->gid};
  if (mount.type != MountType::kFile) return kDirectory;
  return {mount.mode.value_or(0444), mount.uid, mount.gid};
}

// A data directory that starts empty has no manifest.
const std::string& ManifestOf(const model::MountSpec& mount) {
  if (mount.type == MountType::kData) return mount.tree;
  return mount.owned_tree.empty() ? mount.source : mount.owned_tree;
}

bool StaysInside(const std::string& path) {
  return !path.empty() && path[0] != '/' && !absl::StrContains(path, '\0') &&
         !absl::StrContains("/" + path + "/", "/../");
}

// A link may lead anywhere on the host, so no other link may lie at or below it.
absl::Status CheckLinks(const std::vector<TreeEntry>& entries) {
  std::multiset<std::vector<std::string>> links;
  for (const TreeEntry& item : entries) {
    if (!item.entry.link) continue;
    std::vector<std::string> names = absl::StrSplit(item.entry.path, '/', absl::SkipEmpty());
    std::erase(names, ".");
    links.insert(std::move(names));
  }
  const std::vector<std::string>* previous = nullptr;
  for (const std::vector<std::string>& names : links) {
    const bool is_below = previous != nullptr && previous->size() <= names.size() &&
                          std::equal(previous->begin(), previous->end(), names.begin());
    if (names.empty() || is_below)
      return absl::InvalidArgumentError("a manifest names a path behind a link: " +
                                        absl::StrJoin(names, "/"));
    previous = &names;
  }
  return absl::OkStatus();
}

absl::Status WriteEntry(Disk& disk, const std::string& root, const TreeEntry& item) {
  const ManifestEntry& entry = item.entry;
  if (!StaysInside(entry.path)) {
    return absl::InvalidArgumentError("a manifest names a path outside its directory: " +
                                      entry.path);
  }
  const std::string path = absl::StrCat(root, "/", entry.path);
  if (entry.link) return disk.MakeLink(path, *entry.link, {.uid = entry.uid, .gid = entry.gid});
  if (!entry.file)
    return disk.MakeDirectory(path, {entry.mode.value_or(0755), entry.uid, entry.gid});
  return disk.Write(path, item.content, {entry.mode.value_or(0644), entry.uid, entry.gid});
}

// The directory appears complete or not at all. Several containers may need it at once, so each
// write has a `partial` of its own, and the first one to finish wins.
absl::Status WriteTree(Disk& disk, const std::string& path, const std::string& partial,
                       const Ownership& owner, const std::vector<TreeEntry>& entries) {
  disk.RemoveAll(partial);
  absl::Status status = CheckLinks(entries);
  if (status.ok()) status = disk.MakeDirectory(partial, owner);
  // Links come last, so that no file is written through one.
  for (const bool links : {false, true}) {
    for (const TreeEntry& item : entries) {
      if (status.ok() && item.entry.link.has_value() == links)
        status = WriteEntry(disk, partial, item);
    }
  }
  if (status.ok() && !disk.Exists(path)) status = disk.Rename(partial, path);
  disk.RemoveAll(partial);
  return disk.Exists(path) ? absl::OkStatus() : status;
}

absl::Status WriteSecret(Disk& disk, const std::string& path, const std::string& content,
                         const Ownership& owner) {
  // Containers open the file by its path; other users of the host cannot list the directory.
  const std::string directory = path.substr(0, path.rfind('/'));
  if (absl::Status made = disk.MakeDirectory(directory, {.mode = 0711}); !made.ok()) return made;
  const auto in_memory = disk.IsInMemory(directory);
  if (!in_memory.ok()) return in_memory.status();
  if (*in_memory) return disk.Write(path, content, owner);
  return absl::FailedPreconditionError(absl::StrCat(
      directory, ": secrets must not be written to a disk: set kvagent's --run-dir to a tmpfs"));
}

}  // namespace

Files::Files(const client::Client& client, engine::Workers& workers, Disk& disk, Options options)
    : kv_(client.kv()),
      loop_(client),
      workers_(workers),
      disk_(disk),
      options_(std::move(options)) {}

std::optional<std::string> Files::PathOf(const model::MountSpec& mount) const {
  if (mount.type == MountType::kFile) {
    const Ownership owner = OwnershipOf(mount);
    return absl::StrFormat("%s/files/%s-%o-%d-%d",
                           mount.secret ? options_.secrets : options_.directory, mount.source,
                           owner.mode, owner.uid, owner.gid);
  }
  if (mount.type != MountType::kTree && mount.type != MountType::kData) return std::nullopt;
  const bool is_tree = mount.type == MountType::kTree;
  std::string path = options_.directory + (is_tree ? "/trees/" : "/data/");
  if (is_tree && mount.owner)
    absl::StrAppendFormat(&path, "%o-%d-%d-", mount.owner->mode, mount.owner->uid,
                          mount.owner->gid);
  path += absl::StrReplaceAll(is_tree ? ManifestOf(mount) : mount.source, {{"/", "_"}});
  if (mount.content && !mount.content->subpath.empty()) path += "/" + mount.content->subpath;
  return path;
}

std::string Files::DirectoryOf(const model::AllocationId& id) const {
  return absl::StrCat(options_.directory, "/containers/", id.str());
}

std::string Files::DataDirectoryOf(const std::string& name) const {
  return *PathOf({.type = MountType::kData, .source = name});
}

std::vector<std::string> Files::DataDirectories() const {
  std::vector<std::string> names = disk_.List(options_.directory + "/data");
  std::erase(names, ".trash");
  return names;
}

client::Future<std::string> Files::ReadOnce(std::string name, Encoding encoding) {
  if (encoding == Encoding::kPlain) {
    KEELSON_AWAIT_RESULT(plain, ReadStoredFile(kv_, name));
    co_return plain;
  }
  KEELSON_AWAIT_VALUE(sealed, ReadStoredParts(kv_, name));
  KEELSON_AWAIT_RESULT(opened, client::Secrets(kv_.core()).OpenAsync({name, std::move(sealed)}));
  if (absl::IsDataLoss(opened.status())) co_return IncompleteFileError(name);
  co_return opened;
}

client::Future<std::string> Files::Read(std::string name, Encoding encoding) {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  while (true) {
    KEELSON_AWAIT_RESULT(content, ReadOnce(name, encoding));
    const absl::Status& status = content.status();
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) co_return content;
    KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
  }
}

client::Future<Done> Files::FetchFile(model::MountSpec mount, std::string path) {
  KEELSON_AWAIT_VALUE(content,
                      Read(mount.source, mount.sealed ? Encoding::kSealed : Encoding::kPlain));
  auto write = [disk = &disk_, path, text = std::move(content), mount] {
    return mount.sealed ? WriteSecret(*disk, path, text, OwnershipOf(mount))
                        : disk->Write(path, text, OwnershipOf(mount));
  };
  KEELSON_AWAIT_RESULT(written, workers_.Run(std::move(write)));
  co_return written;
}

client::Future<Done> Files::FetchTree(model::MountSpec mount, std::string path) {
  const std::string manifest = ManifestOf(mount);
  std::vector<TreeEntry> entries;
  if (!manifest.empty()) {
    KEELSON_AWAIT_VALUE(text, Read(manifest, Encoding::kPlain));
    const auto listed = ReadManifest(text);
    if (!listed.ok()) co_return listed.status();
    for (const ManifestEntry& entry : *listed) {
      entries.push_back({entry});
      if (!entry.file) continue;
      KEELSON_AWAIT_VALUE(content, Read(*entry.file, Encoding::kPlain));
      entries.back().content = std::move(content);
    }
  }
  const std::string partial = absl::StrCat(path, ".part", ++tree_writes_);
  auto write = [disk = &disk_, path, partial, owner = OwnershipOf(mount),
                all = std::move(entries)] { return WriteTree(*disk, path, partial, owner, all); };
  KEELSON_AWAIT_RESULT(written, workers_.Run(std::move(write)));
  co_return written;
}

client::Future<Paths> Files::Fetch(std::vector<model::MountSpec> mounts) {
  Paths paths;
  for (const model::MountSpec& mount : mounts) {
    const std::optional<std::string> path = PathOf(mount);
    if (!path) continue;
    paths[mount.target] = *path;
    if (mount.content || disk_.Exists(*path)) continue;
    if (mount.type == MountType::kFile) {
      KEELSON_AWAIT_OK(FetchFile(mount, *path));
    } else {
      KEELSON_AWAIT_OK(FetchTree(mount, *path));
    }
  }
  co_return paths;
}

client::Future<std::string> Files::WriteResolvConf(const model::Allocation& allocation,
                                                   const HostSubnet& subnet) {
  const model::ResolverSpec& resolver = allocation.spec->resolver;
  const net::ResolvConf service{.search = resolver.dns_search, .options = resolver.dns_opt};
  const net::Ipv4 gateway = net::Ipv4::Parse(subnet.Gateway()).value_or(net::Ipv4());
  const std::string path = DirectoryOf(allocation.id) + "/resolv.conf";
  return workers_.Run([disk = &disk_, path, service, gateway]() -> absl::StatusOr<std::string> {
    const net::ResolvConf host = net::ParseResolvConf(disk->Read("/etc/resolv.conf").value_or(""));
    const std::string text = net::ToText(net::ContainerResolvConf(gateway, host, service));
    if (disk->Read(path).value_or("") == text) return path;
    if (absl::Status status = disk->Write(path, text, {}); !status.ok()) return status;
    return path;
  });
}

void Files::Sweep(const Allocations& allocations) {
  gates().RetainOnly(allocations);
  std::set<std::string> needed;
  for (const auto& [id, allocation] : allocations) {
    needed.insert(DirectoryOf(id));
    for (const model::MountSpec& mount : allocation.spec->mounts) {
      if (const auto path = PathOf(mount)) needed.insert(*path);
    }
  }
  const auto unneeded_in = [&needed, this](const std::string& directory) {
    std::vector<std::string> paths;
    for (const std::string& name : disk_.List(directory)) {
      std::string path = absl::StrCat(directory, "/", name);
      // An entry that is being written has its final name and a suffix.
      const auto next = needed.upper_bound(path);
      const bool is_needed = next != needed.begin() && absl::StartsWith(path, *std::prev(next));
      if (!is_needed) paths.push_back(std::move(path));
    }
    return paths;
  };
  // A rename frees the name at once, and a worker does the slow removal.
  const std::string old = options_.directory + "/old";
  bool moved = false;
  for (const char* folder : {"/files", "/trees", "/containers"}) {
    for (const std::string& path : unneeded_in(options_.directory + folder)) {
      const std::string aside = absl::StrCat(old, "/", ++moved_);
      if (disk_.MakeDirectory(old, kDirectory).ok() && disk_.Rename(path, aside).ok()) moved = true;
    }
  }
  for (const std::string& path : unneeded_in(options_.secrets + "/files")) disk_.RemoveAll(path);
  if (!moved && !std::exchange(first_sweep_, false)) return;
  Detach(workers_.Run([disk = &disk_, old] {
    for (const std::string& name : disk->List(old)) disk->RemoveAll(absl::StrCat(old, "/", name));
    return absl::OkStatus();
  }));
}

}  // namespace keelson::agent
