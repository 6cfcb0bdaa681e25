// Connects one run of a command to cluster/control.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/control/adapters/grpc_agents.h"
#include "cluster/control/adapters/grpc_containers.h"
#include "cluster/control/adapters/grpc_data.h"
#include "cluster/control/adapters/local_workstation.h"
#include "cluster/control/adapters/store_authority.h"
#include "cluster/control/context.h"
#include "kvctl/apps/progress_printer.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// Owns the context of the use cases, and prints their progress. Used by the command's thread,
// except that any thread may call the first three functions.
class Session {
 public:
  explicit Session(Invocation& invocation);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  Invocation& invocation() const { return invocation_; }
  const control::Context& context() const { return context_; }

  // For exec, attach and file copies. FailedPrecondition unless the user has logged in.
  absl::StatusOr<api::HostClient*> Hosts();

  // Waits for `future`, and cancels it on Ctrl-C. Returns nothing if it was interrupted.
  template <typename T>
  std::optional<absl::StatusOr<T>> WaitInterruptibly(client::Future<T> future) {
    std::atomic<bool> interrupted = false;
    const Stop::Listener listener(invocation_.stop(), [&interrupted, cancel = future.Canceller()] {
      interrupted = true;
      cancel();
    });
    absl::StatusOr<T> result = future.Get();
    if (interrupted && !result.ok()) return std::nullopt;
    return result;
  }

  // Warns on stderr if the store has no quorum, so that the output may be out of date.
  void WarnIfStale() const;

  // The exit code of a listing: kFailed if it may be incomplete because a record cannot be read.
  ExitCode ListingExitCode() const { return printer_.saw_unreadable_record() ? kFailed : kOk; }

  // Shows the answer, warns if it is stale, and returns ListingExitCode().
  ExitCode ShowListing(const Answer& answer) const;

  // Reports a failed change. Without a quorum, it also names the missing members and the remedy.
  ExitCode ReportFailedChange(const absl::Status& status) const;

 private:
  Invocation& invocation_;
  ProgressPrinter printer_;
  control::StoreAuthority authority_;
  control::LocalWorkstation workstation_;
  std::optional<control::GrpcAgents> agents_;
  control::GrpcData data_;
  std::optional<control::GrpcContainers> containers_;
  std::shared_ptr<control::TrashAccess> trash_;
  control::Context context_;
};

}  // namespace keelson::kvctl
