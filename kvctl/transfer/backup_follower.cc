#include "kvctl/transfer/backup_follower.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "kvctl/transfer/backup_directory.h"
#include "kvctl/transfer/change_file.h"
#include "kvctl/transfer/log_poller.h"
#include "kvctl/transfer/save_file.h"
#include "proto/keelson/backup_files.h"

namespace keelson::kvctl {
namespace {

constexpr absl::Duration kPollEvery = absl::Milliseconds(100);
constexpr absl::Duration kIdleMarkEvery = absl::Seconds(1);
constexpr absl::Duration kMaxRetryDelay = absl::Minutes(5);
constexpr absl::Duration kCatchUpAtStop = absl::Seconds(5);
constexpr int kHashPauseFactor = 100;  // so that hashing takes 1 % of a member's time at most

// A full backup that another thread downloads, and its change file.
class NextBackup {
 public:
  NextBackup(client::Maintenance maintenance, const std::string& endpoint,
             std::unique_ptr<ChangeFile> file)
      : changes(std::move(file)),
        sha256_(std::async(std::launch::async, &NextBackup::Download, this, std::move(maintenance),
                           endpoint, changes->full_backup())) {}
  ~NextBackup() { cancelled_.Set(); }
  NextBackup(const NextBackup&) = delete;
  NextBackup& operator=(const NextBackup&) = delete;

  bool has_ended() const {
    return sha256_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }
  // REQUIRES: has_ended(); called once.
  absl::Status Publish() {
    const auto sha256 = sha256_.get();
    return sha256.ok() ? changes->Publish(*sha256) : sha256.status();
  }

  std::unique_ptr<ChangeFile> changes;

 private:
  absl::StatusOr<std::string> Download(const client::Maintenance& maintenance,
                                       const std::string& endpoint, const std::string& path) {
    KEELSON_TRY_VALUE(file, SaveFile::Create(path));
    std::string last;  // the last part is the checksum
    absl::Status status = maintenance.Snapshot(endpoint, [&](std::string_view bytes, uint64_t) {
      last.assign(bytes);
      return cancelled_.IsSet() ? absl::CancelledError("stopped") : file->Append(bytes);
    });
    if (status.ok()) status = file->Commit();
    if (!status.ok()) return status;
    return last;
  }

  Event cancelled_;
  std::future<absl::StatusOr<std::string>> sha256_;  // its destructor waits for the thread
};

class BackupFollower {
 public:
  BackupFollower(const Invocation& invocation, const FollowOptions& options)
      : invocation_(invocation), options_(options), poller_(invocation), keep_(options.keep) {}

  // Continues the newest backup that has a change file.
  absl::Status Resume() {
    auto backups = ListBackups(options_.directory);
    for (; backups.ok() && !backups->empty(); backups->pop_back()) {
      auto file = ChangeFile::Resume(backups->back());
      if (absl::IsNotFound(file.status())) continue;
      if (absl::IsDataLoss(file.status())) {
        Break(std::string(file.status().message()), KeepOneMore());
        break;
      }
      if (!file.ok()) return file.status();
      current_ = *std::move(file);
      full_due_ = TimeOfBackup(backups->back()) + options_.every;
      Say(absl::StrCat("continuing ", backups->back()));
      break;
    }
    return backups.status();
  }

  // Stores one page, and returns whether the backup now has everything.
  absl::StatusOr<bool> Step() {
    // Only a page that is requested later shows that these belong to the same history.
    const bool downloaded = next_ != nullptr && next_->has_ended();
    const bool hashed = hash_ && hash_->IsReady();
    const ChangeFile* const file = next_ != nullptr ? next_->changes.get() : current_.get();
    KEELSON_TRY_VALUE(response, poller_.Poll(file != nullptr ? &file->cursor() : nullptr));
    if (response.result() != v1::ReadLogResponse::PAGE) {
      BreakAt(response.result());
      return false;
    }
    const v1::LogCursor cursor = response.page().next();
    const bool is_complete = response.page().revision() != 0;
    if (file != nullptr) {
      KEELSON_TRY(StorePage(response.mutable_page(), downloaded));
    }
    if (is_complete && downloaded) FinishFullBackup();
    if (is_complete && hashed) StoreHash();
    if (next_ == nullptr && absl::Now() >= full_due_) StartFullBackup(cursor);
    if (current_ != nullptr && !hash_) StartHashIfDue();
    return is_complete || file == nullptr;
  }

