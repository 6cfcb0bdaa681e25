#include "cluster/drivers/rsync/copy.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <thread>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/os.h"
#include "base/try.h"

namespace keelson::rsync {
namespace {

class LocalConnection final : public Connection {
 public:
  explicit LocalConnection(std::unique_ptr<Process> sender) : sender_(std::move(sender)) {}
  std::string Read() override { return sender_->Read(); }
  bool Write(std::string_view bytes) override { return sender_->Write(bytes); }
  void Disconnect() override { sender_->Disconnect(); }
  absl::Status Wait() override { return sender_->Wait(); }

 private:
  const std::unique_ptr<Process> sender_;
};

// If one side fails, the other one merely loses its connection.
absl::Status CauseOf(const absl::Status& sent, const absl::Status& received) {
  if (sent.ok() || (!received.ok() && !absl::IsUnavailable(received))) return received;
  return sent;
}

bool HasSameStamp(const Listing& listing, const std::string& path, const FileStamp& now) {
  const auto found = listing.files.find(path);
  return found != listing.files.end() && found->second.inode == now.inode &&
         found->second.changed == now.changed;
}

// If rsync does not write in place, it builds each changed file beside its former version.
absl::Status CheckRoomForRewrite(const std::string& target, const Listing& before,
                                 const Listing& now) {
  int64_t largest = 0;
  for (const auto& [path, stamp] : now.files) {
    if (before.IsCurrent(path, stamp)) continue;
    const auto file = OpenFileBelow(target, path, os::kPathOnly);
    if (struct stat facts{}; file.ok() && fstat(file->get(), &facts) == 0)
      largest = std::max<int64_t>(largest, facts.st_blocks * S_BLKSIZE);
  }
  return largest == 0 ? absl::OkStatus() : CheckRoom(target, largest, 1);
}

}  // namespace

Source LocalSource(const std::string& path) {
  const auto connect = [path](const PassOptions& options,
                              Writers) -> absl::StatusOr<std::unique_ptr<Connection>> {
    KEELSON_TRY_VALUE(sender, Process::StartSender(path, options));
    return std::make_unique<LocalConnection>(std::move(sender));
  };
  return {[path](Writers writers) { return List(path, writers); }, connect,
          [path](Writers) { return std::bind_front(ReadRanges, path); }};
}

absl::StatusOr<OwnedFd> Lock(const std::string& path) {
  OwnedFd file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file.ok()) return absl::ErrnoToStatus(errno, "can't create " + path);
  const absl::Time deadline = absl::Now() + absl::Seconds(10);
  while (flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    if (absl::Now() > deadline)
      return absl::UnavailableError("an earlier rsync still holds " + path);
    absl::SleepFor(absl::Milliseconds(10));
  }
  return file;
}

absl::Status Copy::Transfer(Connection& sender, Process& receiver) const {
  std::atomic<int64_t> bytes = 0;
  std::thread requests([&] {
    for (std::string part; !(part = receiver.Read()).empty();) sender.Write(part);
  });
  std::thread data([&] {
    for (std::string part; !(part = sender.Read()).empty();) {
      if (receiver.Write(part)) bytes += static_cast<int64_t>(part.size());
    }
    receiver.EndInput();
  });
  auto ended = std::async(std::launch::async, [&] { return receiver.Wait(); });
  bool cancelled = false;
  for (bool running = true; running && !cancelled;) {
    running = ended.wait_for(std::chrono::milliseconds(200)) != std::future_status::ready;
    cancelled = options_.progress && !options_.progress(bytes.exchange(0));
  }
  if (cancelled) receiver.Disconnect();
  const absl::Status received = ended.get();
  if (!received.ok() && !absl::IsAborted(received)) {
    receiver.Disconnect();
    sender.Disconnect();
  }
  data.join();
  requests.join();
  const absl::Status sent = sender.Wait();
  return cancelled ? absl::CancelledError("the copy was cancelled") : CauseOf(sent, received);
}

