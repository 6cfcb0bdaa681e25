// Follows the output and the exits of the containers that `up` starts, as Docker Compose does when
// it runs in the foreground.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/control/waits/service_wait.h"

namespace keelson::control {

struct AttachmentOptions {
  enum class Abort { kNever, kOnExit, kOnFailure };
  AppId app = {};
  ServiceNames started = {};    // a failure to start one of these ends Follow
  ServiceNames monitored = {};  // their exits count
  ServiceNames logged = {};
  Abort abort = Abort::kNever;
  // These run on any thread, one at a time. A container's exit comes after its last line.
  std::function<void(const Container&, const api::LogEntry&)> on_line = {};
  std::function<void(const Container&)> on_exit = {};
};

// Call SkipEarlierOutput before the deployment, then Follow, and Drain after stopping the services.
// The object must outlive the futures, and only one of them may be pending. Streams from the agents
// may outlive it, as in FollowLogs, but call no callback any more.
class Attachment {
 public:
  Attachment(const Context& context, AttachmentOptions options);
  ~Attachment();

  Future<Done> SkipEarlierOutput();

  // Returns when an exit calls for an abort, or when all monitored containers have exited or are
  // gone. Fails if a service cannot start. Future::Cancel ends it.
  Future<Done> Follow(Rollout rollout);

  // Passes on the remaining lines and exits.
  Future<Done> Drain();

  // Returns the code of the exit that has called for an abort, if there was one.
  std::optional<int64_t> abort_code() const { return abort_code_; }

  // Returns the code of the first exit of a container of `service`, if there was one.
  std::optional<int64_t> ExitCodeOf(const std::string& service) const;

 private:
  using ContainerKey = std::pair<std::string, std::string>;  // host and id
  struct Output;
  struct Followed {
    model::TaskStatus status = {};  // when its latest stream was opened
    std::optional<Future<Done>> stream = {};
    int64_t restarts = 0;
    bool has_run = false;  // since the deployment
    bool exit_is_reported = false;
    int polls_since_exit = 0;
  };

  static ContainerKey KeyOf(const TaskLocation& task) { return {task.host.name, task.container}; }
  // Returns whether a monitored container still runs, or has output left.
  bool Poll(const model::ClusterView& view);
  // Returns whether the container's output is complete up to its present state.
  bool FollowOutput(const Container& container, Followed* followed);
  void ReportExit(const Container& container);
  // Whether a monitored service is about to get a container.
  bool IsReplacing(const model::ClusterView& view) const;
  absl::StatusOr<bool> HaveAllStarted(const model::ClusterView& view, const Rollout& rollout);

  const Context& context_;
  const AttachmentOptions options_;
  const std::shared_ptr<Output> output_;
  std::map<ContainerKey, Followed> followed_;
  std::map<std::string, int64_t> exit_codes_;
  std::optional<int64_t> abort_code_;
  bool has_unreported_exit_ = false;
  ServiceNames running_;  // those of `started` that have started
};

}  // namespace keelson::control
