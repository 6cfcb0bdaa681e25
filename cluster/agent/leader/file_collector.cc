#include "cluster/agent/leader/file_collector.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/agent/files/manifest.h"
#include "cluster/agent/files/stored_file.h"
#include "cluster/agent/leader/fence.h"
#include "cluster/model/keys.h"

namespace keelson::agent {

void FileCollector::References::Add(const model::ServiceSpec& spec) {
  for (const model::MountSpec& mount : spec.mounts) {
    if (mount.type == model::MountType::kFile) files.insert(mount.source);
    if (mount.type == model::MountType::kTree) trees.insert(mount.source);
    if (!mount.owned_tree.empty()) trees.insert(mount.owned_tree);
    if (!mount.content && !mount.tree.empty()) trees.insert(mount.tree);
  }
}

absl::Status FileCollector::References::AddRecord(const client::KeyValue& record) {
  const auto key = model::ParseKey(record.key);
  if (key && key->kind == model::RecordKind::kJob) {
    KEELSON_TRY_VALUE(job, model::ReadJob(record.value));
    Add(*job.spec);
  } else if (key && key->kind == model::RecordKind::kRelease) {
    KEELSON_TRY_VALUE(release, model::ReadRelease(record.value));
    for (const auto& [name, spec] : release.application.services) Add(*spec);
  }
  return absl::OkStatus();
}

client::Future<std::set<std::string>> FileCollector::FilesOfTree(std::string manifest) {
  std::set<std::string> files;
  KEELSON_AWAIT_RESULT(text, ReadStoredFile(kv_, manifest));
  // No host can use the files of an incomplete manifest.
  if (absl::IsNotFound(text.status())) co_return files;
  const auto entries = text.ok() ? ReadManifest(*text) : text.status();
  if (!entries.ok()) co_return entries.status();
  for (const ManifestEntry& entry : *entries) {
    if (entry.file) files.insert(*entry.file);
  }
  co_return files;
}

client::Future<std::set<std::string>> FileCollector::ReferencedFiles(
    const model::ClusterView& view) {
  if (!view.unreadable().empty()) co_return view.unreadable().begin()->second;
  References references;
  // A running container may belong to a release that is no longer stored.
  for (const auto& [id, task] : view.tasks()) {
    if (task.allocation) references.Add(*task.allocation->spec);
  }
  KEELSON_AWAIT_VALUE(apps, kv_.GetAsync(client::KeyRange::Prefix(cluster_keys::kApps)));
  for (const client::KeyValue& record : apps.kvs) {
    const absl::Status read = references.AddRecord(record);
    if (!read.ok()) co_return absl::DataLossError(absl::StrCat(record.key, ": ", read.message()));
  }
  std::erase_if(trees_, [&](const auto& tree) { return !references.trees.contains(tree.first); });
  for (const std::string& tree : references.trees) {
    if (!trees_.contains(tree)) {
      KEELSON_AWAIT_VALUE(files, FilesOfTree(tree));
      trees_[tree] = std::move(files);
    }
    references.files.insert(trees_[tree].begin(), trees_[tree].end());
    references.files.insert(tree);
  }
  co_return references.files;
}

client::Future<Done> FileCollector::DeleteIfExpired(std::string digest, int64_t used_revision,
                                                    int64_t fence) {
  constexpr int64_t kRetentionMillis = 3'600'000;
  const std::string key = model::FileUsedKey(digest);
  KEELSON_AWAIT_VALUE(used, kv_.GetAsync(client::KeyRange::Key(key)));
  int64_t used_at = 0;
  const bool dated = !used.kvs.empty() && absl::SimpleAtoi(used.kvs.front().value, &used_at) &&
                     used_at <= options_.now();
  if (dated && options_.now() - used_at < kRetentionMillis) co_return Done();
  client::Txn txn;
  txn.If(client::Compare::ModRevision(key).Equals(used_revision));
  // The hour of a file without a valid date begins now.
  txn.Then(dated ? client::Op::Delete(client::KeyRange::Prefix(model::FilePrefix(digest)))
                 : client::Op::Put(key, absl::StrCat(options_.now())));
  KEELSON_AWAIT_VALUE(result, kv_.CommitAsync(Fenced(txn, fence)));
  if (dated && result.succeeded) options_.removed(1);
  co_return Done();
}

client::Future<Done> FileCollector::Collect(const model::ClusterView& view, int64_t fence) {
  // The files are listed before the releases are read. A deployment that refers to a file after
  // that read has updated the file's `used` key after this listing, which fails the deletion.
  const std::string events = model::FilePrefix("_");  // They are many, and are no files.
  const std::vector<client::KeyRange> ranges = {
      client::KeyRange::Between(cluster_keys::kFiles, events),
      client::KeyRange::Between(client::PrefixEnd(events),
                                client::PrefixEnd(cluster_keys::kFiles))};
  std::map<std::string, int64_t> used_revisions;
  for (const client::KeyRange& range : ranges) {
    KEELSON_AWAIT_VALUE(listed, kv_.GetAsync(range, {.keys_only = true}));
    for (const client::KeyValue& pair : listed.kvs) {
      const auto key = model::ParseKey(pair.key);
      if (!key) continue;
      int64_t& revision = used_revisions[key->name];
      if (key->kind == model::RecordKind::kFileUsed) revision = pair.mod_revision;
    }
  }
  if (used_revisions.empty()) co_return Done();
  KEELSON_AWAIT_VALUE(referenced, ReferencedFiles(view));
  for (const auto& [digest, revision] : used_revisions) {
    if (!referenced.contains(digest)) KEELSON_AWAIT_OK(DeleteIfExpired(digest, revision, fence));
  }
  co_return Done();
}

}  // namespace keelson::agent
