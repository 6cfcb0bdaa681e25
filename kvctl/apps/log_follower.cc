#include "kvctl/apps/log_follower.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <mutex>
#include <ostream>
#include <set>
#include <thread>

#include "absl/strings/str_cat.h"
#include "kvctl/apps/cluster_reader.h"

namespace keelson::kvctl {
namespace {

struct Line {
  api::LogEntry entry = {};
  std::string seat = {};
};

// Prints lines with their container in front. Any thread.
class Printer {
 public:
  Printer(Invocation& invocation, const LogStyle& style)
      : invocation_(invocation), style_(style), colour_(invocation.out_is_terminal()) {}

  void Reserve(const std::string& seat) { width_ = std::max(width_, seat.size()); }

  void Print(const Line& line) {
    const std::lock_guard lock(mutex_);
    std::ostream& out = invocation_.out();
    if (!style_.bare) {
      constexpr int kColours = 6;
      const auto [colour, is_new] =
          colours_.try_emplace(line.seat, 31 + static_cast<int>(colours_.size()) % kColours);
      if (colour_) out << "\x1b[" << colour->second << "m";
      out << line.seat << std::string(width_ - std::min(width_, line.seat.size()), ' ') << " | ";
      if (colour_) out << "\x1b[0m";
    }
    if (style_.times) out << line.entry.time << " ";
    out << line.entry.text << "\n";
    if (follows_) out.flush();
  }

  void Tell(const std::string& text) {
    const std::lock_guard lock(mutex_);
    invocation_.err() << text << "\n" << std::flush;
  }

  void Follow() { follows_ = true; }

 private:
  Invocation& invocation_;
  const LogStyle style_;
  const bool colour_;
  bool follows_ = false;
  size_t width_ = 0;
  std::mutex mutex_;  // guards what follows, and the output
  std::map<std::string, int> colours_;
};

std::string Missing(const RunningSeat& seat, const std::string& why) {
  return absl::StrCat(seat.name, " on ", seat.host.name, ": its log is missing: ", why);
}

// All there is, sorted by time. What a dead host has said is not worth a long wait.
void PrintAll(api::HostClient& hosts, const std::vector<RunningSeat>& seats,
              const api::LogOptions& options, Printer& printer) {
  constexpr absl::Duration kPatience = absl::Seconds(1);
  std::vector<std::vector<Line>> logs(seats.size());
  std::vector<std::thread> readers;
  for (size_t i = 0; i < seats.size(); ++i) {
    if (seats[i].host_is_lost) {
      printer.Tell(Missing(seats[i], "the host is lost"));
      continue;
    }
    readers.emplace_back([&, i] {
      absl::Status status = hosts.Reach(seats[i].host, kPatience);
      if (status.ok()) {
        status =
            hosts.Logs(seats[i].host, seats[i].container, options, [&](const api::LogEntry& entry) {
              logs[i].push_back({entry, seats[i].name});
              return true;
            });
      }
      if (!status.ok()) printer.Tell(Missing(seats[i], std::string(status.message())));
    });
  }
  for (std::thread& reader : readers) reader.join();
  std::vector<Line> all;
  for (std::vector<Line>& log : logs) {
    all.insert(all.end(), std::make_move_iterator(log.begin()), std::make_move_iterator(log.end()));
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const Line& a, const Line& b) { return a.entry.time < b.entry.time; });
  for (const Line& line : all) printer.Print(line);
}

// Each container's lines as they come, and those of containers that come later.
ExitCode PrintOn(Invocation& invocation, api::HostClient& hosts, const std::string& app,
                 const std::vector<std::string>& services, api::LogOptions options,
                 Printer& printer) {
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  printer.Follow();
  std::vector<std::thread> readers;
  std::set<std::string> known;
  ExitCode code = kOk;
  ClusterReader cluster(invocation.client(), app);
  do {
    const auto view = cluster.Read();
    if (!view.ok() && known.empty()) {
      code = invocation.Report(view.status());
      break;
    }
    if (!view.ok()) continue;
    for (const RunningSeat& seat : SeatsOf(*view, app, services)) {
      if (seat.host_is_lost || !known.insert(seat.container).second) continue;
      readers.emplace_back([&, seat, options] {
        (void)hosts.Logs(seat.host, seat.container, options, [&](const api::LogEntry& entry) {
          if (!interrupted.IsSet()) printer.Print({entry, seat.name});
          return !interrupted.IsSet();
        });
      });
    }
    // Of those that come later everything is wanted.
    options.tail = 0;
  } while (!interrupted.Wait(absl::Seconds(1)));
  // Readers that wait for a next line can't be woken: the process ends around them.
  for (std::thread& reader : readers) reader.detach();
  invocation.out().flush();
  if (!readers.empty()) std::_Exit(code);
  return code;
}

}  // namespace

ExitCode ShowLogs(Invocation& invocation, const std::string& app,
                  const std::vector<std::string>& services, const api::LogOptions& options,
                  const LogStyle& style) {
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return invocation.Report(tls.status());
  api::HostClient hosts(*tls);
  Printer printer(invocation, style);
  const auto view = ReadCluster(invocation.client(), app);
  if (!view.ok()) return invocation.Report(view.status());
  const std::vector<RunningSeat> seats = SeatsOf(*view, app, services);
  for (const RunningSeat& seat : seats) printer.Reserve(seat.name);
  if (options.follow) return PrintOn(invocation, hosts, app, services, options, printer);
  PrintAll(hosts, seats, options, printer);
  return kOk;
}

}  // namespace keelson::kvctl
