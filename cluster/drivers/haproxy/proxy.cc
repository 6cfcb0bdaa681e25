#include "cluster/drivers/haproxy/proxy.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/os.h"
#include "base/subprocess.h"
#include "base/try.h"
#include "cluster/web/x509.h"

namespace keelson::haproxy {
namespace {

// Identifies the file that the shell in Load would run.
std::string InstalledProgram() {
  const char* const variable = os::Variable("PATH");
  const char* const path =
      variable != nullptr ? variable : "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin";
  for (const absl::string_view directory : absl::StrSplit(path, ':')) {
    const std::string file = absl::StrCat(directory, "/haproxy");
    struct stat facts {};
    if (stat(file.c_str(), &facts) == 0 && S_ISREG(facts.st_mode) &&
        access(file.c_str(), X_OK) == 0)
      return absl::StrCat(facts.st_ino, "-", facts.st_size, "-", facts.st_mtime);
  }
  return "none";
}

// Whether a shared library of the process has been replaced by another file, as in an update.
bool UsesReplacedLibrary(int process) {
  std::ifstream mappings(absl::StrCat("/proc/", process, "/maps"));
  for (std::string line; std::getline(mappings, line);) {
    absl::string_view path = absl::ClippedSubstr(line, line.find('/'));
    if (absl::ConsumeSuffix(&path, " (deleted)") && absl::StrContains(path, ".so") &&
        access(std::string(path).c_str(), F_OK) == 0)
      return true;
  }
  return false;
}

// The exit code proves too little: an empty file succeeds, too. The former process may respond on
// the shared socket for a moment.
absl::Status AwaitNewProcess(const Site& site, std::optional<int> former) {
  const absl::Time deadline = absl::Now() + absl::Seconds(2);
  do {
    auto info = Runtime(site.directory).Info();
    if (info.ok() && info->contains("Pid") && (!former || info->at("Pid") != absl::StrCat(*former)))
      return absl::OkStatus();
    absl::SleepFor(absl::Milliseconds(10));
  } while (absl::Now() < deadline);
  return absl::FailedPreconditionError("HAProxy does not start: no new process responds");
}

absl::Status WriteFiles(const Desired& desired, const Layout& layout, const Site& site) {
  // The first certificate of the list serves the clients that ask for no name, or for one without a
  // certificate. Browsers refuse it, but CAs and the health checks of balancers do not verify it.
  const web::Key key = web::Key::Generate();
  const absl::Time now = absl::Now();
  KEELSON_TRY_VALUE(fallback,
                    key.Issue(key.MakeAuthority({"invalid"}, now), "default.invalid", now));
  Map files = {{"haproxy.cfg", ConfigText(layout, site)},
               {"pem/default.pem", fallback},
               {"certificates", site.directory + "/pem/default.pem default.invalid\n"}};
  for (const auto& [file, map] : layout.maps)
    files[file] = absl::StrJoin(map, "\n", absl::PairFormatter(" ")) + "\n";
  for (const auto& [file, name] : layout.certificates) {
    files["pem/" + file] = desired.certificates.at(name);
    absl::StrAppend(&files["certificates"], site.directory, "/pem/", file, " ", name, "\n");
  }
  for (const char* const below : {"", "/empty", "/pem"})
    KEELSON_TRY(CreatePrivateDirectory(site.directory + below));
  const std::string pipe = absl::StrCat(site.directory, "/", kAccessPipe);
  if (mkfifo(pipe.c_str(), 0600) != 0 && errno != EEXIST)
    return absl::ErrnoToStatus(errno, "cannot create " + pipe);
  // After its chroot, the user haproxy connects to a socket in there.
  std::error_code ignored;
  std::filesystem::permissions(site.directory + "/empty", std::filesystem::perms::others_exec,
                               std::filesystem::perm_options::add, ignored);
  for (const auto& [file, text] : files) {
    KEELSON_TRY(
        WriteFileAtomically(absl::StrCat(site.directory, "/", file), text, {.durable = false}));
  }
  return absl::OkStatus();
}

// A new process takes the sockets of the former one, which ends after its last connection.
absl::Status Load(const Desired& desired, const Layout& layout, const Site& site,
                  std::optional<int> former, absl::Duration timeout = absl::Minutes(1)) {
  KEELSON_TRY(WriteFiles(desired, layout, site));
  std::vector<std::string> words = {"haproxy", "-D", "-f", site.directory + "/haproxy.cfg"};
  if (former)
    words.insert(words.end(), {"-x", site.directory + "/socket", "-sf", absl::StrCat(*former)});
  // The first alert names the cause, and it is neither the first nor the last line. HAProxy also
  // holds the reading end of the pipe, which therefore keeps its lines while the agent restarts.
  words.insert(words.begin(), {"sh", "-c", R"(pipe=$1; shift; exec "$@" 2>&1 3<>"$pipe")", "sh",
                               absl::StrCat(site.directory, "/", kAccessPipe)});
  std::string output;
  const auto collect = [&output](std::string_view part) {
    return output.append(part).size() < (1U << 20);
  };
  KEELSON_TRY_VALUE(result, RunSubprocess(words, {.on_output = collect, .timeout = timeout}));
  std::error_code ignored;
  std::filesystem::remove_all(site.directory + "/pem", ignored);
  if (result.end == SubprocessResult::End::kSucceeded) return AwaitNewProcess(site, former);
  if (result.end == SubprocessResult::End::kKilled)
    return absl::FailedPreconditionError("HAProxy does not start within " +
                                         absl::FormatDuration(timeout));
  const size_t alert = output.find(") : ", output.find("[ALERT]"));
  if (alert == std::string::npos)
    return absl::FailedPreconditionError("HAProxy does not start; install the package haproxy");
  return absl::FailedPreconditionError(
      "HAProxy does not start: " + output.substr(alert + 4, output.find('\n', alert) - alert - 4));
}

// Returns nothing if the installed program has taken over.
std::optional<FailedUpdate> UpdateProgram(const Desired& desired, const Layout& layout,
                                          const Site& site, int process) {
  const absl::Time start = absl::Now();
  // The running process follows no change during an attempt, so a program that hangs gets little
  // time, and is seldom tried again.
  const absl::Duration timeout = absl::Seconds(10 + std::ssize(layout.certificates) / 20);
  const absl::Status loaded = Load(desired, layout, site, process, timeout);
  if (loaded.ok()) return std::nullopt;
  const absl::Duration delay = std::max(absl::Seconds(30), 30 * (absl::Now() - start));
  return FailedUpdate{site.program, std::string(loaded.message()), start + delay};
}

using Backends = std::map<std::string, ServerStates>;

ReplacedProcesses::Targets BusyTargetsIn(const Backends& present) {
  ReplacedProcesses::Targets targets;
  for (const auto& [backend, servers] : present) {
    for (const auto& [name, state] : servers) {
      if (state.open > 0 && state.port != 0) targets[state.address] = {state.port, true};
    }
  }
  return targets;
}

std::set<std::string> SilentAddresses(const Desired& desired, const Backends& present,
                                      Memory& memory) {
  ReplacedProcesses::Targets targets = BusyTargetsIn(present);
  targets.merge(memory.replaced.BusyTargets());
  for (const Backend& backend : desired.backends) {
    for (const Server& server : backend.servers) targets.insert({server.address, {server.port}});
  }
  const auto uptime = std::chrono::steady_clock::now().time_since_epoch();
  return memory.silence.Poll(targets, absl::UnixEpoch() + absl::FromChrono(uptime));
}

// A silent server is taken out first, so that no request is repeated on it.
absl::Status FollowContainers(const Runtime& runtime, const Layout& layout, Backends& present,
                              const std::set<std::string>& silent) {
  absl::Status status;
  for (const auto& [name, backend] : layout.backends) {
    std::vector<Server> wanted = backend != nullptr ? backend->servers : std::vector<Server>();
    std::erase_if(wanted, [&silent](const Server& one) { return silent.contains(one.address); });
    status.Update(runtime.SetServers(name, wanted, present[name]));
  }
  for (const auto& [backend, servers] : present) {
    for (const auto& [name, state] : servers) {
      if (state.open > 0 && silent.contains(state.address))
        status.Update(runtime.EndRequests(backend, name));
    }
  }
  return status;
}

absl::StatusOr<Traffic> Change(const Desired& desired, const Site& site,
                               const std::string& description, int process, Memory& memory) {
  std::optional<FailedUpdate>& failed = memory.failed_update;
  const std::pair<std::string, std::string> running = absl::StrSplit(description, ' ');
  const auto& [frame, program] = running;
  const bool is_outdated = program != site.program || UsesReplacedLibrary(process);
  if (failed && (!is_outdated || failed->program != site.program)) failed.reset();
  const Runtime runtime(site.directory);
  KEELSON_TRY_VALUE(assigned, runtime.ReadMap(kHttpsMap));
  KEELSON_TRY_VALUE(servers, runtime.ReadServers());
  const auto spares = std::ranges::count_if(
      servers, [](const auto& one) { return one.first.starts_with("spare_"); });
  const Layout layout = LayOut(desired, assigned, static_cast<size_t>(spares));
  absl::Status status;
  const bool needs_reload = FrameId(layout, site) != frame;
  const auto reloaded = [&] {
    memory.replaced.Add(process, BusyTargetsIn(servers));
    return Traffic();
  };
  if (is_outdated) {
    if (!failed || absl::Now() >= failed->retry_at)
      failed = UpdateProgram(desired, layout, site, process);
    if (!failed) return reloaded();
    if (needs_reload) status = absl::FailedPreconditionError(failed->message);
  } else if (needs_reload) {
    status = Load(desired, layout, site, process);
    if (status.ok()) return reloaded();
  }
  // After a failed reload, the running process must still follow the containers.
  Traffic traffic;
  for (const auto& [name, backend] : layout.backends) {
    if (backend != nullptr) traffic[backend->route.name()] = servers[name];
  }
  const std::set<std::string> silent = SilentAddresses(desired, servers, memory);
  status.Update(FollowContainers(runtime, layout, servers, silent));
  memory.replaced.EndConnectionsTo(silent);
  for (const auto& [file, map] : layout.maps) status.Update(runtime.SetMap(file, map));
  status.Update(runtime.SetCertificates(layout, desired));
  KEELSON_TRY(status);
  return traffic;
}

}  // namespace

absl::StatusOr<Traffic> Apply(const Desired& desired, const std::string& directory,
                              Memory* memory) {
  auto info = Runtime(directory).Info();
  if (!info.ok() && !absl::IsNotFound(info.status())) return info.status();
  int process = 0;
  if (info.ok() && (!absl::SimpleAtoi((*info)["Pid"], &process) || process < 2)) {
    return absl::UnavailableError("HAProxy does not report its process");
  }
  std::error_code ignored;
  if (desired.backends.empty()) {
    if (info.ok()) kill(process, SIGTERM);
    std::filesystem::remove_all(directory, ignored);
    return Traffic();
  }
  const Site site{directory, std::filesystem::exists("/proc/net/if_inet6", ignored),
                  InstalledProgram()};
  if (info.ok()) return Change(desired, site, (*info)["description"], process, *memory);
  memory->failed_update.reset();
  KEELSON_TRY(Load(desired, LayOut(desired, {}, 0), site, std::nullopt));
  return Traffic();
}

}  // namespace keelson::haproxy
