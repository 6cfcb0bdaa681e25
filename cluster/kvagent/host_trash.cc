#include "cluster/kvagent/host_trash.h"

#include <utility>

namespace keelson::agent {
namespace {

template <typename T>
Background ForwardResult(client::Future<T> future, client::Promise<T> promise) {
  KEELSON_AWAIT_RESULT(result, std::move(future));
  promise.Set(std::move(result));
}

}  // namespace

HostTrash::HostTrash(const Host::Parts& parts, Host& host, const Host::Events& events,
                     const std::string& data_directory)
    : loop_(parts.client),
      host_(host),
      trash_({loop_, parts.link, workers_, parts.disk, trees_, parts.sensors, data_directory,
              events.now, events.log},
             host) {}

template <typename T>
absl::StatusOr<T> HostTrash::Await(const std::function<client::Future<T>()>& task,
                                   absl::Duration timeout) {
  const client::Promise<T> result(loop_);
  loop_.Post([this, task, result] { scope_.Spawn(ForwardResult(task(), result)); });
  return result.GetFuture().Get(timeout);
}

absl::Status HostTrash::AwaitReport(const std::string& name) {
  const auto report = [this, name] { return host_.volumes().Report(name); };
  if (Await<Done>(report, absl::Seconds(10)).ok()) return absl::OkStatus();
  return absl::DeadlineExceededError(
      "the host has done that, but the store has not confirmed it yet");
}

api::TrashHandler HostTrash::Handler() {
  const auto remove = [this](const api::VolumeDeletion& deletion) -> absl::StatusOr<bool> {
    auto kept = Await<bool>([this, deletion] {
      return trash_.Remove(deletion.name,
                           deletion.purge ? Trash::Mode::kPurge : Trash::Mode::kKeep);
    });
    if (!kept.ok()) return kept;
    if (absl::Status reported = AwaitReport(deletion.name); !reported.ok()) return reported;
    return kept;
  };
  const auto list = [this]() -> absl::StatusOr<std::vector<model::DeletedVolume>> {
    const auto entries =
        Await<std::vector<TrashBins::Entry>>([this] { return trash_.bins().List(); });
    if (!entries.ok()) return entries.status();
    return std::vector<model::DeletedVolume>(entries->begin(), entries->end());
  };
  const auto undelete = [this](const model::DeletedVolume& entry) {
    const auto done =
        Await<Done>([this, id = entry.id()] { return trash_.Undelete(id); }, absl::Minutes(1));
    if (absl::IsDeadlineExceeded(done.status()))
      return absl::DeadlineExceededError(
          "the host waits for its engine or for the scheduler; `kvctl volume ls` shows the result");
    return done.ok() ? AwaitReport(entry.name) : done.status();
  };
  const auto purge = [this](const model::DeletedVolume& entry) {
    return Await<Done>([this, id = entry.id()] { return trash_.bins().Purge(id); }).status();
  };
  return {remove, list, undelete, purge};
}

}  // namespace keelson::agent
