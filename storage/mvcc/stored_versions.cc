#include "storage/mvcc/stored_versions.h"

#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "storage/mvcc/codec.h"

namespace keelson::storage {

absl::Status StoredVersions::Damaged(const char* what, Revision at, std::string_view key,
                                     const char* problem) const {
  return absl::DataLossError(
      db_.Describe(absl::StrCat(what, " at revision ", at.main, ".", at.sub, " of key ",
                                absl::CEscape(ToAbsl(key)), " ", problem)));
}

absl::StatusOr<VersionPtr> StoredVersions::ReadLatest(std::string_view key) const {
  rocksdb::PinnableSlice record;
  const rocksdb::Status status =
      db_.db().Get(NewReadOptions(), db_.family(kLatest), ToSlice(key), &record);
  if (status.IsNotFound()) return VersionPtr();
  KEELSON_TRY(db_.CheckRead(status, "read latest"));
  if (VersionPtr newest = DecodeVersion(ToView(record), key)) return newest;
  return absl::DataLossError(
      db_.Describe(absl::StrCat("the record of key ", absl::CEscape(ToAbsl(key)), " is damaged")));
}

absl::StatusOr<VersionPtr> StoredVersions::ReadUndo(Revision superseded_by,
                                                    std::string_view key) const {
  rocksdb::PinnableSlice record;
  const rocksdb::Status status =
      db_.db().Get(NewReadOptions(), db_.family(kUndo), UndoKey(superseded_by), &record);
  if (status.IsNotFound()) return Damaged("history", superseded_by, key, "is missing");
  KEELSON_TRY(db_.CheckRead(status, "read undo"));
  UndoHead head;
  VersionPtr replaced;
  if (!DecodeUndo(ToView(record), &head, &replaced))
    return Damaged("history", superseded_by, key, "is damaged");
  if (head.key != key) return Damaged("history", superseded_by, key, "belongs to another key");
  return replaced;
}

absl::StatusOr<VersionPtr> StoredVersions::ReadValue(const Version& version) const {
  rocksdb::PinnableSlice value;
  const rocksdb::Status status = db_.db().Get(NewReadOptions(), db_.family(kUndo),
                                              ValueKey(version.mod(), version.key), &value);
  if (status.IsNotFound()) return Damaged("the value", version.mod(), version.key, "is missing");
  KEELSON_TRY(db_.CheckRead(status, "read value"));
  if (VersionPtr whole = AddValue(version, ToView(value))) return whole;
  return Damaged("the value", version.mod(), version.key, "has the wrong size");
}

}  // namespace keelson::storage
