#include "server/node/repair_record.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/crc32c.h"

namespace keelson::server {
namespace {

using storage::JoinPath;

std::string RepairRecordText(const RepairRecord& record) {
  const std::string text = absl::StrCat("keelson-repair 1 ", static_cast<int>(record.state), " ",
                                        record.repairs, " ", record.cleared_at.value(), " ");
  return absl::StrCat(text, absl::StrFormat("%08x\n", Crc32c(text)));
}

void LinkFiles(storage::FileSystem& fs, const std::string& from, const std::string& to) {
  const auto names = fs.List(from);
  if (!names.ok() || !fs.CreateDirectories(to).ok()) return;
  for (const std::string& name : *names) {
    fs.Link(JoinPath(from, name), JoinPath(to, name)).IgnoreError();
  }
}

}  // namespace

std::string DamageDirectory(const std::string& data_dir) {
  return JoinPath(data_dir, "member/damaged");
}

absl::StatusOr<RepairRecord> LoadRepairRecord(storage::FileSystem& fs,
                                              const std::string& data_dir) {
  const auto text = storage::ReadFile(fs, JoinPath(DamageDirectory(data_dir), "record"), 4096);
  if (absl::IsNotFound(text.status())) return RepairRecord();
  if (!text.ok()) return text.status();
  const std::vector<std::string> words = absl::StrSplit(*text, ' ');
  RepairRecord record;
  uint32_t state = 0;
  uint64_t cleared_at = 0;
  if (words.size() == 6 && absl::SimpleAtoi(words[2], &state) && state <= 2 &&
      absl::SimpleAtoi(words[3], &record.repairs) && absl::SimpleAtoi(words[4], &cleared_at)) {
    record.state = static_cast<RepairRecord::State>(state);
    record.cleared_at = raft::Index(cleared_at);
    if (RepairRecordText(record) == *text) return record;
  }
  return RepairRecord{.state = RepairRecord::State::kDamaged};
}

absl::Status SaveRepairRecord(storage::FileSystem& fs, const std::string& data_dir,
                              const RepairRecord& record) {
  const std::string dir = DamageDirectory(data_dir);
  if (auto status = storage::CreateDirectoriesDurably(fs, dir); !status.ok()) return status;
  return storage::WriteFileDurably(fs, JoinPath(dir, "record"), RepairRecordText(record));
}

absl::Status KeepEvidence(storage::FileSystem& fs, const std::string& data_dir,
                          const std::string& store_root, const std::string& cause) {
  const std::string dir = JoinPath(DamageDirectory(data_dir), "store");
  absl::Status status = fs.RemoveAll(dir);
  if (status.ok()) status = storage::CreateDirectoriesDurably(fs, dir);
  if (!status.ok()) return status;
  const auto names = fs.List(store_root);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name == "CURRENT") fs.Link(JoinPath(store_root, name), JoinPath(dir, name)).IgnoreError();
    if (absl::ascii_isdigit(static_cast<unsigned char>(name[0]))) {
      LinkFiles(fs, JoinPath(store_root, name), JoinPath(dir, name));
    }
  }
  return storage::WriteFileDurably(fs, JoinPath(dir, "cause"), cause + "\n");
}

absl::Status RemoveEvidence(storage::FileSystem& fs, const std::string& data_dir) {
  return fs.RemoveAll(JoinPath(DamageDirectory(data_dir), "store"));
}

// The store's errors carry the words of RocksDB and of storage/fs.
bool IsStoreDamage(const absl::Status& status) {
  if (absl::IsNotFound(status)) return true;
  if (!absl::IsDataLoss(status)) return false;
  const auto says = [&status](const char* text) {
    return absl::StrContains(status.message(), text);
  };
  if (says("can't be trusted") || says("the power is cut")) return false;
  return !says("IO error: ") || says("No such file");
}

}  // namespace keelson::server
