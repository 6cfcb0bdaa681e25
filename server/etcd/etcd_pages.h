// One pass over a view of the store that produces the pages of etcd's file, slice by slice.
// README.md lists the buckets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/etcd/content_digest.h"
#include "server/etcd/oldest_versions.h"
#include "storage/bolt/bolt_writer.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// One thread at a time.
class EtcdPages {
 public:
  // kMeasure yields the same layout with less work, and pages whose content is of no use.
  enum class Purpose { kMeasure, kWrite };

  EtcdPages(storage::ReadViewPtr view, Purpose purpose, uint64_t sort_memory);

  // Works for one slice and returns the pages that it completed, possibly none.
  // FailedPrecondition: etcd's file cannot hold a name. REQUIRES: layout() is empty.
  absl::StatusOr<std::string> Next();

  // Is set after the last slice.
  const std::optional<storage::BoltLayout>& layout() const { return layout_; }
  int64_t versions() const { return versions_; }

 private:
  // Each step works for one slice, and returns whether its part of the file is complete.
  using Done = absl::StatusOr<bool>;
  Done ReadFirstChanges();
  Done WriteOldest();
  Done WriteHistory();
  Done WriteLeases();
  Done WriteAuthState();
  Done WriteUsers();
  Done WriteRoles();
  Done WriteMeta();
  Done WriteMetaRecords();
  Done WriteStamps();
  Done WriteLast();

  void Begin(std::string_view bucket);
  void Add(std::string_view key, std::string_view value);
  void AddVersion(const etcd::RevisionKey& at, std::string_view record);
  // Visits the next slice of the view's records, until `visit` fails.
  using RecordVisitor = absl::FunctionRef<absl::Status(std::string_view, std::string_view)>;
  Done Visit(storage::RecordKind kind, std::string_view prefix, RecordVisitor visit);

  const storage::ReadViewPtr view_;
  const Purpose purpose_;
  const uint64_t sort_memory_;
  size_t step_ = 0;
  std::string bucket_;
  storage::BoltWriter out_;
  std::optional<etcd::ContentDigest> digest_;  // while content is added for kWrite
  std::string content_digest_ = std::string(Sha256::kDigestBytes, '\0');
  std::unique_ptr<OldestVersions> oldest_;
  std::unique_ptr<storage::HistoryCursor> history_;
  std::vector<storage::Change> changes_;  // read, and not yet written
  size_t changes_written_ = 0;
  std::string next_record_;
  uint64_t meta_records_ = 0;
  int64_t next_stamp_ = 0;    // a revision
  storage::Revision newest_;  // of the last version written
  int64_t versions_ = 0;
  std::optional<storage::BoltLayout> layout_;
};

}  // namespace keelson::server
