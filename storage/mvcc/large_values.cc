#include "storage/mvcc/large_values.h"

#include <algorithm>
#include <array>
#include <map>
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
// If so many values are all alive, the file is hardly half dead.
constexpr size_t kQuickSampleSize = 8;
// So many neighbours are merged if they fit into one file.
constexpr size_t kMergedFiles = 8;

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

size_t CountDeadInSample(RocksDb& db, const rocksdb::TableProperties& table, int64_t bound) {
  const auto property = table.user_collected_properties.find(kSampleProperty);
  if (property == table.user_collected_properties.end()) return 0;
  std::string_view rest = property->second;
  size_t dead = 0;
  for (uint64_t seen = 0, size = 0; TakeVarint(&rest, &size) && size <= rest.size(); ++seen) {
    if (seen == kQuickSampleSize && dead == 0 && !db.retention().is_short_of_room()) break;
    if (IsValueDead(db, rest.substr(0, size), bound)) ++dead;
    rest.remove_prefix(size);
  }
  return dead;
}

// Gathers the groups from the files of a level, which come in their order.
class ValueFileGroups {
 public:
  void AddAlone(const std::string& name, uint64_t live_bytes) {
    EndRun();
    by_bytes_.emplace(live_bytes, std::vector{name});
  }
  void AddToRun(const rocksdb::SstFileMetaData& file, uint64_t max_bytes) {
    if (run_bytes_ + file.size > max_bytes) EndRun();
    run_.push_back(file.name);
    run_bytes_ += file.size;
  }
  void EndRun() {
    if (run_.size() >= kMergedFiles) by_bytes_.emplace(run_bytes_, run_);
    run_.clear();
    run_bytes_ = 0;
  }
  std::vector<std::vector<std::string>> List() const {
    std::vector<std::vector<std::string>> groups;
    groups.reserve(by_bytes_.size());
    for (const auto& [bytes, names] : by_bytes_) groups.push_back(names);
    return groups;
  }

 private:
  std::multimap<uint64_t, std::vector<std::string>> by_bytes_;
  std::vector<std::string> run_;
  uint64_t run_bytes_ = 0;
};

}  // namespace

// A value of the bound's own revision lives, because a watcher can start there.
bool IsValueDead(const RocksDb& db, std::string_view value_key, int64_t bound) {
  Revision written;
  std::string_view key;
  if (!DecodeValueKey(value_key, &written, &key) || written.main >= bound) return false;
  const StoredVersions files(db);
  absl::StatusOr<VersionPtr> version = files.ReadLatest(key);
  if (version.ok() && !kMutantValueDiesWhenReplaced)
    version = FindVersion(files, *std::move(version), {bound, INT64_MAX});
  return version.ok() && (*version == nullptr || (*version)->mod() > written);
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeValueSampler() {
  return std::make_shared<ValueSamplerFactory>();
}

absl::StatusOr<std::vector<std::vector<std::string>>> PickValueFiles(RocksDb& db, int64_t bound) {
  const std::string begin = ValueKey({0, 0}, "");
  const std::string end = ValueKey({std::max<int64_t>(bound, 0), 0}, "");
  const rocksdb::Range range(begin, end);
  rocksdb::TablePropertiesCollection tables;
  KEELSON_TRY(db.CheckRead(
      db.db().GetPropertiesOfTablesInRange(db.family(kUndo), &range, 1, &tables), "drop values"));
  rocksdb::ColumnFamilyMetaData files;
  db.db().GetColumnFamilyMetaData(db.family(kUndo), &files);

  const bool is_short = db.retention().is_short_of_room();
  const uint64_t file_bytes = db.options().file_bytes;
  ValueFileGroups groups;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const auto table = tables.find(file.db_path + file.name);
      if (table == tables.end() || !IsValueKey(file.smallestkey)) continue;
      const size_t dead = CountDeadInSample(db, *table->second, bound);
      if (dead >= (is_short ? 1 : kSampleSize / 2)) {
        groups.AddAlone(file.name, file.size * (kSampleSize - dead) / kSampleSize);
      } else if (!is_short && file.size < file_bytes / kMergedFiles) {
        groups.AddToRun(file, file_bytes);
      } else {
        groups.EndRun();
      }
    }
    groups.EndRun();
  }
  return groups.List();
}

}  // namespace keelson::storage
