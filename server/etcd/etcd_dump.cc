#include "server/etcd/etcd_dump.h"

#include <map>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/json.h"
#include "base/view.h"
#include "proto/etcd/kv.pb.h"
#include "server/etcd/etcd_keys.h"
#include "storage/bolt/bolt_file.h"

namespace keelson::server {
namespace {

using PrintLine = absl::FunctionRef<void(const std::string&)>;

// Calls `visit` with the number of each version, its pair, and whether it is a deletion.
template <typename Visit>
absl::Status ForEachSavedVersion(const BoltReader& file, Visit visit) {
  int64_t number = 0;
  return file.ForEach(etcd::kPairs, [&](std::string_view position, std::string_view bytes) {
    const auto at = etcd::ReadRevisionKey(position);
    mvccpb::KeyValue pair;
    if (!at || !pair.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return absl::DataLossError("a key of the backup is damaged");
    }
    visit(++number, pair, at->deleted);
    return absl::OkStatus();
  });
}

absl::Status DumpPairs(const BoltReader& file, PrintLine print) {
  std::map<std::string, int64_t> newest;
  absl::Status status = ForEachSavedVersion(
      file, [&](int64_t number, const auto& pair, bool) { newest[pair.key()] = number; });
  if (!status.ok()) return status;
  return ForEachSavedVersion(file, [&](int64_t number, const auto& pair, bool deleted) {
    if (deleted || pair.lease() != 0 || newest[pair.key()] != number) return;
    print(JsonObject()
              .Text("key", absl::Base64Escape(pair.key()))
              .Text("value", absl::Base64Escape(pair.value()))
              .Done());
  });
}

absl::Status DumpBucket(const BoltReader& file, const char* bucket, const char* field,
                        PrintLine print) {
  return file.ForEach(bucket, [&](std::string_view, std::string_view bytes) {
    print(JsonObject().Text(field, absl::Base64Escape(ToAbsl(bytes))).Done());
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status DumpEtcdBackup(storage::FileSystem& fs, const std::string& path, PrintLine print) {
  auto opened = fs.Open(path, storage::OpenMode::kReadOnly);
  const auto file = opened.ok() ? storage::OpenBolt(*std::move(opened)) : opened.status();
  const auto enabled = file.ok() ? (*file)->Get(etcd::kAuth, etcd::kAuthEnabled) : file.status();
  if (!enabled.ok()) return enabled.status();
  print(JsonObject().Bool("auth", *enabled == "\1").Done());
  absl::Status status = DumpBucket(**file, etcd::kRoles, "role", print);
  status.Update(DumpBucket(**file, etcd::kUsers, "user", print));
  return status.ok() ? DumpPairs(**file, print) : status;
}

}  // namespace keelson::server
