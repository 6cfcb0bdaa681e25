#include "kvctl/apps/files_upload.h"

#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/cli/progress.h"

namespace keelson::kvctl {
namespace {

// Below what the store takes at once.
constexpr size_t kPartBytes = 1'000'000;

absl::Status Upload(const client::Kv& kv, const compose::ShippedFile& file) {
  const size_t parts = std::max<size_t>((file.size + kPartBytes - 1) / kPartBytes, 1);
  // First, so that nobody removes it as one that is no longer used.
  const auto used = kv.Put(model::FileUsedKey(file.sha256), std::to_string(MillisNow()));
  if (!used.ok()) return used.status();
  const std::string prefix = absl::StrCat(model::kFiles, file.sha256, "/");
  const auto known = kv.Get(client::KeyRange::Prefix(prefix), {.count_only = true});
  if (!known.ok()) return known.status();
  if (known->count == static_cast<int64_t>(parts) + 1) return absl::OkStatus();
  const auto bytes = BytesOf(file);
  if (!bytes.ok()) return bytes.status();
  for (size_t part = 0; part < parts; ++part) {
    const auto put = kv.Put(model::FilePartKey(file.sha256, static_cast<int64_t>(part)),
                            bytes->substr(part * kPartBytes, kPartBytes));
    if (!put.ok()) return put.status();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> BytesOf(const compose::ShippedFile& file) {
  if (file.path.empty()) return file.content;
  std::ifstream in(file.path, std::ios::binary);
  std::ostringstream bytes;
  bytes << in.rdbuf();
  if (!in) return absl::NotFoundError(absl::StrCat(file.path, ": can't be read any more"));
  if (bytes.str().size() != file.size) {
    return absl::AbortedError(absl::StrCat(file.path, ": has changed meanwhile; try again"));
  }
  return bytes.str();
}

absl::Status UploadFiles(const Invocation& invocation,
                         const std::vector<compose::ShippedFile>& files) {
  uint64_t all = 0;
  for (const compose::ShippedFile& file : files) all += file.size;
  ProgressLine progress(invocation, ProgressLine::Unit::kBytes);
  uint64_t done = 0;
  for (const compose::ShippedFile& file : files) {
    const absl::Status status = Upload(invocation.client().kv(), file);
    if (!status.ok()) return status;
    done += file.size;
    progress.Show(done, all);
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
