#include "cluster/recovery/release_export.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/try.h"
#include "client/keelson/recovery.h"
#include "cluster/agent/files/manifest.h"
#include "cluster/agent/files/stored_file.h"
#include "cluster/api/image_client.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/keys.h"
#include "cluster/model/tunnel.h"

namespace keelson::recovery {
namespace {

constexpr const char* kSubdirectories[] = {"files", "secrets", "images"};

// Users write releases, and these names become paths.
absl::Status CheckDigest(const std::string& name) {
  if (name.size() == 64 && absl::c_all_of(name, absl::ascii_isxdigit)) return absl::OkStatus();
  return absl::DataLossError("the release names a file or an image by a malformed digest");
}

class Exporter {
 public:
  Exporter(const client::Kv& kv, api::HostClient& agents, const ReleaseExport& request)
      : kv_(kv), agents_(agents), request_(request) {}

  absl::Status Run() {
    absl::Status status = CreatePrivateDirectory(request_.directory);
    for (const char* name : kSubdirectories) status.Update(CreatePrivateDirectory(PathOf(name)));
    const auto text = Value(model::ReleaseKey(request_.app, request_.release));
    KEELSON_TRY_VALUE(release, text.ok() ? model::ReadRelease(*text) : text.status());
    status.Update(Write("release.json", text));
    for (const auto& [name, spec] : release.application.services) {
      for (const model::MountSpec& mount : spec->mounts) {
        if (status.ok()) status = AddMount(mount);
      }
      if (status.ok()) status = AddImage(name, ImageOf(*spec));
    }
    return status;
  }

 private:
  std::string PathOf(const std::string& name) const { return request_.directory + "/" + name; }

  absl::StatusOr<std::string> Value(const std::string& key) const {
    KEELSON_TRY_VALUE(got, kv_.Get(client::KeyRange::Key(key)));
    if (got.kvs.empty()) return absl::NotFoundError("the store no longer has " + key);
    return got.kvs[0].value;
  }

  bool WasAdded(const std::string& name) { return !added_.insert(name).second; }

  absl::Status Write(const std::string& name, const absl::StatusOr<std::string>& content) {
    if (!content.ok()) return content.status();
    return WriteFileAtomically(PathOf(name), *content, {.durable = false});
  }

  absl::Status AddMount(const model::MountSpec& mount) {
    if (mount.type == model::MountType::kFile) {
      return mount.sealed ? AddSecret(mount.source) : AddFile(mount.source);
    }
    if (!mount.owned_tree.empty()) {
      KEELSON_TRY(AddTree(mount.owned_tree));
    }
    if (mount.type == model::MountType::kTree) return AddTree(mount.source);
    return !mount.content && !mount.tree.empty() ? AddTree(mount.tree) : absl::OkStatus();
  }

  absl::Status AddFile(const std::string& digest) {
    absl::Status valid = CheckDigest(digest);
    if (!valid.ok() || WasAdded("files/" + digest)) return valid;
    return Write("files/" + digest, agent::ReadStoredFile(kv_, digest).Get());
  }

  absl::Status AddTree(const std::string& manifest) {
    absl::Status status = AddFile(manifest);
    const auto text = status.ok() ? ReadFileContent(PathOf("files/" + manifest)) : status;
    KEELSON_TRY_VALUE(entries, text.ok() ? agent::ReadManifest(*text) : text.status());
    for (const agent::ManifestEntry& entry : entries) {
      if (status.ok() && entry.file) status = AddFile(*entry.file);
    }
    return status;
  }

  absl::Status AddSecret(const std::string& name) {
    KEELSON_TRY(CheckDigest(name));
    const auto content = agent::ReadStoredParts(kv_, name).Get();
    if (content.ok() && content->empty()) return agent::IncompleteFileError(name);
    KEELSON_TRY(Write("secrets/" + name, content));
    return Write("secrets/" + name + ".key",
                 client::Recovery(kv_.core()).SealedKey(name, request_.target));
  }

  absl::Status AddImage(const std::string& service, const std::string& image) {
    const auto file = ImageFileOf(image);
    if (!file || WasAdded(*file)) return absl::OkStatus();
    KEELSON_TRY_VALUE(records, kv_.Get(client::KeyRange::Prefix(cluster_keys::kHosts)));
    model::ClusterView view;
    for (const client::KeyValue& pair : records.kvs) {
      view.Apply(pair.key, &pair.value, pair.mod_revision).IgnoreError();
    }
    absl::Status status = absl::NotFoundError("no live host has it; run `kvctl up --build`");
    for (const auto& [name, host] : view.hosts()) {
      if (!host.live || !host.info) continue;
      const api::HostAddress address{name, *model::PeerAgentAddress(view, name),
                                     host.info->reporting_since};
      const auto found = api::FindImageOn(agents_, address, image);
      if (found.ok() && found->id.empty()) continue;
      status = found.ok() ? Download(*agents_.GetImage(address, found->id), *file) : found.status();
      if (status.ok()) return status;
    }
    return absl::Status(status.code(),
                        absl::StrCat("can't save the image of ", service, ": ", status.message()));
  }

  absl::Status Download(api::FileSource& source, const std::string& name) const {
    KEELSON_TRY_VALUE(file, AtomicFile::Create(PathOf(name), {.durable = false}));
    while (true) {
      KEELSON_TRY_VALUE(part, source.Next());
      if (part.empty()) return file->Commit();
      KEELSON_TRY(file->Append(part));
    }
  }

  const client::Kv& kv_;
  api::HostClient& agents_;
  const ReleaseExport& request_;
  std::set<std::string> added_;
};

}  // namespace

std::optional<std::string> ImageFileOf(const std::string& image) {
  constexpr std::string_view kId = "sha256:";
  if (!image.starts_with(kId) || !CheckDigest(image.substr(kId.size())).ok()) return std::nullopt;
  return absl::StrCat("images/", image.substr(kId.size()), ".tar");
}

absl::Status ExportRelease(const client::Kv& kv, api::HostClient& agents,
                           const ReleaseExport& request) {
  return Exporter(kv, agents, request).Run();
}

}  // namespace keelson::recovery
