// The kernel's table of connections, in a network namespace of the test's own. Needs root.
#include "cluster/net/firewall/conntrack.h"

#include <sched.h>
#include <sys/socket.h>

#include <string>
#include <thread>

#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"
#include "cluster/net/commands.h"
#include "cluster/net/socket_address.h"
#include "gmock/gmock.h"

namespace keelson::net {
namespace {

// A service address on the loopback device, and one caller that always uses the same port.
class LoopbackService {
 public:
  LoopbackService() {
    EXPECT_TRUE(commands_.Run({"ip", "link", "set", "lo", "up"}, "").ok());
    const SocketAddress all(Ipv4{0}, 80);
    EXPECT_EQ(::bind(listener_.get(), &all.any, all.size), 0);
    EXPECT_EQ(::listen(listener_.get(), 1), 0);
  }

  void SendTo(const char* container) {
    const std::string rules = absl::StrCat(
        "flush ruleset\nadd table ip test\n"
        "add chain ip test output { type nat hook output priority -100; }\n"
        "add rule ip test output ip daddr 127.0.0.7 dnat to ",
        container, "\n");
    EXPECT_EQ(commands_.Run({"nft", "-f", "-"}, rules).status(), absl::OkStatus());
  }

  void Connect() {
    caller_ = OwnedFd(::socket(AF_INET, SOCK_STREAM, 0));
    const int on = 1;
    const timeval timeout{.tv_sec = 5, .tv_usec = 0};
    ::setsockopt(caller_.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    ::setsockopt(caller_.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    const SocketAddress from(*Ipv4::Parse("127.0.0.1"), 40000), to(*Ipv4::Parse("127.0.0.7"), 80);
    ASSERT_EQ(::bind(caller_.get(), &from.any, from.size), 0);
    ASSERT_EQ(::connect(caller_.get(), &to.any, to.size), 0);
    server_ = OwnedFd(::accept(listener_.get(), nullptr, nullptr));
  }

  // The server closes first, which leaves the caller's port free.
  void Close() {
    server_ = OwnedFd();
    char byte = 0;
    EXPECT_EQ(::recv(caller_.get(), &byte, 1, 0), 0);
    caller_ = OwnedFd();
  }

  bool DeliversResponse() const {
    char byte = 0;
    return server_.WriteAll("x") && ::recv(caller_.get(), &byte, 1, 0) == 1;
  }

 private:
  SystemCommands commands_;
  const OwnedFd listener_{::socket(AF_INET, SOCK_STREAM, 0)};
  OwnedFd caller_, server_;
};

// A namespace belongs to a thread, so the other tests of the program keep theirs.
bool RunInNewNamespace(void (*scenario)()) {
  bool permitted = false;
  std::thread([&] {
    permitted = ::unshare(CLONE_NEWNET) == 0;
    if (permitted) scenario();
  }).join();
  return permitted;
}

void ReconnectDuringDeletion() {
  const Ipv4 old = *Ipv4::Parse("127.0.0.2");
  LoopbackService service;
  service.SendTo("127.0.0.2");
  service.Connect();
  service.Close();
  service.SendTo("127.0.0.3");
  int stale = 0;
  const auto is_stale = [&](const Flow& flow) {
    if (flow.reached != old) return false;
    ++stale;
    service.Connect();
    return true;
  };
  EXPECT_EQ(Conntrack().DeleteIf(is_stale), absl::OkStatus());
  ASSERT_EQ(stale, 1);
  EXPECT_TRUE(service.DeliversResponse());
}

TEST(ConntrackTest, ANewConnectionFromThePortOfAStaleOneSurvivesTheDeletion) {
  if (!RunInNewNamespace(ReconnectDuringDeletion)) GTEST_SKIP() << "needs root";
}

}  // namespace
}  // namespace keelson::net