  bool has_backup() const { return current_ != nullptr; }
  void MarkNextPage() { mark_due_ = absl::InfinitePast(); }
  void Say(const std::string& text) const { invocation_.err() << "kvctl: " << text << std::endl; }

 private:
  // Newer backups without a change file must not displace the followed one.
  size_t KeepOneMore() const {
    const auto backups = ListBackups(options_.directory);
    if (options_.keep == 0 || !backups.ok()) return 0;
    const auto followed = std::find_if(backups->rbegin(), backups->rend(), [](const auto& path) {
      return ::access((path + backup_files::kChangesSuffix).c_str(), F_OK) == 0;
    });
    return options_.keep + 1 + static_cast<size_t>(followed - backups->rbegin());
  }

  // A cluster that was replaced may be empty, so its first backup must not displace another one.
  void BreakAt(v1::ReadLogResponse::Result result) {
    if (result == v1::ReadLogResponse::GAP) {
      Break("the backup has a gap, because no member's log reaches back to its end", KeepOneMore());
    } else {
      Break("the cluster was restored or replaced", /*keep=*/0);
    }
  }

  void Break(const std::string& reason, size_t keep) {
    Say(absl::StrCat(reason, "; taking a new full backup"));
    current_ = nullptr;
    next_ = nullptr;
    hash_.reset();
    keep_ = keep;
    full_due_ = absl::InfinitePast();
  }

  absl::Status StorePage(v1::LogPage* page, bool must_mark) {
    const absl::Time now = absl::Now();
    const bool mark_is_due = now >= mark_due_ || now < mark_due_ - kIdleMarkEvery;
    if (page->entries_size() == 0 && !mark_is_due && !must_mark) return absl::OkStatus();
    v1::ChangeRecord record;
    record.mutable_page()->Swap(page);
    KEELSON_TRY(AppendToCurrent(record));
    mark_due_ = now + kIdleMarkEvery;
    if (next_ == nullptr) return absl::OkStatus();
    absl::Status status = next_->changes->Append(record);
    if (!status.ok()) RetryFullBackup(status);
    return status;
  }

  absl::Status AppendToCurrent(const v1::ChangeRecord& record) {
    if (current_ == nullptr) return absl::OkStatus();
    absl::Status status = current_->Append(record);
    if (absl::IsDataLoss(status)) Break(std::string(status.message()), KeepOneMore());
    return status;
  }

  void StartFullBackup(const v1::LogCursor& cursor) {
    RemoveAbandonedParts(options_.directory);
    const absl::Time now = absl::Now();
    auto changes = ChangeFile::Create(
        BackupPathAt(options_.directory, now),
        current_ != nullptr ? current_->series() : absl::ToUnixMillis(now), cursor);
    if (!changes.ok()) return RetryFullBackup(changes.status());
    next_ = std::make_unique<NextBackup>(invocation_.client().maintenance(), poller_.endpoint(),
                                         *std::move(changes));
  }

  void RetryFullBackup(const absl::Status& status) {
    Say(absl::StrCat("the full backup failed: ", status.message(), "; retrying in ",
                     absl::FormatDuration(retry_delay_)));
    next_ = nullptr;
    full_due_ = absl::Now() + retry_delay_;
    retry_delay_ = std::min(2 * retry_delay_, kMaxRetryDelay);
  }

  void FinishFullBackup() {
    if (auto status = next_->Publish(); !status.ok()) return RetryFullBackup(status);
    current_ = std::move(next_->changes);
    next_ = nullptr;
    full_due_ = absl::Now() + options_.every;
    retry_delay_ = absl::Seconds(1);
    hashed_index_ = 0;
    const size_t keep = std::exchange(keep_, options_.keep);
    const absl::Status removed =
        keep == 0 ? absl::OkStatus()
                  : RemoveOldestBackups(options_.directory, current_->full_backup(), keep,
                                        invocation_.err());
    if (!removed.ok()) Say(std::string(removed.message()));
    invocation_.out() << current_->full_backup() << std::endl;
  }

