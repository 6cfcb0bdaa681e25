#include "cluster/drivers/rsync/blocks.h"

#include <fcntl.h>

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/os.h"
#include "base/try.h"

namespace keelson::rsync {
namespace {

using RangesVisitor = std::function<absl::Status(const Ranges&)>;

// Cuts ranges only between blocks.
absl::Status ForEachBatch(const Ranges& ranges, int64_t max_bytes, const RangesVisitor& visit) {
  Ranges batch;
  int64_t left = max_bytes;
  for (const Range& range : ranges) {
    for (int64_t done = 0; done < range.length;) {
      const int64_t length = std::min(range.length - done, left - left % kBlockBytes);
      batch.push_back({range.path, range.offset + done, length});
      done += length;
      left -= length;
      if (left >= kBlockBytes && batch.size() < kMaxRanges) continue;
      KEELSON_TRY(visit(std::exchange(batch, {})));
      left = max_bytes;
    }
  }
  return batch.empty() ? absl::OkStatus() : visit(batch);
}

absl::StatusOr<std::vector<std::string>> ReadSource(const TreePair& trees, const Ranges& ranges,
                                                    Form form) {
  absl::Time until = absl::Now();
  KEELSON_TRY_VALUE(results, trees.source(ranges, form));
  if (results.size() != ranges.size())
    return absl::InternalError("the source has not returned all ranges");
  int64_t bytes = 0;
  for (const std::string& result : results) bytes += std::ssize(result);
  if (trees.bandwidth) until += absl::Seconds(bytes) / std::max<int64_t>(*trees.bandwidth, 1);
  do {
    if (trees.progress && !trees.progress(std::exchange(bytes, 0)))
      return absl::CancelledError("the copy was cancelled");
    absl::SleepFor(std::min(until - absl::Now(), absl::Milliseconds(200)));
  } while (absl::Now() < until);
  return results;
}

// Returns the blocks that differ. Both sides read at the same time.
absl::StatusOr<Ranges> CompareBlocks(const TreePair& trees, const Ranges& batch) {
  auto reading = std::async(std::launch::async,
                            [&] { return ReadRanges(trees.target, batch, Form::kChecksums); });
  KEELSON_TRY_VALUE(theirs, ReadSource(trees, batch, Form::kChecksums));
  KEELSON_TRY_VALUE(ours, reading.get());
  Ranges different;
  for (size_t i = 0; i < batch.size(); ++i) {
    const Range& range = batch[i];
    const size_t known = std::min(ours[i].size(), theirs[i].size());
    size_t at = 0;
    for (int64_t done = 0; done < range.length; done += kBlockBytes, at += kChecksumBytes) {
      if (at < known && ours[i].compare(at, kChecksumBytes, theirs[i], at, kChecksumBytes) == 0)
        continue;
      different.push_back(
          {range.path, range.offset + done, std::min(kBlockBytes, range.length - done)});
    }
  }
  return different;
}

// Zeros become a hole if the file system allows that, because the source may have one there.
bool WriteBlock(const OwnedFd& file, int64_t offset, std::string_view bytes) {
  if (bytes.find_first_not_of('\0') == std::string_view::npos &&
      os::PunchHole(file.get(), offset, std::ssize(bytes)))
    return true;
  return lseek(file.get(), offset, SEEK_SET) == offset && file.WriteAll(bytes);
}

absl::Status WriteError(const TreePair& trees, const Range& range, int error) {
  return absl::ErrnoToStatus(error, absl::StrCat("can't write ", trees.target, "/", range.path));
}

absl::Status FetchBlocks(const TreePair& trees, const Ranges& blocks) {
  KEELSON_TRY_VALUE(contents, ReadSource(trees, blocks, Form::kBytes));
  absl::StatusOr<OwnedFd> file;
  for (size_t i = 0; i < blocks.size(); ++i) {
    if (i == 0 || blocks[i].path != blocks[i - 1].path)
      file = OpenFileBelow(trees.target, blocks[i].path, O_WRONLY);
    KEELSON_TRY(file.status());
    if (!WriteBlock(*file, blocks[i].offset, contents[i]))
      return WriteError(trees, blocks[i], errno);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status UpdateBlocks(const TreePair& trees, const Ranges& files) {
  Ranges present;
  for (const Range& whole : files) {
    const auto file = OpenFileBelow(trees.target, whole.path, O_WRONLY);
    if (absl::IsNotFound(file.status())) continue;
    KEELSON_TRY(file.status());
    if (ftruncate(file->get(), whole.length) != 0) return WriteError(trees, whole, errno);
    present.push_back(whole);
  }
  const int64_t burst =
      std::clamp(trees.bandwidth.value_or(INT64_MAX) / 4, kBlockBytes, kMaxReadBytes);
  return ForEachBatch(present, kMaxSummedBytes, [&](const Ranges& batch) -> absl::Status {
    KEELSON_TRY_VALUE(blocks, CompareBlocks(trees, batch));
    return ForEachBatch(blocks, burst,
                        [&](const Ranges& some) { return FetchBlocks(trees, some); });
  });
}

absl::StatusOr<std::set<std::string>> FindDifferentFiles(const TreePair& trees,
                                                         const Ranges& files) {
  std::set<std::string> paths;
  const auto compare = [&](const Ranges& batch) -> absl::Status {
    if (batch.size() == 1 && paths.contains(batch[0].path)) return absl::OkStatus();
    KEELSON_TRY_VALUE(blocks, CompareBlocks(trees, batch));
    for (const Range& block : blocks) paths.insert(block.path);
    return absl::OkStatus();
  };
  KEELSON_TRY(ForEachBatch(files, kMaxSummedBytes, compare));
  return paths;
}

}  // namespace keelson::rsync
