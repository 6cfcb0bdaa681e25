#include "cluster/net/dns/dns_server.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <random>
#include <utility>

#include "cluster/net/events.h"

namespace keelson::net {
namespace {

constexpr size_t kBatch = 32;
// Larger questions come by TCP.
constexpr size_t kMostQueryBytes = 1500;
constexpr size_t kMostConnections = 200;
constexpr std::chrono::seconds kIdle{10};
// A new container's question waits so long at most for the state that tells of it.
constexpr std::chrono::seconds kWaitForState{3};
constexpr size_t kMostWaiting = 1000;

}  // namespace

// Datagrams that one system call receives, and the answers that one sends.
struct DnsServer::Batch {
  std::array<mmsghdr, kBatch> received{}, sent{};
  std::array<iovec, kBatch> in{}, out{};
  std::array<SocketAddress, kBatch> askers;
  std::array<std::array<char, kMostQueryBytes>, kBatch> queries;
  std::array<std::string, kBatch> answers;

  int Receive(int socket) {
    for (size_t i = 0; i < kBatch; ++i) {
      in[i] = {queries[i].data(), queries[i].size()};
      received[i].msg_hdr = {};
      received[i].msg_hdr.msg_name = &askers[i].any;
      received[i].msg_hdr.msg_namelen = sizeof(sockaddr_in6);
      received[i].msg_hdr.msg_iov = &in[i];
      received[i].msg_hdr.msg_iovlen = 1;
    }
    return ::recvmmsg(socket, received.data(), kBatch, 0, nullptr);
  }

