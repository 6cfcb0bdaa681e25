#include "storage/mvcc/large_values.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "storage/mvcc/codec.h"
#include "storage/mvcc/mutants.h"
#include "storage/mvcc/stored_versions.h"

namespace keelson::storage {
namespace {

constexpr char kSampleProperty[] = "keelson.value-sample";
constexpr size_t kSampleSize = 32;

class ValueSampler : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "KeelsonValueSampler"; }

  // Each place of the sample is a reservoir for one value. The keys seed the random numbers, so
  // that a simulation repeats itself.
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType, rocksdb::SequenceNumber, uint64_t) override {
    if (!IsValueKey(ToView(key)) || value.empty()) return rocksdb::Status::OK();
    bytes_ += value.size();
    const uint64_t chance = (uint64_t{value.size()} << 32) / bytes_;
    random_ += Crc32c(ToView(key));
    for (std::string& place : sample_) {
      random_ = random_ * 6364136223846793005 + 1;  // Knuth's multiplier
      if (random_ >> 32 < chance) place = ToView(key);
    }
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (bytes_ == 0) return rocksdb::Status::OK();
    std::string& encoded = (*properties)[kSampleProperty];
    for (const std::string& key : sample_) {
      AppendVarint(key.size(), &encoded);
      encoded.append(key);
    }
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  std::array<std::string, kSampleSize> sample_;
  uint64_t bytes_ = 0;
  uint64_t random_ = 0;
};

class ValueSamplerFactory : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "KeelsonValueSamplerFactory"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return new ValueSampler();
  }
};

// RocksDB counts the blocks from that of `begin` up to the one before that of `end`.
uint64_t BlockBytesBetween(const RocksDb& db, std::string_view begin, std::string_view end) {
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  uint64_t bytes = 0;
  db.db().GetApproximateSizes(db.family(kUndo), &range, 1, &bytes).PermitUncheckedError();
  return bytes;
}

}  // namespace

// A value of the bound's own revision lives, because a watcher can start there.
bool IsValueDead(const RocksDb& db, std::string_view value_key, int64_t bound) {
  Revision written;
  std::string_view key;
  if (!DecodeValueKey(value_key, &written, &key) || written.main >= bound) return false;
  if (db.oldest_needed().IsKnownToBeAfter(key, written)) return true;
  const StoredVersions files(db);
  absl::StatusOr<VersionPtr> version = files.ReadLatest(key);
  if (version.ok() && !kMutantValueDiesWhenReplaced)
    version = FindVersion(files, *std::move(version), {bound, INT64_MAX});
  if (!version.ok()) return false;
  if (*version == nullptr) return true;
  if ((*version)->mod() <= written) return false;
  db.oldest_needed().Note(key, (*version)->mod());
  return true;
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeValueSampler() {
  return std::make_shared<ValueSamplerFactory>();
}

absl::StatusOr<int> EstimateDeadPercent(const RocksDb& db, const rocksdb::SstFileMetaData& file,
                                        int64_t bound, int min_percent) {
  const std::string end = file.smallestkey + '\0';
  const rocksdb::Range range(file.smallestkey, end);
  rocksdb::TablePropertiesCollection tables;
  KEELSON_TRY(db.CheckRead(
      db.db().GetPropertiesOfTablesInRange(db.family(kUndo), &range, 1, &tables), "drop values"));
  const auto table = tables.find(file.db_path + file.name);
  if (table == tables.end()) return 0;
  const auto& properties = table->second->user_collected_properties;
  const auto sample = properties.find(kSampleProperty);
  if (sample == properties.end()) return 0;
  std::string_view rest = sample->second;
  size_t dead = 0;
  for (uint64_t seen = 0, size = 0; TakeVarint(&rest, &size) && size <= rest.size(); ++seen) {
    if (dead == 0 && seen * min_percent >= 400) return 0;  // Four were to be expected by now.
    if (IsValueDead(db, rest.substr(0, size), bound)) ++dead;
    rest.remove_prefix(size);
  }
  return static_cast<int>(100 * dead / kSampleSize);
}

absl::StatusOr<uint64_t> CountLiveBytes(const RocksDb& db, const rocksdb::SstFileMetaData& file,
                                        int64_t bound) {
  rocksdb::ReadOptions read = NewReadOptions();
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> it(db.db().NewIterator(read, db.family(kUndo)));
  uint64_t needed = 0;
  uint64_t live_in_block = 0;
  std::string previous = file.smallestkey;
  for (it->Seek(previous); it->Valid() && ToView(it->key()) <= file.largestkey; it->Next()) {
    const std::string_view key = ToView(it->key());
    // The file may be compressed, and then a part of a block takes hardly more than all of it.
    if (const uint64_t block = live_in_block > 0 ? BlockBytesBetween(db, previous, key) : 0)
      needed += std::min(std::exchange(live_in_block, 0), block * 5 / 4);
    previous = key;
    // The file's index has the key once more.
    if (!IsValueDead(db, key, bound))
      live_in_block += 2 * key.size() + it->value().size() + kRecordOverheadBytes;
  }
  KEELSON_TRY(db.CheckRead(it->status(), "drop values"));
  return needed + live_in_block;
}

}  // namespace keelson::storage
