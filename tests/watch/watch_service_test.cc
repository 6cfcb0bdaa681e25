// The Watch call: from bytes to the hub and back.
#include "server/v3/watch_service.h"

#include "tests/watch/watch_fixture.h"

namespace keelson::server {
namespace {

using etcdserverpb::WatchRequest;

// A call and what its client got.
struct WatchCall {
  ~WatchCall() { call->Abandon(); }

  std::deque<etcdserverpb::WatchResponse> responses;
  std::shared_ptr<FakeCall> call =
      std::make_shared<FakeCall>("/etcdserverpb.Watch/Watch", [this](const std::string& bytes) {
        ASSERT_TRUE(responses.emplace_back().ParseFromString(bytes));
      });

  const std::optional<absl::Status>& finished() const { return call->finished(); }
};

void Ask(WatchCall& client, const WatchRequest& request) {
  client.call->Message(request.SerializeAsString());
}

class WatchServiceTest : public WatchFixture {
 protected:
  // Calls and sessions hold each other until a call is over.
  void TearDown() override { hub().EndAll(absl::UnavailableError("etcdserver: server stopped")); }

  std::unique_ptr<WatchCall> Begin(const FakeCall::Metadata& metadata = {}) {
    if (service_ == nullptr) {
      const auto nobody = [](const CallContext&) { return Caller{}; };
      service_ =
          std::make_unique<WatchService>(hub(), WatchService::Hooks{nobody, permit_, permit_, {}});
    }
    auto begun = std::make_unique<WatchCall>();
    begun->call->SetMetadata(metadata);
    service_->WatchMethod().start(begun->call, {});
    return begun;
  }
  static WatchRequest CreateOf(const std::string& key, int64_t id = 0) {
    WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_watch_id(id);
    return request;
  }

