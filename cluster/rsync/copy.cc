#include "cluster/rsync/copy.h"

#include <fcntl.h>
#include <sys/file.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <thread>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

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

}  // namespace

Source LocalSource(const std::string& path) {
  const auto connect = [path](const PassOptions& options,
                              Writers) -> absl::StatusOr<std::unique_ptr<Connection>> {
    auto sender = Process::StartSender(path, options);
    if (!sender.ok()) return sender.status();
    return std::make_unique<LocalConnection>(*std::move(sender));
  };
  return {[path](Writers writers) { return List(path, writers); }, connect};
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

absl::Status Copy::Pass(Writers writers) {
  const auto lock = Lock(options_.lock);
  if (!lock.ok()) return lock.status();
  auto listing = source_.list(writers);
  if (!listing.ok()) return listing.status();
  // rsync would put a single file inside a directory that has its name.
  std::error_code error;
  if (listing->is_file && std::filesystem::is_directory(options_.target, error) &&
      !std::filesystem::remove(options_.target, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat("can't replace ", options_.target, " by a file: ", error.message()));
  }
  if (absl::Status marked = MarkChanged(options_.target, copied_, *listing); !marked.ok())
    return marked;
  // rsync is much slower if it looks for holes.
  const bool sparse = absl::c_any_of(listing->files, [this](const auto& file) {
    return file.second.has_holes && !copied_.IsCurrent(file.first, file.second);
  });
  const PassOptions options{listing->is_file, sparse, options_.bandwidth, listing->bytes};
  const auto receiver = Process::StartReceiver(options_.target, options, *lock);
  if (!receiver.ok()) return receiver.status();
  const auto sender = source_.connect(options, writers);
  if (!sender.ok()) return sender.status();
  absl::Status status = Transfer(**sender, **receiver);
  // rsync does not set the time of a file that it has failed to copy, so the next pass repeats it.
  if (writers == Writers::kRunning && absl::IsAborted(status)) status = absl::OkStatus();
  if (status.ok()) copied_ = *std::move(listing);
  return status;
}

}  // namespace keelson::rsync
