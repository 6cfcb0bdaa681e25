// Reads the cluster's log from whichever member can continue it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/backup_log.h"
#include "kvctl/cli/command.h"
#include "proto/keelson/backup.pb.h"

namespace keelson::kvctl {

// One thread at a time.
class LogPoller {
 public:
  // `invocation` must outlive the poller.
  explicit LogPoller(const Invocation& invocation);

  // Returns the page after `cursor`, or a first cursor if that is null. The result is a break only
  // if no member returns a page. Blocks.
  absl::StatusOr<v1::ReadLogResponse> Poll(const v1::LogCursor* cursor);

  // The member that returned the last page.
  const std::string& endpoint() const { return endpoints_[current_]; }
  const client::BackupLog& log() const { return log_; }

 private:
  void NotifyOtherMembers();

  const std::vector<std::string>& endpoints_;
  const client::BackupLog log_;
  client::CallOptions call_;
  size_t current_ = 0;
  absl::Time notify_at_ = absl::InfinitePast();
  std::vector<client::Future<std::string>> notifications_;
};

}  // namespace keelson::kvctl