  std::function<absl::Status(const Caller&, const storage::KeyRange&)> permit_;
  std::unique_ptr<WatchService> service_;
};

TEST_F(WatchServiceTest, IsABidirectionalStreamUnderItsPath) {
  Begin();
  EXPECT_EQ(service_->WatchMethod().path, "/etcdserverpb.Watch/Watch");
  EXPECT_EQ(service_->WatchMethod().kind, Method::Kind::kBidi);
}

TEST_F(WatchServiceTest, RequestsReachTheHubWithEveryField) {
  const auto client = Begin();
  WatchRequest request;
  auto* create = request.mutable_create_request();
  create->set_key("a");
  create->set_range_end("c");
  create->set_start_revision(2);
  create->set_watch_id(8);
  create->set_prev_kv(true);
  create->add_filters(etcdserverpb::WatchCreateRequest::NODELETE);
  Put("b", "1");
  Put("b", "2");
  Delete("b");
  Ask(*client, request);
  Settle();
  ASSERT_EQ(client->responses.size(), 2u);
  EXPECT_EQ(client->responses[0].watch_id(), 8);
  ASSERT_EQ(client->responses[1].events_size(), 2);
  EXPECT_EQ(client->responses[1].events(1).prev_kv().value(), "1");
}

TEST_F(WatchServiceTest, CancelAndProgressReachTheHub) {
  const auto client = Begin();
  Ask(*client, CreateOf("a", 3));
  WatchRequest progress;
  progress.mutable_progress_request();
  Ask(*client, progress);
  Settle();
  WatchRequest cancel;
  cancel.mutable_cancel_request()->set_watch_id(3);
  Ask(*client, cancel);
  ASSERT_EQ(client->responses.size(), 3u);
  EXPECT_EQ(client->responses[1].watch_id(), -1);
  EXPECT_TRUE(client->responses[2].canceled());
}

TEST_F(WatchServiceTest, UnknownFiltersAndEmptyRequestsAreIgnored) {
  const auto client = Begin();
  Ask(*client, WatchRequest());
  WatchRequest request = CreateOf("a");
  request.mutable_create_request()->add_filters(
      static_cast<etcdserverpb::WatchCreateRequest::FilterType>(17));
  Ask(*client, request);
  Put("a");
  Delete("a");
  Settle();
  ASSERT_EQ(client->responses.size(), 2u);
  EXPECT_EQ(client->responses[1].events_size(), 2);
}

TEST_F(WatchServiceTest, UndecodableMessageEndsTheCallAsInternal) {
  const auto client = Begin();
  Ask(*client, CreateOf("a"));
  client->call->Message("\xff\xff\xff");
  ASSERT_TRUE(client->finished().has_value());
  EXPECT_EQ(client->finished()->code(), absl::StatusCode::kInternal);
  EXPECT_EQ(hub().counters().streams, 0u);
  Put("a");
  Settle();
}

TEST_F(WatchServiceTest, HalfCloseDoesNotEndTheStream) {
  const auto client = Begin();
  Ask(*client, CreateOf("a"));
  client->call->HalfClose();
  Put("a");
  Settle();
  EXPECT_FALSE(client->finished().has_value());
  EXPECT_EQ(client->responses.size(), 2u);
}

TEST_F(WatchServiceTest, EndOfTheCallForgetsTheStream) {
  const auto client = Begin();
  Ask(*client, CreateOf("a"));
  client->call->End();
  EXPECT_EQ(hub().counters().streams, 0u);
  Put("a");
  Settle();
  EXPECT_EQ(client->responses.size(), 1u);
  EXPECT_FALSE(client->finished().has_value());
}

TEST_F(WatchServiceTest, CallThatRequiresALeaderEndsWhenItIsLost) {
  const auto requires_one = Begin({{"hasleader", "true"}});
  const auto lives_on = Begin({{"hasleader", "false"}});
  hub().OnNoLeaderFor3Timeouts();
  EXPECT_TRUE(requires_one->finished().has_value());
  EXPECT_FALSE(lives_on->finished().has_value());
}

TEST_F(WatchServiceTest, RefusedRightIsToldAsGoClientsExpectIt) {
  permit_ = [](const Caller&, const storage::KeyRange& range) {
    return range.Contains("secret") ? absl::PermissionDeniedError("etcdserver: permission denied")
                                    : absl::OkStatus();
  };
  const auto client = Begin();
  Ask(*client, CreateOf("secret"));
  Ask(*client, CreateOf("open"));
  ASSERT_EQ(client->responses.size(), 2u);
  EXPECT_TRUE(client->responses[0].canceled());
  EXPECT_EQ(client->responses[0].cancel_reason(),
            "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
  EXPECT_FALSE(client->responses[1].canceled());
}

TEST_F(WatchServiceTest, WatchEndsWithItsRightAndTheOthersOfItsStreamGoOn) {
  std::string forbidden;
  permit_ = [&forbidden](const Caller&, const storage::KeyRange& range) {
    return range.Contains(forbidden) ? absl::PermissionDeniedError("etcdserver: permission denied")
                                     : absl::OkStatus();
  };
  const auto client = Begin();
  Ask(*client, CreateOf("a"));
  Ask(*client, CreateOf("b"));
  forbidden = "a";
  Put("a");
  service_->JudgeAgain();
  Settle();
  Put("b");
  Settle();
  ASSERT_EQ(client->responses.size(), 4u);
  EXPECT_TRUE(client->responses[2].canceled());
  EXPECT_EQ(client->responses[2].watch_id(), 0);
  EXPECT_EQ(client->responses[2].cancel_reason(),
            "rpc error: code = PermissionDenied desc = etcdserver: permission denied");
  EXPECT_EQ(client->responses[3].events(0).kv().key(), "b");
}

TEST_F(WatchServiceTest, ReaderThatDoesNotReadIsNotListenedToUntilItDoes) {
  const auto client = Begin();
  Ask(*client, CreateOf("a"));
  client->call->SetStuck(true);
  Put("a", std::string(Call::kHighWater, 'x'));
  Put("a");
  Settle();
  EXPECT_EQ(client->responses.size(), 2u);
  EXPECT_FALSE(client->call->paused());
  Ask(*client, CreateOf("b"));
  EXPECT_TRUE(client->call->paused());
  client->call->SetStuck(false);
  EXPECT_FALSE(client->call->paused());
  Settle();
  EXPECT_EQ(client->responses.size(), 4u);
}

}  // namespace
}  // namespace keelson::server
