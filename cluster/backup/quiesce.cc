#include "cluster/backup/quiesce.h"

#include <fcntl.h>
#include <sys/wait.h>

#include <atomic>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "base/files.h"
#include "base/owned_fd.h"
#include "base/spawn.h"
#include "base/try.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/volume_api.h"

namespace keelson::backup {
namespace {

// Arguments: the limit in seconds, then a file and its value for each container.
constexpr char kThawScript[] = R"(timeout "$1" cat; shift
while [ $# -gt 0 ]; do echo "$2" > "$1"; shift 2; done)";
// Arguments: the engine's socket, then a note and an id for each container. The `stop` waits for
// one that is still in progress.
constexpr char kStartScript[] = R"(cat; engine="unix://$1"; shift
while [ $# -gt 0 ]; do
  [ -e "$1" ] && docker -H "$engine" stop "$2" > /dev/null && docker -H "$engine" start "$2" > /dev/null &
  shift 2
done; wait)";

// A script whose input ends with this object, or with this process.
class Guard {
 public:
  Guard() = default;
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;
  ~Guard() {
    input_ = OwnedFd();
    while (process_ && waitpid(*process_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }

  bool has_started() const { return process_.has_value(); }

  absl::Status Start(const char* script, std::vector<std::string> words) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "can't create a pipe");
    const OwnedFd output(ends[0]);
    input_ = OwnedFd(ends[1]);
    words.insert(words.begin(), {"sh", "-c", script, "keelson-backup-guard"});
    const Spawner spawner(std::move(words),
                          {.input = output.get(), .group = SpawnOptions::Group::kNewSession});
    pid_t process = 0;
    if (const int error = spawner.Start(&process)) return SpawnError("sh", error);
    process_ = process;
    return absl::OkStatus();
  }

 private:
  OwnedFd input_;
  std::optional<pid_t> process_;
};

// The control group of one container, in either version.
struct Freezer {
  std::string group = {};

  bool is_v1() const { return group.starts_with("/sys/fs/cgroup/freezer/"); }
  std::string file() const { return group + (is_v1() ? "/freezer.state" : "/cgroup.freeze"); }
  const char* frozen() const { return is_v1() ? "FROZEN" : "1"; }
  const char* thawed() const { return is_v1() ? "THAWED" : "0"; }
  bool Set(const char* value) const {
    return OwnedFd(open(file().c_str(), O_WRONLY | O_CLOEXEC)).WriteAll(value);
  }
  bool IsFrozen() const {
    const auto state = ReadFileContent(is_v1() ? file() : group + "/cgroup.events");
    return absl::StrContains(state.value_or(""), is_v1() ? "FROZEN" : "frozen 1");
  }
};

absl::StatusOr<Freezer> FreezerOf(const engine::Container& container) {
  const std::string groups =
      ReadFileContent(absl::StrCat("/proc/", container.process, "/cgroup")).value_or("");
  for (const absl::string_view line : absl::StrSplit(groups, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    const size_t id = fields.back().find(container.id);
    if (fields.size() != 3 || id == std::string::npos ||
        (!fields[1].empty() && fields[1] != "freezer"))
      continue;
    // The main process may be in a group below the container's.
    Freezer freezer{
        absl::StrCat("/sys/fs/cgroup/", fields[1], fields[2].substr(0, fields[2].find('/', id)))};
    if (PathExists(freezer.file())) return freezer;
  }
  return absl::FailedPreconditionError(absl::StrCat("can't find the control group of ",
                                                    container.name,
                                                    " to pause it; use the method stop or dump"));
}

absl::Status Freeze(const Freezer& freezer, const Cancelled& has_ended) {
  // Version 1 may need the request again if a process has forked meanwhile.
  while (!freezer.IsFrozen()) {
    if (has_ended()) return absl::DeadlineExceededError("a container has not paused");
    if (!freezer.Set(freezer.frozen()))
      return absl::ErrnoToStatus(errno, "can't write " + freezer.file());
    absl::SleepFor(absl::Milliseconds(2));
  }
  return absl::OkStatus();
}

model::AllocationId AllocationOf(const engine::Container& container) {
  return model::AllocationId(container.Label(engine::kAllocationLabel));
}

enum class Awaited { kStop, kStart };
absl::Status AwaitContainers(const Site& site, const Users& users, Awaited awaited,
                             const Cancelled& cancelled) {
  for (const engine::Container& user : users) {
    const absl::Time deadline = absl::Now() + user.stop_timeout + absl::Minutes(2);
    for (; !cancelled(); absl::SleepFor(absl::Milliseconds(50))) {
      KEELSON_TRY_VALUE(now, site.docker.Run(engine::InspectContainer(user.id)));
      if (awaited == Awaited::kStop ? !now.is_active() : now.started_at != user.started_at) break;
      if (absl::Now() < deadline) continue;
      return absl::DeadlineExceededError(absl::StrCat(
          user.name, " has not ", awaited == Awaited::kStop ? "stopped" : "started again",
          "; see `kvctl ps`"));
    }
  }
  return cancelled() ? absl::CancelledError("the backup was cancelled") : absl::OkStatus();
}

bool Shows(const engine::Container& container, const engine::ActualMount& mount,
           const std::string& path) {
  std::error_code error;
  const std::string source = std::filesystem::canonical(mount.path, error);
  if (error) return false;
  return model::IsAtOrBelow(source, path) ||
         (model::IsAtOrBelow(path, source) && !model::IsSystemPath(source) &&
          absl::c_linear_search(container.written, mount.path));
}

}  // namespace

absl::StatusOr<Users> UsersOf(const Site& site, const std::map<std::string, std::string>& paths) {
  KEELSON_TRY_VALUE(all, site.docker.Run(engine::ListContainers(engine::kAllocationLabel)));
  Users users;
  for (const engine::ContainerSummary& summary : all) {
    const auto container = site.docker.Run(engine::InspectContainer(summary.id));
    const auto mounts =
        container.ok() ? site.docker.Run(engine::ListMounts(summary.id)) : container.status();
    if (absl::IsNotFound(mounts.status())) continue;
    if (!mounts.ok()) return mounts.status();
    bool uses = false;
    for (const engine::ActualMount& mount : *mounts) {
      for (const auto& [name, path] : paths)
        uses |= mount.volume == name || Shows(*container, mount, path);
    }
    if (uses) users.push_back(*container);
  }
  return users;
}

absl::Status CheckNoneStarted(const Users& before, const Users& after) {
  for (const engine::Container& now : after) {
    const auto is_same = [&now](const engine::Container& then) {
      return then.id == now.id && then.started_at == now.started_at;
    };
    if (absl::c_none_of(before, is_same))
      return absl::FailedPreconditionError(
          now.name + " started during the copy, so the copy may be inconsistent; try again");
  }
  return absl::OkStatus();
}

absl::Status WhilePaused(const Site& site, const Users& users, absl::Duration limit,
                         const QuietWork& work) {
  std::vector<Freezer> all;
  std::map<std::string, Freezer>
      own;  // By their notes. A container that a user has paused stays so.
  std::vector<std::string> words = {absl::StrCat(absl::ToInt64Seconds(limit) + 1)};
  const absl::Cleanup thaw = [&own] {
    for (const auto& [note, freezer] : own) freezer.Set(freezer.thawed());
    for (const auto& [note, freezer] : own) RemoveTree(note);
  };
  for (const engine::Container& user : users) {
    if (user.run != engine::Container::Run::kRunning && user.run != engine::Container::Run::kPaused)
      continue;
    KEELSON_TRY_VALUE(freezer, FreezerOf(user));
    all.push_back(freezer);
    if (freezer.IsFrozen()) continue;
    const std::string note = site.Notes("paused/" + user.id);
    KEELSON_TRY(WriteNote(note, freezer.group));
    own[note] = freezer;
    words.insert(words.end(), {freezer.file(), freezer.thawed()});
  }
  Guard guard;
  absl::Status result = guard.Start(kThawScript, words);
  const absl::Time deadline = own.empty() ? absl::InfiniteFuture() : absl::Now() + limit;
  const Cancelled has_ended = [deadline] { return absl::Now() > deadline; };
  for (const auto& [note, freezer] : own) {
    if (!result.ok()) break;
    KEELSON_CHECK(guard.has_started(), "no container pauses before its guard runs");
    result = Freeze(freezer, has_ended);
  }
  if (result.ok()) result = work(has_ended);
  if (has_ended()) {
    return absl::DeadlineExceededError(absl::StrCat("the snapshot needs a pause of more than ",
                                                    absl::FormatDuration(limit),
                                                    "; raise `max_pause`, or use the method dump"));
  }
  if (!absl::c_all_of(all, std::mem_fn(&Freezer::IsFrozen)))
    result.Update(
        absl::FailedPreconditionError("a container was resumed during the snapshot; try again"));
  return result;
}

absl::Status WhileStopped(const Site& site, const Users& users, const QuietWork& work) {
  Users active = users;
  std::erase_if(active, std::not_fn(&engine::Container::is_active));
  const auto note_of = [&site](const engine::Container& user) {
    return site.Notes("stopped/" + AllocationOf(user).str());
  };
  std::vector<std::string> words = {site.docker.socket()};
  for (const engine::Container& user : active) {
    if (user.Label(engine::kHashLabel) == model::kJobHash)
      return absl::FailedPreconditionError(
          absl::StrCat("the job ", user.name, " uses the volume, and could not be started again"));
    if (user.run == engine::Container::Run::kPaused)
      return absl::FailedPreconditionError(
          user.name + " is paused, and a stop would end that; run `kvctl unpause` first");
    // Only the agent may start an exclusive container, since that needs its lock.
    if (user.Label(engine::kFenceLabel).empty())
      words.insert(words.end(), {note_of(user), user.id});
  }
  Guard guard;
  absl::Status result = guard.Start(kStartScript, words);
  const auto overruled = std::make_shared<std::atomic<bool>>(false);
  const Cancelled has_ended = [overruled] { return overruled->load(); };
  for (const engine::Container& user : active) {
    if (result.ok()) result = WriteNote(note_of(user), "");
    if (!result.ok()) break;
    site.hold(AllocationOf(user), [overruled, note = note_of(user)] {
      RemoveTree(note);
      *overruled = true;
    });
  }
  if (result.ok()) result = AwaitContainers(site, active, Awaited::kStop, has_ended);
  const bool has_stopped = result.ok();
  if (has_stopped) result = work(has_ended);
  for (const engine::Container& user : active) site.release(AllocationOf(user));
  if (has_stopped) result.Update(AwaitContainers(site, active, Awaited::kStart, has_ended));
  for (const engine::Container& user : active) RemoveTree(note_of(user));
  return has_ended() ? absl::FailedPreconditionError(
                           "a service was stopped, moved or replaced during the backup; try again")
                     : result;
}

std::vector<model::AllocationId> EndFormerQuiesce(const Site& site) {
  for (const std::string& name : EntriesOf(site.Notes("paused"))) {
    const Freezer freezer{ReadFileContent(site.Notes("paused/" + name)).value_or("")};
    freezer.Set(freezer.thawed());
  }
  std::vector<model::AllocationId> stopped;
  for (const std::string& name : EntriesOf(site.Notes("stopped"))) stopped.emplace_back(name);
  RemoveTree(site.Notes("paused"));
  RemoveTree(site.Notes("stopped"));
  return stopped;
}

}  // namespace keelson::backup
