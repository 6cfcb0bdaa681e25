#include "kvctl/follow/snapshot.h"

#include <algorithm>
#include <utility>

#include "base/sha256.h"
#include "proto/etcd/buckets.h"

namespace keelson::kvctl::follow {
namespace {

// A key of the bucket of pairs: the revision, '_', the position in it, and 't' for a deletion.
constexpr size_t kRevisionKeyBytes = 17;

int64_t MainRevisionOf(std::string_view key) {
  uint64_t number = 0;
  for (const char byte : key.substr(0, sizeof(number)))
    number = number << 8 | static_cast<uint8_t>(byte);
  return static_cast<int64_t>(number);
}

absl::Status ParseRecord(std::string_view bytes, google::protobuf::MessageLite* message) {
  if (message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return absl::OkStatus();
  return absl::DataLossError("the snapshot has an invalid " + std::string(message->GetTypeName()));
}

}  // namespace

absl::Status DownloadSnapshot(Side& side, const Meanwhile& meanwhile,
                              absl::FunctionRef<absl::Status(std::string_view, uint64_t)> sink) {
  const std::unique_ptr<Stream> stream = side.Open(
      "/etcdserverpb.Maintenance/Snapshot", etcdserverpb::SnapshotRequest(), /*is_last=*/true);
  Sha256 checksum;
  etcdserverpb::SnapshotResponse response;
  do {
    KEELSON_TRY(side.Receive(*stream, &response, meanwhile));
    checksum.Add(response.blob());
    KEELSON_TRY(sink(response.blob(), response.remaining_bytes()));
  } while (response.remaining_bytes() > 0);
  KEELSON_TRY(side.Receive(*stream, &response, meanwhile));
  if (checksum.Finish() != response.blob())
    return side.Blame(absl::UnavailableError("the snapshot does not match its checksum"));
  return sink(response.blob(), 0);
}

absl::StatusOr<Snapshot> Snapshot::Fetch(Side& side, const Meanwhile& meanwhile,
                                         bool shows_progress) {
  Snapshot snapshot;
  KEELSON_TRY_VALUE(created, side.world().NewScratch());
  snapshot.file_ = std::move(created);
  Scratch* const file = snapshot.file_.get();
  KEELSON_TRY(DownloadSnapshot(side, meanwhile, [&](std::string_view part, uint64_t left) {
    const uint64_t done = file->size() + part.size();
    if (shows_progress) side.world().ShowProgress(done, done + left);
    return file->Append(part);
  }));
  const auto read = [file](uint64_t offset, size_t size, char* into) {
    return file->Read(offset, size, into);
  };
  KEELSON_TRY_VALUE(database, BoltReader::Open({"the snapshot", file->size(), read}));
  snapshot.database_ = std::move(database);
  return snapshot;
}

absl::StatusOr<v1::FollowUsers> Snapshot::Users() const {
  v1::FollowUsers all;
  KEELSON_TRY(database_->ForEach(etcd_buckets::kUsers, [&](auto, std::string_view record) {
    return ParseRecord(record, all.add_users());
  }));
  KEELSON_TRY(database_->ForEach(etcd_buckets::kRoles, [&](auto, std::string_view record) {
    return ParseRecord(record, all.add_roles());
  }));
  KEELSON_TRY_VALUE(enabled, database_->Get(etcd_buckets::kAuth, etcd_buckets::kAuthEnabled));
  all.set_enabled(enabled == "\x01");
  return all;
}

// A compaction that etcd has begun holds for its readers, although it is not finished.
absl::StatusOr<int64_t> Snapshot::CompactRevision() const {
  int64_t revision = 0;
  for (const char* name : {etcd_buckets::kFinishedCompaction, etcd_buckets::kScheduledCompaction}) {
    KEELSON_TRY_VALUE(key, database_->Get(etcd_buckets::kMeta, name));
    revision = std::max(revision, MainRevisionOf(key.value_or("")));
  }
  return revision;
}

absl::Status Snapshot::ForEachEvent(absl::FunctionRef<absl::Status(mvccpb::Event)> visit) const {
  return database_->ForEach(etcd_buckets::kPairs, [&](std::string_view at, std::string_view pair) {
    mvccpb::Event event;
    KEELSON_TRY(ParseRecord(pair, event.mutable_kv()));
    // A restore that raises the revision leaves a record without a key.
    if (event.kv().key().empty()) return absl::OkStatus();
    if (at.size() > kRevisionKeyBytes) event.set_type(mvccpb::Event::DELETE);
    event.mutable_kv()->set_mod_revision(MainRevisionOf(at));
    return visit(std::move(event));
  });
}

}  // namespace keelson::kvctl::follow
