// What differs when threads serve the connections. The other suites also run with such threads.
#include <gtest/gtest.h>

#include "tests/rpc/loop_thread.h"
#include "tests/rpc/socket_client.h"

namespace keelson::server {
namespace {

class ClientThreadsTest : public ::testing::Test {
 protected:
  static constexpr char kGet[] = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";

  LoopThread server_{{.client_threads = 2, .max_connections = 2}};
  H2Client h2_;
};

TEST_F(ClientThreadsTest, AStreamThatPausesAfterEachMessageGetsAllInOrderOnTheMainLoop) {
  server_.Add("/test.S/Echo", Method::Kind::kBidi, [this](const auto& call, std::string_view) {
    Call::Events events;
    events.on_message = [this, call](std::string_view message) {
      EXPECT_TRUE(server_.loop.get_executor().running_in_this_thread());
      call->Send({std::string(message), nullptr});
      call->PauseReading(true);
      asio::post(server_.loop, [call] { call->PauseReading(false); });
    };
    events.on_half_close = [call] { call->Finish(absl::OkStatus()); };
    call->SetEvents(std::move(events));
  });
  socket_client::Client client(server_.address);
  const int32_t id = h2_.GrpcRequest("/test.S/Echo");
  std::vector<std::string> sent(3000);
  for (size_t i = 0; i < sent.size(); ++i) {
    sent[i] = std::to_string(i) + std::string(300, 'x');
    h2_.Message(id, sent[i], i + 1 == sent.size());
  }
  Pump(h2_, client, [&] { return h2_.answer(id).closed; });
  EXPECT_TRUE(h2_.answer(id).Messages() == sent);
}

TEST_F(ClientThreadsTest, AnHttpResponseThatWaitsForRoomArrivesWhole) {
  static constexpr int kParts = 300, kPartBytes = 100'000;
  int written = 0;
  server_.Do([&] {
    server_.endpoints.on_request = [&written](const HttpRequest&, const auto& reply) {
      const auto write = [&written, reply] {
        for (; written < kParts && reply->pending_bytes() < Call::kHighWater; ++written)
          reply->Write(std::string(kPartBytes, '#'));
        if (written == kParts) reply->End();
      };
      reply->SetEvents({.on_end = nullptr, .on_writable = write});
      reply->Begin({});
      write();
      EXPECT_LT(written, kParts);
    };
  });
  socket_client::Client client(server_.address);
  client.Write(kGet);
  const std::string response = client.ReadToEnd();
  EXPECT_EQ(std::count(response.begin(), response.end(), '#'), kParts * kPartBytes);
}

TEST_F(ClientThreadsTest, AnOpenRequestHearsOfItsEndWhenTheFrontEndGoes) {
  bool ended = false;
  server_.Do([&] {
    server_.endpoints.on_request = [&ended](const HttpRequest&, const auto& reply) {
      reply->SetEvents({.on_end = [&ended, reply] { ended = true; }, .on_writable = nullptr});
      reply->Begin({});
    };
  });
  socket_client::Client client(server_.address);
  client.Write(kGet);
  ASSERT_FALSE(client.Read().empty());
  server_.Do([&] { server_.front_end.reset(); });
  EXPECT_TRUE(ended);
}

TEST_F(ClientThreadsTest, TheLimitOfConnectionsCountsThoseOfAllThreads) {
  const socket_client::Client first(server_.address), second(server_.address);
  EXPECT_EQ(socket_client::Client(server_.address).ReadToEnd(), "");
  EXPECT_EQ(server_.stats().connections_open, 2u);
}

}  // namespace
}  // namespace keelson::server