absl::Status Copy::Update(const TreePair& trees, const Listing& listing) const {
  // rsync would put a single file inside a directory that has its name.
  std::error_code error;
  if (listing.is_file && std::filesystem::is_directory(options_.target, error) &&
      !std::filesystem::remove(options_.target, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat("can't replace ", options_.target, " by a file: ", error.message()));
  }
  KEELSON_TRY(MarkChanged(options_.target, copied_, listing));
  if (!listing.structure) return absl::OkStatus();
  Ranges changed;
  for (const auto& [path, stamp] : listing.files) {
    if (!copied_.IsCurrent(path, stamp)) changed.push_back({path, 0, stamp.size});
  }
  return UpdateBlocks(trees, changed);
}

absl::Status Copy::RunRsync(const Listing& listing, Writers writers, const OwnedFd& lock) const {
  const bool is_updated = listing.structure.has_value();
  // rsync is much slower if it looks for holes.
  const bool sparse = absl::c_any_of(listing.files, [&](const auto& file) {
    if (!file.second.has_holes) return false;
    return is_updated ? !OpenFileBelow(options_.target, file.first, os::kPathOnly).ok()
                      : !copied_.IsCurrent(file.first, file.second);
  });
  if (sparse && !is_updated) KEELSON_TRY(CheckRoomForRewrite(options_.target, copied_, listing));
  const PassOptions options{listing.is_file, sparse, options_.bandwidth, listing.bytes, is_updated};
  KEELSON_TRY_VALUE(receiver, Process::StartReceiver(options_.target, options, lock));
  KEELSON_TRY_VALUE(sender, source_.connect(options, writers));
  const absl::Status status = Transfer(*sender, *receiver);
  // The next pass repeats a file that rsync has failed to copy.
  return writers == Writers::kRunning && absl::IsAborted(status) ? absl::OkStatus() : status;
}

// Reads a file again only if it has changed on either side since it was found to be equal.
absl::StatusOr<Copy::Differences> Copy::Verify(const TreePair& trees, Listing listing,
                                               Writers writers) {
  KEELSON_TRY_VALUE(target, List(options_.target, Writers::kStopped));
  std::set<std::string> different;
  Ranges unverified;
  for (auto& [path, stamp] : listing.files) {
    const auto own = target.files.find(path);
    if (own == target.files.end() || own->second.size != stamp.size) {
      different.insert(path);
    } else if (copied_.IsCurrent(path, stamp) && HasSameStamp(verified_, path, own->second)) {
      stamp.recent = false;
    } else if (writers == Writers::kStopped || !stamp.recent) {
      unverified.push_back({path, 0, stamp.size});
    }
  }
  KEELSON_TRY_VALUE(by_content, FindDifferentFiles(trees, unverified));
  different.merge(by_content);

  Differences differences{.in_structure = listing.structure != target.structure};
  for (const std::string& path : different) {
    differences.files[path] = listing.files.at(path);
    listing.files.at(path).recent = true;
  }
  copied_ = std::move(listing);
  verified_ = std::move(target);
  return differences;
}

absl::StatusOr<Copy::Differences> Copy::Attempt(Writers writers, const OwnedFd& lock) {
  KEELSON_TRY_VALUE(listing, source_.list(writers));
  const TreePair trees{source_.reader(writers), options_.target, options_.bandwidth,
                       options_.progress};
  KEELSON_TRY(Update(trees, listing));
  KEELSON_TRY(RunRsync(listing, writers, lock));
  if (listing.structure) return Verify(trees, std::move(listing), writers);
  copied_ = std::move(listing);
  return Differences();
}

absl::Status Copy::Pass(Writers writers) {
  KEELSON_TRY_VALUE(lock, Lock(options_.lock));
  KEELSON_TRY_VALUE(first, Attempt(writers, lock));
  if (writers == Writers::kRunning || first.empty()) return absl::OkStatus();

  // Only after a listing for running writers does every write change a stamp.
  const Writers assumed = options_.allows_other_writers ? Writers::kRunning : Writers::kStopped;
  KEELSON_TRY_VALUE(second, Attempt(assumed, lock));
  auto& files = second.files;
  if (options_.allows_other_writers) {
    KEELSON_TRY_VALUE(now, source_.list(Writers::kStopped));
    std::erase_if(files, [&](const auto& file) {
      return file.second.recent || !HasSameStamp(now, file.first, file.second);
    });
    second.in_structure = false;
  }
  if (second.empty()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the copy ", options_.target, "/", files.empty() ? "" : files.begin()->first,
      " differs from its source after two attempts; stop other programs that write to either, and "
      "check the disks"));
}

}  // namespace keelson::rsync
