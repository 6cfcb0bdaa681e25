// The least that a write and a linearizable read of three members can cost: the same hops and syncs
// with blocking sockets, and nothing else.
//
//   floor_bench DIRECTORY [SECONDS]    prints {"put": {"p50_us": ..., "p99_us": ...}, "get": ...}
//
//   put   client --> leader --> both followers, and each syncs; leader and one follower --> client
//   get   client --> leader --> both followers --> leader, once one has answered --> client
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/json.h"

namespace keelson::bench {
namespace {

constexpr size_t kMessageBytes = 320;  // a put of 256 bytes with its frames
constexpr size_t kRecordBytes = 512;
constexpr size_t kFileBytes = 16 << 20;

struct Message {
  char kind = 0;  // 'p' or 'g'
  uint32_t number = 0;
  std::array<char, kMessageBytes - 8> rest = {};
};
static_assert(sizeof(Message) == kMessageBytes);

// Both ends of a TCP connection on loopback.
std::pair<int, int> Connection() {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  KEELSON_CHECK(bind(listener, generic, size) == 0 && listen(listener, 1) == 0 &&
                    getsockname(listener, generic, &size) == 0,
                "a port of loopback can be listened on");
  const int near = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  KEELSON_CHECK(connect(near, generic, size) == 0, "loopback can be reached");
  const int far = accept(listener, nullptr, nullptr);
  close(listener);
  const int on = 1;
  for (const int end : {near, far}) setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return {near, far};
}

void Send(int socket, const Message& message) {
  // Whoever is gone has ended the measurement.
  if (write(socket, &message, sizeof(message)) != sizeof(message)) std::_Exit(EXIT_SUCCESS);
}

Message Receive(int socket) {
  Message message;
  const ssize_t got = recv(socket, &message, sizeof(message), MSG_WAITALL);
  if (got != sizeof(message)) std::_Exit(EXIT_SUCCESS);
  return message;
}

// Zeroed in advance, as a log is.
class Log {
 public:
  explicit Log(const std::string& path)
      : file_(open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) {
    const std::string zeros(kFileBytes, '\0');
    KEELSON_CHECK(file_ >= 0 && pwrite(file_, zeros.data(), zeros.size(), 0) == kFileBytes &&
                      fsync(file_) == 0,
                  "the directory can be written");
    unlink(path.c_str());
  }

  void Append(const Message& message) {
    std::array<char, kRecordBytes> record = {};
    std::copy(message.rest.begin(), message.rest.end(), record.begin());
    const bool written = pwrite(file_, record.data(), record.size(), at_) == kRecordBytes;
    KEELSON_CHECK(written && fdatasync(file_) == 0, "the disk takes a record");
    at_ = (at_ + kRecordBytes) % kFileBytes;
  }

 private:
  const int file_;
  off_t at_ = 0;
};

[[noreturn]] void Follow(int leader, const std::string& path) {
  Log log(path);
  while (true) {
    const Message message = Receive(leader);
    if (message.kind == 'p') log.Append(message);
    Send(leader, message);
  }
}

// Until one of the followers has answered this message; the other one's answer comes later.
void AwaitOne(const std::array<int, 2>& followers, uint32_t number) {
  while (true) {
    std::array<pollfd, 2> ready = {pollfd{followers[0], POLLIN, 0}, {followers[1], POLLIN, 0}};
    poll(ready.data(), ready.size(), -1);
    for (const pollfd& one : ready) {
      if (one.revents != 0 && Receive(one.fd).number == number) return;
    }
  }
}

[[noreturn]] void Lead(int client, const std::array<int, 2>& followers, const std::string& path) {
  Log log(path);
  while (true) {
    const Message message = Receive(client);
    for (const int follower : followers) Send(follower, message);
    if (message.kind == 'p') log.Append(message);
    AwaitOne(followers, message.number);
    Send(client, message);
  }
}

template <typename Work>
pid_t Start(Work work) {
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child != 0) return child;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) std::_Exit(EXIT_SUCCESS);
  work();
  std::_Exit(EXIT_FAILURE);
}

std::string Measure(int leader, char kind, std::chrono::duration<double> how_long) {
  using Clock = std::chrono::steady_clock;
  std::vector<double> micros;
  Message message{.kind = kind};
  const Clock::time_point end =
      Clock::now() + std::chrono::duration_cast<Clock::duration>(how_long);
  Clock::time_point begin = Clock::now();
  do {
    ++message.number;
    Send(leader, message);
    Receive(leader);
    const Clock::time_point now = Clock::now();
    micros.push_back(std::chrono::duration<double, std::micro>(now - begin).count());
    begin = now;
  } while (begin < end);
  std::sort(micros.begin(), micros.end());
  const auto at = [&micros](size_t percent) {
    return static_cast<int64_t>(micros[micros.size() * percent / 100]);
  };
  return JsonObject().Int("p50_us", at(50)).Int("p99_us", at(99)).Done();
}

int Run(const std::string& directory, std::chrono::duration<double> each) {
  const auto [client, leader] = Connection();
  const std::array<std::pair<int, int>, 2> links = {Connection(), Connection()};
  std::vector<pid_t> members;
  for (size_t i = 0; i < links.size(); ++i) {
    const std::string path = directory + "/floor-" + std::to_string(i);
    members.push_back(Start([&, end = links[i].second] { Follow(end, path); }));
  }
  members.push_back(Start([&, end = leader] {
    Lead(end, {links[0].first, links[1].first}, directory + "/floor-leader");
  }));
  Measure(client, 'p', each / 5);  // until the files are there and all is warm
  const std::string put = Measure(client, 'p', each), get = Measure(client, 'g', each);
  std::printf("%s\n", JsonObject().Raw("put", put).Raw("get", get).Done().c_str());
  for (const pid_t member : members) kill(member, SIGKILL);
  for (const pid_t member : members) waitpid(member, nullptr, 0);
  return EXIT_SUCCESS;
}

}  // namespace
}  // namespace keelson::bench

int main(int argc, char** argv) {
  const double seconds = argc == 3 ? std::strtod(argv[2], nullptr) : 1;
  if (argc < 2 || argc > 3 || seconds <= 0) {
    std::fprintf(stderr, "usage: floor_bench DIRECTORY [SECONDS]\n");
    return 2;
  }
  return keelson::bench::Run(argv[1], std::chrono::duration<double>(seconds));
}
