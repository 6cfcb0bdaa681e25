// Load for ZooKeeper, with kvbench's flags and its report.
//
//   zkbench create|put|txn|get|watch --endpoints HOST:PORT,... [--option value]...
//
// `create` makes the nodes that the others use. `get` syncs first; with --serializable it doesn't.
#include <cstdio>
#include <string>
#include <vector>

#include "bench/kvbench/clock.h"
#include "bench/kvbench/options.h"
#include "bench/kvbench/report.h"
#include "bench/kvbench/run.h"
#include "bench/zkbench/load.h"
#include "bench/zkbench/watchers.h"

namespace keelson::zkbench {
namespace {

// As many changes are under way at most; Keelson and etcd get as many.
constexpr uint64_t kWatchedNodes = 32;

kvbench::Window WindowOf(const kvbench::Options& options) {
  kvbench::Window window{.start = kvbench::NowNanos()};
  window.from = window.start + static_cast<int64_t>(options.warmup_seconds * 1e9);
  if (options.count == 0) {
    window.to = window.from + static_cast<int64_t>(options.duration_seconds * 1e9);
  }
  return window;
}

// The node above all others.
void MakeRoot(const kvbench::Options& options) {
  kvbench::Poller poller;
  Session session(options.endpoints.front().ToString(), &poller);
  bool done = false;
  while (!session.up()) {
    session.Refresh(kvbench::NowNanos());
    poller.Wait(session.wake());
  }
  std::string root = PathOf(options.keys.prefix);
  root.pop_back();
  zoo_acreate(
      session.handle(), root.c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT,
      [](int, const char*, const void* flag) {
        *static_cast<bool*>(const_cast<void*>(flag)) = true;
      },
      &done);
  while (!done) {
    session.Refresh(kvbench::NowNanos());
    poller.Wait(session.wake());
  }
}

kvbench::RunResult Run(const kvbench::Options& options, Operation operation) {
  kvbench::Poller poller;
  kvbench::RunResult result{.targets = options.endpoints, .stats = {}, .watch = {}};
  result.stats.keep_times = options.timeline;
  Load load(options, operation, &poller, &result.stats);
  load.Connect(poller);
  const int64_t cpu = kvbench::ProcessCpuNanos();
  result.stats.window = WindowOf(options);
  kvbench::RunLoop(poller, {&load});
  result.stats.cpu_nanos = kvbench::ProcessCpuNanos() - cpu;
  return result;
}

void MakeWatchedNodes(kvbench::Options options) {
  MakeRoot(options);
  options.count = options.keys.keys = kWatchedNodes;
  options.keys.sequential = true;
  options.connections = options.streams = 1;
  options.rate = 0;
  Run(options, Operation::kCreate);
}

kvbench::RunResult RunWatch(const kvbench::Options& options) {
  MakeWatchedNodes(options);
  kvbench::Poller poller;
  Watchers watchers(options, kWatchedNodes, &poller);
  kvbench::RunLoop(poller, {&watchers});
  kvbench::RunResult result{.targets = options.endpoints, .stats = {}, .watch = watchers.stats()};
  if (!watchers.ready()) return result;
  Load load(options, Operation::kSet, &poller, &result.stats);
  load.set_next_node([&watchers] { return watchers.Free(); });
  load.Connect(poller);
  const int64_t cpu = kvbench::ProcessCpuNanos();
  result.stats.window = WindowOf(options);
  watchers.Measure(result.stats.window);
  kvbench::RunLoop(poller, {&load, &watchers});
  result.stats.cpu_nanos = kvbench::ProcessCpuNanos() - cpu;
  result.watch = watchers.stats();
  return result;
}

int Main(std::vector<std::string> args) {
  const bool create = !args.empty() && args[0] == "create";
  if (create) args[0] = "put";
  const auto options = kvbench::ParseOptions(args);
  if (!options.ok() || options->command == kvbench::Command::kHelp) {
    std::fprintf(stderr, "zkbench: %s\n",
                 options.ok() ? "create, put, txn, get or watch, with kvbench's flags"
                              : std::string(options.status().message()).c_str());
    return 2;
  }
  // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): 0 turns the log off
  zoo_set_debug_level(ZooLogLevel{});  // what fails is in the report
  if (create) MakeRoot(*options);
  const Operation operation = create                   ? Operation::kCreate
                              : options->name == "put" ? Operation::kSet
                              : options->name == "txn" ? Operation::kMulti
                              : options->serializable  ? Operation::kGet
                                                       : Operation::kSyncedGet;
  const kvbench::RunResult result =
      options->command == kvbench::Command::kWatch ? RunWatch(*options) : Run(*options, operation);
  std::fputs(kvbench::RunAsJson(*options, result).c_str(), stdout);
  return kvbench::Succeeded(result) ? 0 : 1;
}

}  // namespace
}  // namespace keelson::zkbench

int main(int argc, char** argv) { return keelson::zkbench::Main({argv + 1, argv + argc}); }
