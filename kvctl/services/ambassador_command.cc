// ambassador: local ports that follow services.
#include <arpa/inet.h>
#include <netinet/tcp.h>

#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/escape.h"
#include "base/os.h"
#include "base/try.h"
#include "cluster/control/containers/tasks.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/services/ambassador.h"
#include "kvctl/services/commands.h"
#include "kvctl/services/live_sources.h"

namespace keelson::kvctl {
namespace {

struct Forwarding {
  std::string ip = "127.0.0.1";
  int64_t port = 0;
  registry::Selector selector = {};
  std::optional<int64_t> target = {};
  std::unique_ptr<Ambassador> ambassador = {};
};

absl::StatusOr<Forwarding> ParseForwarding(const std::string& text) {
  const auto read_port = [](const std::string& word, int64_t* port) {
    return absl::SimpleAtoi(word, port) && *port >= 1 && *port <= 65535;
  };
  std::vector<std::string> parts = absl::StrSplit(text, ':');
  Forwarding result;
  if (in_addr address{}; ::inet_pton(AF_INET, parts[0].c_str(), &address) == 1) {
    result.ip = parts[0];
    parts.erase(parts.begin());
  }
  if (parts.size() < 2 || parts.size() > 3 || !read_port(parts[0], &result.port) ||
      (parts.size() == 3 && !read_port(parts[2], &result.target.emplace())))
    return absl::InvalidArgumentError("'" + text +
                                      "' is not [IP:]PORT:SERVICE[:PORT], such as 6379:redis");
  KEELSON_TRY_VALUE(selector, registry::Selector::Parse(parts[1]));
  result.selector = selector;
  return result;
}

// "redis" also names the only application's service of that name.
absl::Status ResolveShortName(const registry::Catalog& catalog, std::string& name) {
  std::set<std::string> matches;
  for (const auto& [service, instances] : catalog) {
    if (instances[0].owner && absl::EqualsIgnoreCase(instances[0].owner->name, name))
      matches.insert(service);
  }
  if (catalog.contains(name)) return absl::OkStatus();
  if (matches.empty())
    return absl::NotFoundError(name + " has no instance; `kvctl service ls` lists the services");
  if (matches.size() > 1)
    return absl::FailedPreconditionError(
        absl::StrCat(name, " is ambiguous; name one of ", absl::StrJoin(matches, ", ")));
  name = *matches.begin();
  return absl::OkStatus();
}

absl::StatusOr<OwnedFd> ListenFor(const Forwarding& forwarding) {
  constexpr int kOn = 1;
  sockaddr_in address{.sin_family = AF_INET,
                      .sin_port = htons(static_cast<uint16_t>(forwarding.port)),
                      .sin_addr = {},
                      .sin_zero = {}};
  ::inet_pton(AF_INET, forwarding.ip.c_str(), &address.sin_addr);
  OwnedFd socket = os::Socket(AF_INET, SOCK_STREAM);
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &kOn, sizeof kOn);
  ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
  if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::listen(socket.get(), SOMAXCONN) == 0)
    return socket;
  return absl::FailedPreconditionError(absl::StrCat("cannot listen on ", forwarding.ip, ":",
                                                    forwarding.port, ": ",
                                                    std::generic_category().message(errno)));
}

// A container is reached through its own host, even while that host's agent restarts. Any live host
// can reach an outside program.
std::vector<Ambassador::Backend> BackendsOf(const model::ClusterView& view,
                                            const Forwarding& forwarding) {
  std::vector<Ambassador::Backend> backends;
  const auto instances = HealthyInstances(registry::CatalogOf(view), forwarding.selector);
  for (const auto& [name, host] : view.hosts()) {
    for (const registry::Instance& instance : instances) {
      if (!host.live || !host.info || instance.host.value_or(name) != name) continue;
      backends.push_back({instance, control::AgentAddress(name, *host.info)});
      backends.back().instance.address.port =
          forwarding.target.value_or(instance.address.port.value_or(forwarding.port));
    }
  }
  return backends;
}

absl::Status OpenForwarding(Session& session, const model::ClusterView& view,
                            Forwarding& forwarding) {
  KEELSON_TRY_VALUE(agents, session.Hosts());
  KEELSON_TRY(ResolveShortName(registry::CatalogOf(view), forwarding.selector.service));
  KEELSON_TRY_VALUE(listener, ListenFor(forwarding));
  const std::string local = absl::StrCat(forwarding.ip, ":", forwarding.port);
  const auto report = [&err = session.invocation().err(), local](const absl::Status& status) {
    err << EscapeMessage(absl::StrCat(local, ": a connection failed: ", status.message())) + "\n";
  };
  const auto backends = BackendsOf(view, forwarding);
  session.invocation().err() << local << " leads to " << forwarding.selector.service
                             << (backends.empty()
                                     ? ", which has no healthy instance yet"
                                     : absl::StrCat(", port ", *backends[0].instance.address.port))
                             << std::endl;
  forwarding.ambassador =
      std::make_unique<Ambassador>(*agents, std::move(listener), backends, report);
  return absl::OkStatus();
}

ExitCode RunAmbassador(Invocation& invocation) {
  Session session(invocation);
  std::vector<Forwarding> forwardings;
  for (const std::string& text : invocation.arguments()) {
    KVCTL_PARSE_VALUE(invocation, parsed, ParseForwarding(text));
    forwardings.push_back(std::move(parsed));
  }
  LiveSources sources(invocation, {{}, registry::WatchedKeys::Registry::kWith});
  if (const absl::Status started = sources.Start(); !started.ok()) return sources.Conclude(started);
  for (Forwarding& one : forwardings) {
    const absl::Status opened = OpenForwarding(session, sources.keys().view(), one);
    if (!opened.ok()) return invocation.Report(control::Refused(opened));
  }
  while (true) {
    const auto changed = sources.Poll();
    if (!changed.ok()) return sources.Conclude(changed.status());
    for (const Forwarding& one : forwardings) {
      if (*changed) one.ambassador->SetBackends(BackendsOf(sources.keys().view(), one));
      one.ambassador->Sweep();
    }
  }
}

}  // namespace

std::vector<Command> AmbassadorCommands() {
  return {
      {.name = "ambassador",
       .arguments = "[IP:]PORT:SERVICE[:PORT]...",
       .summary = "Open a local port that follows a service",
       .details =
           R"(Each TCP connection leads through an agent to a healthy instance, wherever it runs. The service
needs no published port. While it moves, a new connection waits for up to 30 seconds.
SERVICE is a name of `kvctl service ls`, also with a tag, or the name that it has in a compose file.
The command listens on 127.0.0.1 unless you name an address, and runs until Ctrl-C.
)",
       .examples =
           "  kvctl ambassador 6379:redis\n  kvctl ambassador 15432:shop-db:5432 8000:leader.api\n",
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunAmbassador}};
}

}  // namespace keelson::kvctl