  // Answer number `to` goes to asker number `i`.
  void Answer(size_t to, size_t i) {
    out[to] = {answers[to].data(), answers[to].size()};
    sent[to].msg_hdr = {};
    sent[to].msg_hdr.msg_name = &askers[i].any;
    sent[to].msg_hdr.msg_namelen = askers[i].size;
    sent[to].msg_hdr.msg_iov = &out[to];
    sent[to].msg_hdr.msg_iovlen = 1;
  }
};

struct DnsServer::Connection {
  Ipv4 asker;
  std::string received;
  std::unique_ptr<WatchedSocket> socket;
  std::unique_ptr<Alarm> idle;
};

DnsServer::DnsServer(asio::io_context& loop, SocketStock& stock, uint16_t port, DnsClients clients)
    : loop_(loop),
      stock_(stock),
      clients_(clients),
      port_(port),
      desk_(std::random_device()(), clients),
      forwarder_(loop),
      refuse_waiting_(std::make_unique<Alarm>(loop, [this] { RefuseWaiting(); })),
      batch_(std::make_unique<Batch>()) {}

DnsServer::~DnsServer() = default;

void DnsServer::Use(std::shared_ptr<const DnsNames> names) {
  const std::optional<TargetAddress> at =
      clients_ == DnsClients::kContainers ? TargetAddress{names->state().subnet.gateway(), port_}
                                          : names->state().registry_dns;
  const std::string ip = at ? at->address.Text() : "";
  names_ = names;
  for (const Ipv4 local : names->state().local) unmanaged_.erase(local);
  forwarder_.Use(names->state());
  desk_.Use(std::move(names));
  if (ip != ip_ || (at && at->port != port_)) {
    udp_.reset();
    tcp_.reset();
    ip_ = ip;
    if (at) port_ = at->port;
  }
  OpenMissing();
  JudgeWaiting();
}

void DnsServer::OpenMissing() {
  problems_.clear();
  if (ip_.empty()) return;
  Listen(Protocol::kUdp);
  Listen(Protocol::kTcp);
}

void DnsServer::Listen(Protocol protocol) {
  std::unique_ptr<WatchedSocket>& place = protocol == Protocol::kUdp ? udp_ : tcp_;
  if (place != nullptr) return;
  SocketStock::Opened opened = stock_.Open(protocol, ip_, port_);
  if (!opened.socket.ok()) {
    problems_.push_back({protocol, ip_, port_, opened.error});
    return;
  }
  const auto read = protocol == Protocol::kUdp ? &DnsServer::ReadDatagrams : &DnsServer::Accept;
  place = std::make_unique<WatchedSocket>(loop_, std::move(opened.socket),
                                          [this, read] { (this->*read)(); });
}

void DnsServer::AddSockets(std::vector<NamedSocket>& sockets) const {
  if (udp_ != nullptr) sockets.push_back({SocketName(Protocol::kUdp, ip_, port_), udp_->fd()});
  if (tcp_ != nullptr) sockets.push_back({SocketName(Protocol::kTcp, ip_, port_), tcp_->fd()});
}

void DnsServer::StopListening() {
  if (udp_ != nullptr) udp_->StopReading();
  tcp_.reset();
}

void DnsServer::ReadDatagrams() {
  Batch& batch = *batch_;
  const int received = batch.Receive(udp_->fd());
  size_t answers = 0;
  for (int i = 0; i < received; ++i) {
    const std::string_view packet(batch.queries[i].data(), batch.received[i].msg_len);
    batch.askers[i].size = batch.received[i].msg_hdr.msg_namelen;
    const Ipv4 asker = batch.askers[i].ipv4().value_or(Ipv4());
    switch (desk_.Judge(packet, asker, DnsDesk::Transport::kUdp, batch.answers[answers])) {
      case DnsDesk::Verdict::kAnswer:
        batch.Answer(answers++, static_cast<size_t>(i));
        break;
      case DnsDesk::Verdict::kForward:
        Forward(std::string(packet), batch.askers[i]);
        break;
      case DnsDesk::Verdict::kLater:
        Wait(std::string(packet), batch.askers[i]);
        break;
      case DnsDesk::Verdict::kIgnore:
        break;
    }
  }
  // An answer that finds no room in the socket is lost, as any datagram may be.
  if (answers > 0) ::sendmmsg(udp_->fd(), batch.sent.data(), answers, MSG_NOSIGNAL);
}

// The next state may give a new container its own name servers, or no way out.
bool DnsServer::IsNew(Ipv4 asker) const {
  const std::vector<Ipv4>& local = names_->state().local;
  return names_->ScopeOf(asker) == nullptr && !unmanaged_.contains(asker) &&
         std::find(local.begin(), local.end(), asker) == local.end();
}

void DnsServer::Wait(std::string query, const SocketAddress& asker) {
  if (waiting_.empty()) refuse_waiting_->SetIn(kWaitForState);
  if (waiting_.size() < kMostWaiting) waiting_.emplace_back(std::move(query), asker);
}

void DnsServer::Forward(const std::string& query, const SocketAddress& asker) {
  const Ipv4 ip = asker.ipv4().value_or(Ipv4());
  if (IsNew(ip)) return Wait(query, asker);
  forwarder_.Ask(
      query, ip, DnsDesk::Transport::kUdp, [this, query, asker](const std::string& answer) {
        Send(answer.empty() ? DnsDesk::Refusal(query, DnsCode::kServerFailure) : answer, asker);
      });
}

void DnsServer::Send(std::string_view answer, const SocketAddress& asker) {
  if (udp_ == nullptr) return;
  ::sendto(udp_->fd(), answer.data(), answer.size(), MSG_NOSIGNAL, &asker.any, asker.size);
}

void DnsServer::JudgeWaiting() {
  for (auto& [query, asker] : std::exchange(waiting_, {})) {
    std::string answer;
    switch (desk_.Judge(query, asker.ipv4().value_or(Ipv4()), DnsDesk::Transport::kUdp, answer)) {
      case DnsDesk::Verdict::kAnswer:
        Send(answer, asker);
        break;
      case DnsDesk::Verdict::kForward:
        if (!IsNew(asker.ipv4().value_or(Ipv4()))) {
          Forward(query, asker);
          break;
        }
        [[fallthrough]];
      case DnsDesk::Verdict::kLater:
        waiting_.emplace_back(std::move(query), asker);
        break;
      case DnsDesk::Verdict::kIgnore:
        break;
    }
  }
}

void DnsServer::RefuseWaiting() {
  for (const auto& [query, asker] : waiting_) unmanaged_.insert(asker.ipv4().value_or(Ipv4()));
  JudgeWaiting();
  for (const auto& [query, asker] : std::exchange(waiting_, {})) {
    Send(DnsDesk::Refusal(query, DnsCode::kServerFailure), asker);
  }
}

void DnsServer::Accept() {
  SocketAddress asker;
  OwnedFd socket(::accept4(tcp_->fd(), &asker.any, &asker.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!socket.ok() || connections_.size() >= kMostConnections) return;
  const uint64_t number = ++last_connection_;
  auto connection = std::make_unique<Connection>();
  connection->asker = asker.ipv4().value_or(Ipv4());
  connection->socket = std::make_unique<WatchedSocket>(loop_, std::move(socket),
                                                       [this, number] { ReadConnection(number); });
  connection->idle = std::make_unique<Alarm>(loop_, [this, number] { connections_.erase(number); });
  connection->idle->SetIn(kIdle);
  connections_[number] = std::move(connection);
}

void DnsServer::ReadConnection(uint64_t number) {
  Connection& connection = *connections_.at(number);
  char buffer[4096];
  const ssize_t size = ::recv(connection.socket->fd(), buffer, sizeof buffer, 0);
  if (size < 0 && errno == EAGAIN) return;
  if (size > 0) connection.received.append(buffer, static_cast<size_t>(size));
  if (size <= 0 || !AnswerFrames(number, connection)) connections_.erase(number);
}

// Each message has its length in front. False if the connection is to be closed.
bool DnsServer::AnswerFrames(uint64_t number, Connection& connection) {
  std::string& received = connection.received;
  while (received.size() >= 2) {
    const size_t length =
        static_cast<uint8_t>(received[0]) * size_t{256} + static_cast<uint8_t>(received[1]);
    if (received.size() < 2 + length) break;
    const std::string query = received.substr(2, length);
    received.erase(0, 2 + length);
    connection.idle->SetIn(kIdle);
    std::string answer;
    const DnsDesk::Verdict verdict =
        desk_.Judge(query, connection.asker, DnsDesk::Transport::kTcp, answer);
    if (verdict == DnsDesk::Verdict::kIgnore) return false;
    if (verdict == DnsDesk::Verdict::kLater) {
      answer = DnsDesk::Refusal(query, DnsCode::kServerFailure);
    }
    if (verdict != DnsDesk::Verdict::kForward) {
      Reply(number, answer);
      continue;
    }
    forwarder_.Ask(query, connection.asker, DnsDesk::Transport::kTcp,
                   [this, number, query](const std::string& got) {
                     Reply(number,
                           got.empty() ? DnsDesk::Refusal(query, DnsCode::kServerFailure) : got);
                   });
  }
  return true;
}

void DnsServer::Reply(uint64_t number, std::string_view answer) {
  const auto found = connections_.find(number);
  if (found == connections_.end()) return;
  std::string frame;
  frame += static_cast<char>(answer.size() >> 8);
  frame += static_cast<char>(answer.size());
  frame += answer;
  // The socket has room for many answers. Who reads none of them loses the rest.
  const ssize_t sent =
      ::send(found->second->socket->fd(), frame.data(), frame.size(), MSG_NOSIGNAL);
  if (sent != static_cast<ssize_t>(frame.size())) {
    ::shutdown(found->second->socket->fd(), SHUT_RDWR);
  }
}

}  // namespace keelson::net
