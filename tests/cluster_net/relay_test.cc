#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <string>
#include <thread>

#include "cluster/net/ports/relay_pool.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {
namespace {

const Ipv4 kLoopback{0x7f000001};

void SetPatience(int socket) {
  const timeval patience{10, 0};
  ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
}

// Listens on a port of its own.
class Server {
 public:
  Server() : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    const SocketAddress any(kLoopback, 0);
    EXPECT_EQ(::bind(socket_.get(), &any.any, any.size), 0);
    EXPECT_EQ(::listen(socket_.get(), 10), 0);
    SetPatience(socket_.get());
  }

  TargetAddress address() const {
    return {kLoopback, SocketAddress::LocalOf(socket_.get()).port()};
  }
  OwnedFd Accept(int flags = 0) const {
    OwnedFd connection(::accept4(socket_.get(), nullptr, nullptr, flags));
    SetPatience(connection.get());
    return connection;
  }
  OwnedFd Connect() const {
    OwnedFd client(::socket(AF_INET, SOCK_STREAM, 0));
    const SocketAddress at(address().address, address().port);
    EXPECT_EQ(::connect(client.get(), &at.any, at.size), 0);
    SetPatience(client.get());
    return client;
  }

 private:
  OwnedFd socket_;
};

void Send(const OwnedFd& socket, const std::string& text) {
  EXPECT_EQ(::send(socket.get(), text.data(), text.size(), MSG_NOSIGNAL),
            static_cast<ssize_t>(text.size()));
}

// Up to `size` bytes; less if the other side has finished, "!" more if it has gone.
std::string Receive(const OwnedFd& socket, size_t size) {
  std::string text;
  char buffer[65536];
  while (text.size() < size) {
    const ssize_t got =
        ::recv(socket.get(), buffer, std::min(sizeof buffer, size - text.size()), 0);
    if (got == 0) break;
    if (got < 0) return text + "!";
    text.append(buffer, static_cast<size_t>(got));
  }
  return text;
}

class RelayTest : public ::testing::Test {
 protected:
  // A client whose connection is carried to the targets.
  OwnedFd Client(bool proxy_protocol = false) {
    OwnedFd client = door_.Connect();
    pool_.Carry({door_.Accept(SOCK_NONBLOCK), targets_, proxy_protocol});
    return client;
  }

  const std::shared_ptr<TargetList> targets_ = std::make_shared<TargetList>();
  Server door_, server_;
  RelayPool pool_{2};
};

TEST_F(RelayTest, CarriesBothWays) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client();
  Send(client, "question");
  const OwnedFd served = server_.Accept();
  EXPECT_EQ(Receive(served, 8), "question");
  Send(served, "answer");
  EXPECT_EQ(Receive(client, 6), "answer");
}

TEST_F(RelayTest, AClientThatHasFinishedStillGetsTheWholeAnswer) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client();
  Send(client, "question");
  ::shutdown(client.get(), SHUT_WR);
  OwnedFd served = server_.Accept();
  EXPECT_EQ(Receive(served, 100), "question");
  Send(served, "answer");
  served = OwnedFd();
  EXPECT_EQ(Receive(client, 100), "answer");
}

TEST_F(RelayTest, LargeStreamsArriveWholeThroughFullSockets) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client();
  const OwnedFd served = server_.Accept();
  std::string content(8 << 20, 'x');
  for (size_t i = 0; i < content.size(); i += 997) content[i] = static_cast<char>('a' + i % 26);
  std::string received;
  std::thread reader([&] { received = Receive(client, content.size()); });
  Send(served, content);
  reader.join();
  EXPECT_TRUE(received == content);
}

TEST_F(RelayTest, TheNextTargetIsTriedWhenOneRefuses) {
  const TargetAddress closed = [] { return Server().address(); }();
  targets_->Set({closed, server_.address()});
  for (int i = 0; i < 4; ++i) {
    const OwnedFd client = Client();
    const OwnedFd served = server_.Accept();
    Send(served, "here");
    EXPECT_EQ(Receive(client, 4), "here");
  }
}

TEST_F(RelayTest, AClientWaitsForAServiceThatIsJustBeingReplaced) {
  const OwnedFd client = Client();
  Send(client, "early");
  targets_->Set({server_.address()});
  EXPECT_EQ(Receive(server_.Accept(), 5), "early");
}

TEST_F(RelayTest, AResetIsNotToldAsAnEnd) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client();
  Send(client, "question");
  {
    const OwnedFd served = server_.Accept();
    EXPECT_EQ(Receive(served, 8), "question");
    const linger at_once{1, 0};
    ::setsockopt(served.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  }
  EXPECT_EQ(Receive(client, 100), "!");
}

TEST_F(RelayTest, TheServerIsToldTheClientsAddressWhereThatIsAsked) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client(true);
  const std::string header = Receive(server_.Accept(), 28);
  ASSERT_EQ(header.size(), 28);
  const uint16_t port = SocketAddress::LocalOf(client.get()).port();
  EXPECT_EQ(header.substr(24, 2),
            std::string({static_cast<char>(port >> 8), static_cast<char>(port)}));
}

TEST_F(RelayTest, OnlyTheConnectionsToASilentContainerAreReset) {
  targets_->Set({server_.address()});
  const OwnedFd client = Client();
  const OwnedFd served = server_.Accept();
  const auto exchange = [&] {
    Send(served, "here");
    return Receive(client, 4);
  };
  EXPECT_EQ(exchange(), "here");
  pool_.Reset({Ipv4{1}});
  EXPECT_EQ(exchange(), "here");
  pool_.Reset({server_.address().address});
  EXPECT_EQ(Receive(client, 1), "!");
}

TEST_F(RelayTest, TheBytesAfterUrgentDataArrive) {
  targets_->Set({server_.address()});
  const OwnedFd client = door_.Connect();
  Send(client, "one");
  ASSERT_EQ(::send(client.get(), "!", 1, MSG_OOB), 1);
  Send(client, "two");
  pool_.Carry({door_.Accept(SOCK_NONBLOCK), targets_});
  EXPECT_EQ(Receive(server_.Accept(), 6), "onetwo");
}

TEST_F(RelayTest, AServerThatSpeaksFirstAndEndsAtOnceIsHeard) {
  targets_->Set({server_.address()});
  for (int i = 0; i < 100; ++i) {
    const OwnedFd client = Client();
    Send(server_.Accept(), "banner");
    ASSERT_EQ(Receive(client, 100), "banner");
  }
}

TEST_F(RelayTest, AClientThatHasSentMuchAndFinishedBeforeTheConnectionLosesNothing) {
  targets_->Set({server_.address()});
  const OwnedFd client = door_.Connect();
  const std::string content = std::string(20'000, 'x') + "end";
  Send(client, content);
  ::shutdown(client.get(), SHUT_WR);
  pool_.Carry({door_.Accept(SOCK_NONBLOCK), targets_});
  EXPECT_TRUE(Receive(server_.Accept(), 30'000) == content);
}

TEST_F(RelayTest, AResponseJustBeforeAResetArrives) {
  targets_->Set({server_.address()});
  for (int i = 0; i < 100; ++i) {
    const OwnedFd client = Client();
    Send(client, "an upload that is too large");
    OwnedFd served = server_.Accept();
    ASSERT_EQ(Receive(served, 2), "an");
    Send(served, "413");
    served = OwnedFd();  // The unread bytes make this a reset.
    ASSERT_EQ(Receive(client, 3), "413");
  }
}

}  // namespace
}  // namespace keelson::net
