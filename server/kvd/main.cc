// kvd: one member of a Keelson cluster.
#include <fcntl.h>
#include <google/protobuf/stubs/common.h>
#include <jemalloc/jemalloc.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "base/escape.h"
#include "base/try.h"
#include "base/version.h"
#include "server/kvd/auto_join.h"
#include "server/kvd/flags.h"
#include "server/kvd/inspect_command.h"
#include "server/kvd/kvd.h"
#include "server/kvd/snapshot_command.h"
#include "server/loop/open_files.h"
#include "server/node/node_options.h"
#include "server/node/removed.h"

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include "absl/log/globals.h"
#else
#include <google/protobuf/stubs/logging.h>
#endif

// A slice of entries allocates and frees some thousand objects of one size at once. By default a
// thread keeps 200 of them, and takes a lock for the rest. Older versions do not know the options.
// By default jemalloc keeps freed pages for 10 s, which doubles the peak memory of a bulk load.
#if JEMALLOC_VERSION_MAJOR * 100 + JEMALLOC_VERSION_MINOR >= 503
const char* malloc_conf = "tcache_nslots_small_max:2048,lg_tcache_nslots_mul:5,dirty_decay_ms:1000";
#endif

namespace {

// Each line of its message is one of kvd's.
void PrintError(const absl::Status& status) {
  std::istringstream lines{keelson::EscapeMessage(std::string(status.message()))};
  for (std::string line; std::getline(lines, line);) {
    std::fprintf(stderr, "kvd: %s\n", line.c_str());
  }
}

// A restore, or a single start, as root leaves files that the service's user cannot open.
void PrintOwnerAdvice(const absl::Status& status, const keelson::server::KvdFlags& flags) {
  if (!absl::StrContains(status.message(), "Permission denied")) return;
  for (const std::string& directory : {flags.data_dir, flags.wal_dir}) {
    if (directory.empty() || !absl::StrContains(status.message(), directory)) continue;
    std::fprintf(stderr,
                 "kvd: if another user has restored or started this member, give the files to "
                 "this process's user: chown -R %u:%u %s\n",
                 geteuid(), getegid(), directory.c_str());
  }
}

// Its log is written out when it is gone: the reason for an end is the last line.
absl::Status RunMember(const keelson::server::KvdFlags& flags) {
  keelson::server::Kvd kvd(flags, keelson::server::kEntryVersion,
                           {keelson::BuildVersion(), keelson::BuildCommit()});
  const absl::Status status = kvd.Open();
  if (flags.auto_join && absl::IsCancelled(status)) return absl::OkStatus();
  return status.ok() ? kvd.Run() : status;
}

// With --auto-join, a removed member starts again as a new one.
absl::Status RunAndRejoin(const keelson::server::KvdFlags& flags) {
  while (true) {
    absl::Status status = RunMember(flags);
    if (!flags.auto_join || !keelson::server::IsMemberRemoved(status)) return status;
    KEELSON_TRY(keelson::server::MoveRemovedMemberAside(flags));
  }
}

// Scripts send SIGHUP after they have rotated a log or renewed a certificate, which kvd notices by
// itself. A member that runs on a terminal still ends with it.
void IgnoreHangUpWithoutTerminal() {
  const int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (terminal >= 0) {
    close(terminal);
  } else {
    std::signal(SIGHUP, SIG_IGN);
  }
}

void PrintVersion() {
  std::printf(
      "etcd Version: %s\nGit SHA: %s\nGo Version: none, this is C++\nGo OS/Arch: linux/%s\n"
      "Keelson kvd %s, API of etcd %s\n",
      keelson::server::kApiVersion, keelson::BuildCommit(), KEELSON_ARCHITECTURE,
      keelson::BuildVersion(), keelson::server::kApiVersion);
}

}  // namespace

int main(int argc, char** argv) {
  // What clients send that can't be read is answered to them; standard error is for lines of JSON.
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal);
#else
  google::protobuf::SetLogHandler(nullptr);
#endif
  std::vector<std::string> environment;
  for (char** pair = environ; *pair != nullptr; ++pair) environment.emplace_back(*pair);
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (!arguments.empty() && arguments[0] == "snapshot") {
    return keelson::server::RunSnapshotCommand({arguments.begin() + 1, arguments.end()});
  }
  if (!arguments.empty() && arguments[0] == "inspect") {
    return keelson::server::RunInspectCommand({arguments.begin() + 1, arguments.end()});
  }
  const auto flags = keelson::server::ParseFlags(arguments, environment);
  if (!flags.ok()) {
    std::fprintf(stderr, "Run kvd --help for the flags.\n");
    PrintError(flags.status());
    return absl::IsInvalidArgument(flags.status()) ? 2 : 1;
  }
  if (flags->help) {
    std::fputs(keelson::server::HelpText().c_str(), stdout);
    return 0;
  }
  if (flags->version) {
    PrintVersion();
    return 0;
  }
  std::signal(SIGPIPE, SIG_IGN);
  IgnoreHangUpWithoutTerminal();
  keelson::server::RaiseOpenFileLimit();
  if (const absl::Status status = RunAndRejoin(*flags); !status.ok()) {
    PrintError(status);
    PrintOwnerAdvice(status, *flags);
    return keelson::server::IsMemberRemoved(status) ? 3 : 1;
  }
  return 0;
}
