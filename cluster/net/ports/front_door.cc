#include "cluster/net/ports/front_door.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "cluster/net/ports/udp_port.h"

namespace keelson::net {
namespace {

constexpr std::chrono::seconds kRetryEvery{3};
constexpr std::chrono::seconds kWatchEvery{1};
constexpr int kAcceptsPerTurn = 32;

OwnedFd OpenSpare() { return OwnedFd(::open("/dev/null", O_RDONLY | O_CLOEXEC)); }

}  // namespace

struct FrontDoor::Port {
  PublishedPort wanted;
  std::shared_ptr<TargetList> targets = std::make_shared<TargetList>();
  std::unique_ptr<WatchedSocket> tcp;
  std::unique_ptr<UdpPort> udp;
  int error = 0;  // errno of the last try to open it

  bool is_open() const { return tcp != nullptr || udp != nullptr; }
  int fd() const { return tcp != nullptr ? tcp->fd() : udp->fd(); }
};

FrontDoor::FrontDoor(asio::io_context& loop, SocketStock& stock, int relay_threads)
    : loop_(loop),
      stock_(stock),
      relays_(relay_threads),
      retry_(loop, [this] { OpenMissing(); }),
      watch_(loop, [this] { EndSilentConnections(); }),
      spare_(OpenSpare()) {}

FrontDoor::~FrontDoor() = default;

void FrontDoor::Use(const NetworkState& state) {
  clients_ = ClientAddresses(state);
  std::map<std::string, std::unique_ptr<Port>> next;
  for (const PublishedPort& wanted : state.ports) {
    const std::string name = SocketName(wanted.protocol, wanted.address, wanted.port);
    const auto known = ports_.find(name);
    std::unique_ptr<Port>& port = next[name];
    port = known != ports_.end() ? std::move(known->second) : std::make_unique<Port>();
    port->wanted = wanted;
    port->targets->Set(wanted.targets);
    if (wanted.protocol != Protocol::kTcp) continue;
    for (const std::shared_ptr<Target>& target : port->targets->All()) {
      if (!state.subnet.Contains(target->address.address)) watched_.insert(target);
    }
  }
  if (!watched_.empty() && !std::exchange(is_watching_, true)) watch_.SetIn(kWatchEvery);
  // What is no longer wanted closes before the rest opens: an address may have taken its place.
  ports_ = std::move(next);
  OpenMissing();
}

void FrontDoor::EndSilentConnections() {
  std::erase_if(watched_, [](const auto& target) { return target.use_count() == 1; });
  std::map<std::string, SilenceWatch::Target> busy;
  for (const std::shared_ptr<Target>& target : watched_) {
    if (target->open > 0) busy[target->address.address.Text()] = {target->address.port, true};
  }
  const auto uptime = std::chrono::steady_clock::now().time_since_epoch();
  std::set<Ipv4> silent;
  for (const std::string& text : silence_.Poll(busy, absl::UnixEpoch() + absl::FromChrono(uptime)))
    silent.insert(Ipv4::Parse(text).value_or(Ipv4()));
  if (!silent.empty()) relays_.Reset(silent);
  is_watching_ = !watched_.empty();
  if (is_watching_) watch_.SetIn(kWatchEvery);
}

void FrontDoor::OpenMissing() {
  bool complete = true;
  for (auto& [name, port] : ports_) {
    if (!port->is_open()) Open(*port);
    if (port->udp != nullptr) port->udp->UseProxyProtocol(port->wanted.proxy_protocol);
    complete &= port->is_open();
  }
  if (complete) {
    retry_.Cancel();
  } else {
    retry_.SetIn(kRetryEvery);
  }
}

void FrontDoor::Open(Port& port) {
  const PublishedPort& wanted = port.wanted;
  const auto sharing =
      wanted.beside_dns ? SocketStock::Sharing::kWithOwnSockets : SocketStock::Sharing::kNone;
  SocketStock::Opened opened = stock_.Open(wanted.protocol, wanted.address, wanted.port, sharing);
  port.error = opened.error;
  if (!opened.socket.ok()) return;
  if (wanted.protocol == Protocol::kUdp) {
    const auto shown_for = [this, &port](const SocketAddress& client) {
      return clients_.ShownFor(client, port.wanted);
    };
    port.udp = std::make_unique<UdpPort>(loop_, std::move(opened.socket), port.targets, shown_for);
    return;
  }
  port.tcp = std::make_unique<WatchedSocket>(loop_, std::move(opened.socket),
                                             [this, &port] { Accept(port); });
}

void FrontDoor::Accept(Port& port) {
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    SocketAddress peer;
    OwnedFd client(::accept4(port.tcp->fd(), &peer.any, &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (client.ok()) {
      relays_.Carry({std::move(client), port.targets, port.wanted.proxy_protocol,
                     clients_.ShownFor(peer, port.wanted)});
      continue;
    }
    if (errno != EMFILE && errno != ENFILE) return;
    // Left in the queue, the connection would wake this loop without an end.
    spare_ = OwnedFd();
    const int refused = ::accept4(port.tcp->fd(), nullptr, nullptr, SOCK_CLOEXEC);
    if (refused >= 0) ::close(refused);
    spare_ = OpenSpare();
  }
}

std::vector<PortProblem> FrontDoor::problems() const {
  std::vector<PortProblem> problems;
  for (const auto& [name, port] : ports_) {
    const PublishedPort& wanted = port->wanted;
    if (!port->is_open()) {
      problems.push_back({wanted.protocol, wanted.address, wanted.port, port->error});
    }
  }
  return problems;
}

void FrontDoor::AddSockets(std::vector<NamedSocket>& sockets) const {
  for (const auto& [name, port] : ports_) {
    if (port->is_open()) sockets.push_back({name, port->fd()});
  }
}

void FrontDoor::StopListening() {
  retry_.Cancel();
  for (auto& [name, port] : ports_) {
    port->tcp.reset();
    if (port->udp != nullptr) port->udp->StopReading();
  }
}

size_t FrontDoor::open() const {
  size_t open = static_cast<size_t>(relays_.open());
  for (const auto& [name, port] : ports_) {
    if (port->udp != nullptr) open += port->udp->open();
  }
  return open;
}

}  // namespace keelson::net
