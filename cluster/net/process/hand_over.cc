#include "cluster/net/process/hand_over.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/json_value.h"

namespace keelson::net {
namespace {

constexpr int kPatienceSeconds = 5;
// The kernel takes 253 in one message.
constexpr size_t kFilesPerMessage = 200;
constexpr size_t kControlBytes = CMSG_SPACE(kFilesPerMessage * sizeof(int));

void SetPatience(int connection, int seconds) {
  const timeval patience{seconds, 0};
  ::setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
}

// One byte that carries the files along.
absl::Status SendFiles(int connection, const int* files, size_t count) {
  char byte = '\n';
  iovec part{&byte, 1};
  alignas(cmsghdr) char control[kControlBytes] = {};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = CMSG_SPACE(count * sizeof(int));
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(count * sizeof(int));
  std::memcpy(CMSG_DATA(header), files, count * sizeof(int));
  if (::sendmsg(connection, &message, MSG_NOSIGNAL) == 1) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("cannot hand sockets over: ", std::generic_category().message(errno)));
}

// Appends what has arrived. False if nothing more comes.
bool Receive(int connection, std::string& text, std::vector<OwnedFd>& files) {
  char buffer[4096];
  iovec part{buffer, sizeof buffer};
  alignas(cmsghdr) char control[kControlBytes];
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  const ssize_t size = ::recvmsg(connection, &message, MSG_CMSG_CLOEXEC);
  if (size <= 0) return false;
  text.append(buffer, static_cast<size_t>(size));
  for (cmsghdr* header = CMSG_FIRSTHDR(&message); header != nullptr;
       header = CMSG_NXTHDR(&message, header)) {
    if (header->cmsg_level != SOL_SOCKET || header->cmsg_type != SCM_RIGHTS) continue;
    const size_t count = (header->cmsg_len - CMSG_LEN(0)) / sizeof(int);
    for (size_t i = 0; i < count; ++i) {
      int file = -1;
      std::memcpy(&file, CMSG_DATA(header) + i * sizeof(int), sizeof file);
      files.emplace_back(file);
    }
  }
  return true;
}

}  // namespace

absl::StatusOr<OwnedFd> CallRunning(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) {
    return absl::InvalidArgumentError(absl::StrCat("the path of a socket may have ",
                                                   sizeof address.sun_path - 1,
                                                   " characters; this one is longer: ", path));
  }
  std::memcpy(address.sun_path, path.c_str(), path.size());
  OwnedFd connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (connection.ok() &&
      ::connect(connection.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) {
    return connection;
  }
  const std::string text =
      absl::StrCat("cannot connect to ", path, ": ", std::generic_category().message(errno));
  const bool nobody = errno == ENOENT || errno == ECONNREFUSED;
  return nobody ? absl::NotFoundError(text) : absl::UnavailableError(text);
}

absl::Status SendLine(int connection, std::string_view line) {
  const std::string text = std::string(line) + "\n";
  const ssize_t sent = ::send(connection, text.data(), text.size(), MSG_NOSIGNAL);
  if (sent == static_cast<ssize_t>(text.size())) return absl::OkStatus();
  return absl::UnavailableError("the other process does not read the control socket");
}

absl::Status GiveSockets(int connection, const std::vector<NamedSocket>& sockets) {
  std::vector<std::string> names;
  std::vector<int> files;
  for (const NamedSocket& socket : sockets) {
    names.push_back(socket.name);
    files.push_back(socket.fd);
  }
  const JsonValue list = JsonValue::Object({{"sockets", JsonValue::Texts(names)}});
  absl::Status status = SendLine(connection, ToJson(list));
  for (size_t i = 0; status.ok() && i < files.size(); i += kFilesPerMessage) {
    status = SendFiles(connection, &files[i], std::min(kFilesPerMessage, files.size() - i));
  }
  return status;
}

absl::Status TakeSockets(int connection, SocketStock& stock) {
  SetPatience(connection, kPatienceSeconds);
  if (const absl::Status sent = SendLine(connection, kTakeOver); !sent.ok()) return sent;
  std::string text;
  std::vector<OwnedFd> files;
  std::vector<std::string> names;
  bool listed = false;
  while (!listed || files.size() < names.size()) {
    if (!Receive(connection, text, files)) {
      return absl::UnavailableError(
          "the running network process does not hand its sockets over; end it and try again");
    }
    if (listed || text.find('\n') == std::string::npos) continue;
    const auto list = ParseJson(text.substr(0, text.find('\n')));
    if (!list.ok() || !list->Find("sockets")) {
      return absl::FailedPreconditionError(
          "the process at the control socket is not `kvagent net`");
    }
    names = list->TextsOf("sockets");
    listed = true;
  }
  for (size_t i = 0; i < names.size(); ++i) stock.Put(names[i], std::move(files[i]));
  return absl::OkStatus();
}

absl::StatusOr<std::string> AskLine(int connection, std::string_view line) {
  SetPatience(connection, kPatienceSeconds);
  if (const absl::Status sent = SendLine(connection, line); !sent.ok()) return sent;
  std::string text;
  std::vector<OwnedFd> files;
  while (text.find('\n') == std::string::npos) {
    if (!Receive(connection, text, files)) {
      return absl::UnavailableError("the running network process does not respond");
    }
  }
  return text.substr(0, text.find('\n'));
}

absl::Status AwaitEnd(int connection, int seconds) {
  SetPatience(connection, seconds);
  char byte;
  ssize_t size = 0;
  while ((size = ::recv(connection, &byte, 1, 0)) > 0) {
  }
  if (size == 0 || errno == ECONNRESET) return absl::OkStatus();
  return absl::DeadlineExceededError("the running network process does not end");
}

}  // namespace keelson::net