  void StartHashIfDue() {
    if (absl::Now() < hash_due_ || current_->cursor().last().index() == hashed_index_) return;
    hash_began_ = absl::Now();
    hash_ = poller_.log().HashStateAsync(poller_.endpoint(), {.timeout = absl::Minutes(30)});
  }

  void StoreHash() {
    const auto bytes = hash_->Get();
    hash_.reset();
    // The result is seen up to two polls after it has arrived.
    const absl::Duration took = absl::Now() - hash_began_ - 2 * kPollEvery;
    hash_due_ = absl::Now() + std::clamp(kHashPauseFactor * took, absl::Seconds(1), absl::Hours(6));
    v1::ChangeRecord record;
    if (!bytes.ok() || !record.mutable_hash()->ParseFromString(*bytes)) {
      hash_due_ = std::min(hash_due_, absl::Now() + kMaxRetryDelay);
      return;
    }
    record.mutable_hash()->clear_header();
    if (AppendToCurrent(record).ok()) hashed_index_ = record.hash().index();
  }

  const Invocation& invocation_;
  const FollowOptions& options_;
  LogPoller poller_;
  // If both are set, they have the same cursor.
  std::unique_ptr<ChangeFile> current_;
  std::unique_ptr<NextBackup> next_;
  size_t keep_;  // after the next full backup
  absl::Time full_due_ = absl::InfinitePast();
  absl::Duration retry_delay_ = absl::Seconds(1);
  absl::Time mark_due_ = absl::InfinitePast();
  std::optional<client::Future<std::string>> hash_;
  absl::Time hash_began_;
  absl::Time hash_due_ = absl::InfinitePast();
  uint64_t hashed_index_ = 0;
};

// An error at the start that waiting does not cure.
bool IsSetupError(const absl::Status& status) {
  return absl::IsUnimplemented(status) || absl::IsPermissionDenied(status) ||
         absl::IsUnauthenticated(status) || absl::IsInvalidArgument(status);
}

absl::Status FollowUntil(Event& stopped, BackupFollower& follower) {
  bool has_started = false;
  std::optional<absl::StatusCode> reported;  // the kind of the problem that lasts
  absl::Time give_up_at = absl::InfiniteFuture();
  while (true) {
    const bool is_last = stopped.IsSet();
    if (is_last) {
      follower.MarkNextPage();
      give_up_at = std::min(give_up_at, absl::Now() + kCatchUpAtStop);
    }
    const auto is_complete = follower.Step();
    if (!is_complete.ok() && (is_last || (!has_started && IsSetupError(is_complete.status())))) {
      return is_complete.status();
    }
    if (is_complete.ok()) {
      has_started = true;
      if (std::exchange(reported, std::nullopt)) follower.Say("the backup continues");
    } else if (std::exchange(reported, is_complete.status().code()) !=
               is_complete.status().code()) {
      follower.Say(absl::StrCat("the backup is falling behind: ", is_complete.status().message()));
    }
    if (is_last && *is_complete) break;
    if (absl::Now() > give_up_at) return absl::AbortedError("stopped before the backup caught up");
    if (is_complete.value_or(true)) stopped.Wait(kPollEvery);
  }
  return follower.has_backup() ? absl::OkStatus()
                               : absl::AbortedError("stopped before a full backup was complete");
}

}  // namespace

ExitCode FollowCluster(Invocation& invocation, const FollowOptions& options) {
  const OwnedFd lock(open(options.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock.ok() && flock(lock.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return invocation.Report(absl::FailedPreconditionError(absl::StrCat(
        "another `kvctl backup --follow` uses ", options.directory, "; give each a directory")));
  }
  Event stopped;
  const Stop::Listener listener(invocation.stop(), [&stopped] { stopped.Set(); });
  RemoveAbandonedParts(options.directory);
  BackupFollower follower(invocation, options);
  absl::Status status = follower.Resume();
  if (status.ok()) status = FollowUntil(stopped, follower);
  return status.ok() ? kOk
                     : invocation.Report(client::WithOutcome(status, client::Outcome::kFailed));
}

}  // namespace keelson::kvctl
