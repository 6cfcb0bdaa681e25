#include "cluster/net/process/line_server.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/net/events.h"
#include "cluster/net/process/hand_over.h"

namespace keelson::net {
namespace {

// A state with a hundred thousand containers.
constexpr size_t kMostLineBytes = size_t{64} << 20;

}  // namespace

struct LineServer::Client {
  std::unique_ptr<WatchedSocket> socket;
  std::string received;
  size_t searched = 0;  // bytes of `received` without a newline
};

absl::StatusOr<OwnedFd> ListenOnPath(const std::string& path) {
  const auto running = CallRunning(path);
  if (running.ok()) return absl::AlreadyExistsError(absl::StrCat("somebody listens on ", path));
  if (!absl::IsNotFound(running.status())) return running.status();
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  struct stat found {};
  if (::lstat(path.c_str(), &found) == 0 && S_ISSOCK(found.st_mode)) ::unlink(path.c_str());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, path.c_str(), path.size());
  OwnedFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  // The mode goes over to the file that bind makes.
  if (socket.ok() && ::fchmod(socket.get(), 0600) == 0 &&
      ::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
      ::listen(socket.get(), SOMAXCONN) == 0) {
    return socket;
  }
  return absl::UnavailableError(
      absl::StrCat("cannot listen on ", path, ": ", std::generic_category().message(errno)));
}

LineServer::LineServer(asio::io_context& loop, OwnedFd socket, Handlers handlers)
    : loop_(loop),
      handlers_(std::move(handlers)),
      socket_(std::make_unique<WatchedSocket>(loop, std::move(socket), [this] { Accept(); })) {}

LineServer::~LineServer() = default;

int LineServer::fd() const { return socket_->fd(); }

int LineServer::FdOf(uint64_t client) const {
  const auto found = clients_.find(client);
  return found == clients_.end() ? -1 : found->second->socket->fd();
}

void LineServer::Stop() {
  socket_.reset();
  clients_.clear();
}

void LineServer::Accept() {
  OwnedFd socket(::accept4(socket_->fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!socket.ok()) return;
  const uint64_t number = ++last_client_;
  auto client = std::make_unique<Client>();
  client->socket =
      std::make_unique<WatchedSocket>(loop_, std::move(socket), [this, number] { Read(number); });
  clients_[number] = std::move(client);
}

void LineServer::Read(uint64_t number) {
  Client& client = *clients_.at(number);
  char buffer[65536];
  const ssize_t size = ::recv(client.socket->fd(), buffer, sizeof buffer, 0);
  if (size < 0 && errno == EAGAIN) return;
  if (size <= 0) return Drop(number);
  client.received.append(buffer, static_cast<size_t>(size));
  while (true) {
    // A line may end the client, or all of them.
    const auto found = clients_.find(number);
    if (found == clients_.end()) return;
    std::string& received = found->second->received;
    const size_t end = received.find('\n', found->second->searched);
    if (end == std::string::npos) {
      found->second->searched = received.size();
      if (received.size() > kMostLineBytes) Drop(number);
      return;
    }
    std::string line = received.substr(0, end);
    received.erase(0, end + 1);
    found->second->searched = 0;
    handlers_.on_line(number, std::move(line));
  }
}

void LineServer::Send(uint64_t client, std::string_view line) {
  const int fd = FdOf(client);
  if (fd >= 0 && !SendLine(fd, line).ok()) Drop(client);
}

void LineServer::Drop(uint64_t number) {
  clients_.erase(number);
  handlers_.on_gone(number);
}

}  // namespace keelson::net
