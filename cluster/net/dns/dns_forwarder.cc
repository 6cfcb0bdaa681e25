#include "cluster/net/dns/dns_forwarder.h"

#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "cluster/net/dns/dns_message.h"
#include "cluster/net/events.h"

namespace keelson::net {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::milliseconds kTick{1000};
// Programs wait five seconds for their name server.
constexpr int kTimeoutTicks = 4;
constexpr size_t kMaxServersAsked = 4;
// A name server that has not responded is asked last for this long.
constexpr std::chrono::seconds kDistrust{30};
constexpr size_t kMaxQuestions = 2000;
// A container whose own name server is dead, or forwards to this one, leaves room for the others.
constexpr int kMaxQuestionsOfAsker = 1000;

// Returns a socket that is connected or connecting, or none.
OwnedFd ConnectToNameserver(NameserverAddress server, DnsDesk::Transport transport) {
  SocketAddress& address = server.address;
  if (!server.zone.empty() && !absl::SimpleAtoi(server.zone, &address.v6.sin6_scope_id)) {
    address.v6.sin6_scope_id = ::if_nametoindex(server.zone.c_str());
  }
  const int type = transport == DnsDesk::Transport::kTcp ? SOCK_STREAM : SOCK_DGRAM;
  OwnedFd socket(::socket(address.any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const bool begun = socket.ok() && (::connect(socket.get(), &address.any, address.size) == 0 ||
                                     errno == EINPROGRESS);
  return begun ? std::move(socket) : OwnedFd();
}

// Returns the message of a TCP stream once it is complete. Its length precedes it.
std::optional<std::string> FramedMessage(const std::string& received) {
  if (received.size() < 2) return std::nullopt;
  const size_t length =
      static_cast<uint8_t>(received[0]) * size_t{256} + static_cast<uint8_t>(received[1]);
  if (received.size() < 2 + length) return std::nullopt;
  return received.substr(2, length);
}

}  // namespace

// One question at one name server.
struct DnsForwarder::Exchange {
  enum class Phase { kNotAsked, kWaiting, kEnded };

  std::shared_ptr<Nameserver> server;
  Phase phase = Phase::kNotAsked;
  int ticks = 0;
  std::unique_ptr<WatchedSocket> socket = nullptr;
  std::string received = {};  // by TCP, so far
  std::string answer = {};

  void End() {
    phase = Phase::kEnded;
    socket.reset();
  }
  bool Has(DnsCode code) const { return !answer.empty() && CodeOf(answer) == code; }
};

// A question outlives its answer while an earlier server may still respond. That shows whether the
// server is slow or dead.
struct DnsForwarder::Question {
  std::string query;     // with an id of our own
  std::string asker_id;  // its two bytes
  Ipv4 asker;
  DnsDesk::Transport transport;
  std::optional<Ipv4> container;  // if the servers are its own
  Done done;                      // null once it has been called
  std::vector<Exchange> exchanges;
  std::unique_ptr<Alarm> tick;

  bool IsAny(Exchange::Phase phase) const {
    return std::any_of(exchanges.begin(), exchanges.end(),
                       [phase](const Exchange& one) { return one.phase == phase; });
  }

  // Returns nothing while a better answer may come, and "" if no server has given one.
  std::optional<std::string> Result() const {
    for (const Exchange& one : exchanges) {
      if (one.Has(DnsCode::kNoError)) return one.answer;
    }
    std::string failure;
    for (const Exchange& one : exchanges) {
      if (one.phase != Exchange::Phase::kEnded) return std::nullopt;
      if (one.Has(DnsCode::kNoSuchName)) return one.answer;
      if (!one.answer.empty()) failure = one.answer;
    }
    return failure;
  }
};

DnsForwarder::DnsForwarder(asio::io_context& loop) : loop_(loop) {}
DnsForwarder::~DnsForwarder() = default;

DnsForwarder::Nameservers DnsForwarder::Updated(const Nameservers& known,
                                                const std::vector<std::string>& texts,
                                                const std::vector<Ipv4>& excluded) {
  Nameservers next;
  for (const std::string& text : texts) {
    const auto where = ParseNameserver(text);
    const auto is_excluded = [&where](Ipv4 address) {
      return where->address.bytes() == SocketAddress(address, kDnsPort).bytes();
    };
    if (!where || std::any_of(excluded.begin(), excluded.end(), is_excluded)) continue;
    const auto same = std::find_if(known.begin(), known.end(), [&where](const auto& one) {
      return one->where.address.bytes() == where->address.bytes() && one->where.zone == where->zone;
    });
    next.push_back(same != known.end() ? *same : std::make_shared<Nameserver>(Nameserver{*where}));
  }
  return next;
}

// The excluded addresses lead back to this process.
void DnsForwarder::Use(const NetworkState& state) {
  const Ipv4 gateway = state.subnet.gateway();
  of_host_ = Updated(of_host_, state.nameservers, {gateway});
  std::map<Ipv4, Nameservers> known = std::exchange(of_containers_, {});
  for (const ContainerDns& dns : state.container_dns) {
    Nameservers servers = Updated(known[dns.address], dns.nameservers, {gateway, kEngineDns});
    if (!servers.empty()) of_containers_[dns.address] = std::move(servers);
  }
}

void DnsForwarder::Use(ContainerNamespaces namespaces) {
  namespaces_ = std::move(namespaces);
  for (const auto& [number, question] : questions_) {
    for (size_t i = 0; question->container && i < question->exchanges.size(); ++i) {
      const Exchange& exchange = question->exchanges[i];
      if (exchange.phase == Exchange::Phase::kWaiting && !exchange.socket) Connect(number, i);
    }
  }
}

void DnsForwarder::Ask(std::string_view query, Ipv4 asker, DnsDesk::Transport transport,
                       Done done) {
  const auto is_its = [asker](const auto& open) { return open.second->asker == asker; };
  if (questions_.size() >= kMaxQuestions ||
      (std::ssize(questions_) >= kMaxQuestionsOfAsker &&
       std::count_if(questions_.begin(), questions_.end(), is_its) >= kMaxQuestionsOfAsker)) {
    return done("");
  }
  auto question = std::make_unique<Question>();
  question->query = query;
  question->asker = asker;
  question->asker_id = query.substr(0, 2);
  // The id is random, and so is the kernel's choice of port, so that answers are hard to forge.
  const uint32_t id = random_();
  question->query[0] = static_cast<char>(id);
  question->query[1] = static_cast<char>(id >> 8);
  question->transport = transport;
  question->done = std::move(done);
  const auto own = of_containers_.find(asker);
  if (own != of_containers_.end()) question->container = asker;
  Nameservers servers = question->container ? own->second : of_host_;
  std::stable_partition(servers.begin(), servers.end(), [now = steady_clock::now()](auto& one) {
    return one->silent_until <= now;
  });
  servers.resize(std::min(servers.size(), kMaxServersAsked));
  for (auto& server : servers) question->exchanges.push_back({std::move(server)});
  const uint64_t number = ++last_number_;
  question->tick = std::make_unique<Alarm>(loop_, [this, number] { OnTick(number); });
  questions_[number] = std::move(question);
  ++unanswered_;
  OnTick(number);
}

// Repeats or gives up the open exchanges, and begins the next one.
void DnsForwarder::OnTick(uint64_t number) {
  Question& question = *questions_.at(number);
  question.tick->SetIn(kTick);
  for (size_t i = 0; i < question.exchanges.size(); ++i) {
    Exchange& exchange = question.exchanges[i];
    if (exchange.phase == Exchange::Phase::kNotAsked) {
      if (question.done) Connect(number, i);
      break;
    }
    if (exchange.phase == Exchange::Phase::kEnded) continue;
    if (++exchange.ticks >= kTimeoutTicks) {
      exchange.server->silent_until = steady_clock::now() + kDistrust;
      exchange.End();
    } else if (exchange.socket && question.transport == DnsDesk::Transport::kUdp) {
      Send(number, i);
    }
  }
  Advance(number);
}

// If the namespace of a new container is not known yet, the exchange waits without a socket.
void DnsForwarder::Connect(uint64_t number, size_t index) {
  Question& question = *questions_.at(number);
  Exchange& exchange = question.exchanges[index];
  exchange.phase = Exchange::Phase::kWaiting;
  OwnedFd socket;
  const auto open = [&] {
    socket = ConnectToNameserver(exchange.server->where, question.transport);
  };
  if (question.container) {
    const auto space = namespaces_.find(*question.container);
    if (space == namespaces_.end() || !space->second.Enter(open)) return;
  } else {
    open();
  }
  if (!socket.ok()) return exchange.End();
  exchange.socket = std::make_unique<WatchedSocket>(loop_, std::move(socket),
                                                    [this, number, index] { Read(number, index); });
  exchange.socket->AwaitWritable([this, number, index] { Send(number, index); });
}

void DnsForwarder::Send(uint64_t number, size_t index) {
  const Question& question = *questions_.at(number);
  std::string packet;
  if (question.transport == DnsDesk::Transport::kTcp) {
    packet += static_cast<char>(question.query.size() >> 8);
    packet += static_cast<char>(question.query.size());
  }
  packet += question.query;
  ::send(question.exchanges[index].socket->fd(), packet.data(), packet.size(), MSG_NOSIGNAL);
}

void DnsForwarder::Read(uint64_t number, size_t index) {
  Question& question = *questions_.at(number);
  Exchange& exchange = question.exchanges[index];
  static char buffer[65537];
  const ssize_t size = ::recv(exchange.socket->fd(), buffer, sizeof buffer, 0);
  if (size < 0 && errno == EAGAIN) return;
  if (size > 0) {
    std::optional<std::string> answer = std::string(buffer, static_cast<size_t>(size));
    if (question.transport == DnsDesk::Transport::kTcp) {
      answer = FramedMessage(exchange.received += *answer);
    }
    if (!answer) return;
    // The right datagram may follow a wrong one. A stream has only one answer.
    if (AnswersQuery(*answer, question.query)) {
      exchange.answer = *std::move(answer);
    } else if (question.transport == DnsDesk::Transport::kUdp) {
      return;
    }
  }
  exchange.End();
  Advance(number);
}

// Passes on the result once there is one. If no server is being asked, asks the next one at once.
void DnsForwarder::Advance(uint64_t number) {
  Question& question = *questions_.at(number);
  for (size_t i = 0; question.done && i < question.exchanges.size(); ++i) {
    if (question.Result() || question.IsAny(Exchange::Phase::kWaiting)) break;
    if (question.exchanges[i].phase == Exchange::Phase::kNotAsked) Connect(number, i);
  }
  std::optional<std::string> result = question.done ? question.Result() : std::nullopt;
  if (result) {
    if (!result->empty()) result->replace(0, 2, question.asker_id);
    --unanswered_;
    std::exchange(question.done, nullptr)(*std::move(result));
  }
  if (!question.done && !question.IsAny(Exchange::Phase::kWaiting)) questions_.erase(number);
}

}  // namespace keelson::net
