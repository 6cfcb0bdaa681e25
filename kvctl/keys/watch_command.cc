// watch.
#include <utility>

#include "kvctl/keys/watching.h"

namespace keelson::kvctl {
namespace {

ExitCode RunWatch(Invocation& invocation) {
  if (invocation.flags().Bool("interactive")) {
    if (invocation.arguments().empty()) return WatchInteractively(invocation);
    return invocation.Misused("watch -i takes its keys from the input");
  }
  if (invocation.arguments().empty()) {
    return invocation.Misused("watch needs a key, or -i\nTry: kvctl help watch");
  }
  const auto output = std::make_shared<WatchOutput>(invocation);
  KVCTL_PARSE_VALUE(invocation, watching, Watching::Open(invocation, invocation.flags(), output));
  return watching->Follow();
}

}  // namespace

std::vector<Command> WatchCommands() {
  std::vector<FlagSpec> flags = WatchFlags();
  flags.push_back({.name = "interactive",
                   .help = "read watches, and requests for progress, from the input",
                   .fallback = "false",
                   .short_name = "i"});
  return {{.name = "watch",
           .arguments = "KEY [RANGE_END] [-- PROGRAM [WORD...]]",
           .summary = "Print the changes of keys as they happen",
           .details =
               R"(The command runs until Ctrl-C. If its member fails, it continues at another one,
and neither misses nor repeats a change. The simple format prints PUT or DELETE, the key and the
value.

PROGRAM runs once for each change, in order. Its environment has ETCD_WATCH_EVENT_TYPE,
ETCD_WATCH_KEY and ETCD_WATCH_VALUE, each in double quotes, and ETCD_WATCH_REVISION. If PROGRAM
fails, kvctl exits with 1. If kvctl is stopped, PROGRAM and its children get SIGTERM, and SIGKILL
after 5 s. A key that begins with - needs another --, as in `kvctl watch -- -key -- PROGRAM`.

With -i, each line "watch [FLAGS] KEY [RANGE_END]" of the input starts a watch, and the line
"progress" requests a progress notification. The watches continue after the end of the input.
)",
           .examples = R"(  kvctl watch greeting
  kvctl watch /config/ --prefix --prev-kv     with what was there before
  kvctl watch --glob '/svc/*/leader'          only the matching keys
  kvctl watch greeting --rev 1                from the beginning of history
  kvctl watch a --also b --also c             several keys at once
  kvctl watch done --events 1                 wait for the next change
  kvctl watch /etc/app --prefix -- systemctl reload app
  kvctl watch /jobs/ --prefix -o json | while read -r line; do echo "$line"; done
  printf 'watch a\nwatch --prefix b/\n' | kvctl watch -i
)",
           .flags = std::move(flags),
           .max_arguments = -1,
           .run = RunWatch}};
}

}  // namespace keelson::kvctl
