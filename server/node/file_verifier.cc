#include "server/node/file_verifier.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/node/log_directory.h"

namespace keelson::server {
namespace {

// Files are read at so many bytes in a second.
constexpr uint64_t kVerifyRate = 16 << 20;

Duration PauseAfter(uint64_t bytes) {
  constexpr uint64_t kMinMillis = 500;
  return std::chrono::milliseconds(std::max(bytes * 1000 / kVerifyRate, kMinMillis));
}

// A process can go on writing to files that were deleted, and loses all of it at its end.
absl::Status CheckStillThere(storage::FileSystem& fs, const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    if (fs.Exists(directory).value_or(true)) continue;
    return absl::AbortedError(
        absl::StrCat(directory, " was deleted or moved while the member was running"));
  }
  return absl::OkStatus();
}

}  // namespace

void FileVerifier::VerifyFiles(Instant now) {
  if (context_.options.corrupt_check_time == Duration(0) || verifying_ || now < verify_due_) {
    return;
  }
  verifying_ = true;
  std::shared_ptr<storage::VerifyJob> job =
      parts_.machine->store().StartVerify(verify_next_, context_.options.thresholds.verify_bytes);
  RunBeside(
      *context_.runner, Runner::Lane::kStore, lifetime_,
      [job, fs = context_.fs,
       directories = std::vector{context_.options.data_dir, LogDirectory(context_.options)}] {
        const absl::Status there = CheckStillThere(*fs, directories);
        return there.ok() ? job->Run() : there;
      },
      [this, job, generation = parts_.machine->generation()](const absl::Status& status) {
        if (context_.stopped) return;
        if (absl::IsAborted(status)) return context_.fatal(status);
        verifying_ = false;
        const bool same_store = generation == parts_.machine->generation();
        verify_next_ = same_store ? job->next() : 0;
        const Duration pause = PauseAfter(job->bytes());
        verify_due_ =
            context_.loop->Now() +
            (verify_next_ == 0 ? std::max(context_.options.corrupt_check_time, pause) : pause);
        if ((absl::IsDataLoss(status) || absl::IsNotFound(status)) && same_store)
          parts_.health.OnDamage(status);
      });
}

}  // namespace keelson::server
