// Members that speak TLS: what arrives, and who is no member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "server/peer/member_inquiry.h"
#include "server/peer/tls_stream.h"
#include "tests/peer/test_member.h"
#include "tests/tls/test_files.h"

namespace keelson::server {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr char kUrl[] = "https://127.0.0.1:0";

class TlsPeersTest : public PeerNetworkTest {
 protected:
  TlsPeersTest() {
    files_.Issue("m1", {"127.0.0.1"});
    files_.Issue("m2", {"127.0.0.1"});
    files_.Issue("client", {});
  }

  PeerTransportOptions With(TlsSettings settings) {
    const auto tls = std::make_shared<PeerTls>();
    tls->context = files_.Open(std::move(settings));
    tls->run_beside = [this](const std::function<void()>& work, std::function<void()> done) {
      work();
      loop_.Post(std::move(done));
    };
    PeerTransportOptions options;
    options.tls = tls;
    // One thread does both sides of all handshakes, which takes seconds on a busy emulator.
    options.handshake_timeout = std::chrono::seconds(30);
    return options;
  }
  TestMember& Add(uint64_t id, const std::string& certificate, const std::string& url = kUrl) {
    return PeerNetworkTest::Add(TestIdentity(id), url, With(files_.Of(certificate)));
  }

  TestFiles files_;
};

TEST_F(TlsPeersTest, EveryKindOfMessageArrivesWhole) {
  TestMember& a = Add(1, "m1");
  TestMember& b = Add(2, "m2");
  ASSERT_TRUE(absl::StartsWith(a.url(), "https://127.0.0.1:"));
  ASSERT_TRUE(Connect(a, b));
  std::multiset<std::string> expected;
  for (PeerMessage& message : OneOfEveryKind()) {
    if (auto* raft = std::get_if<raft::Message>(&message)) *raft = Between(a, b, *raft);
    expected.insert(Dump(message));
    EXPECT_TRUE(a.network->Send(b.id, message));
  }
  for (int i = 0; i < 10; ++i) {
    const raft::Message append = Between(a, b, MakeAppend(4, 1 << 20));
    expected.insert(Dump(append));
    ASSERT_TRUE(a.network->Send(b.id, append));
  }
  ASSERT_TRUE(RunUntil([&] { return b.received.size() == expected.size(); }));
  std::multiset<std::string> received;
  for (const TestMember::Received& r : b.received) received.insert(Dump(r.message));
  EXPECT_EQ(received, expected);
}

TEST_F(TlsPeersTest, ACertificateOfTheSameAuthorityAloneMakesNobodyAMember) {
  TestMember& a = Add(1, "m1");
  TestMember& b = Add(2, "client");
  Introduce(a, b);
  ASSERT_TRUE(RunUntil([&] { return a.HasFault(PeerRefusal::kWrongMember, false); }));
  EXPECT_THAT(
      a.faults.front().detail,
      HasSubstr("the certificate of member 2 does not name a host of its peer URLs: 127.0.0.1"));
  EXPECT_TRUE(a.connected.empty());
}

TEST_F(TlsPeersTest, AStrangerIsNoMemberWhateverHostItClaims) {
  files_.Issue("elsewhere", {"localhost"});
  TestMember& a = Add(1, "m1");
  TestMember& known = Add(2, "m2");
  ASSERT_TRUE(Connect(a, known));
  PeerIdentity claims = TestIdentity(9);
  claims.peer_urls = {"https://localhost:1"};
  TestMember& stranger = PeerNetworkTest::Add(claims, kUrl, With(files_.Of("elsewhere")));
  stranger.network->SetPeers({{a.id, {a.url()}}});
  // On three connections at first: also when it comes again.
  ASSERT_TRUE(RunUntil([&] { return a.network->rejects().refused >= 6; }));
  EXPECT_EQ(a.connected.count(stranger.id), 0u);
}

TEST_F(TlsPeersTest, AMemberThatOnlyTheOthersKnowIsLetInOnceTheyHaveToldOfIt) {
  files_.Issue("m3", {"localhost"});
  TestMember& a = Add(1, "m1");
  TestMember& known = Add(2, "m2");
  ASSERT_TRUE(Connect(a, known));
  known.known = {{raft::NodeId(3), 103, {"https://localhost:1"}}};
  TestMember& leader = Add(3, "m3");
  leader.network->SetPeers({{a.id, {a.url()}}});
  EXPECT_TRUE(RunUntil([&] { return a.connected.count(leader.id) > 0; }));
}

TEST_F(TlsPeersTest, WhoJoinsBelievesThoseThatItsFlagsName) {
  PeerTransportOptions options = With(files_.Of("m1"));
  options.first_urls = {"https://127.0.0.1:1"};
  TestMember& joiner = PeerNetworkTest::Add(TestIdentity(1), kUrl, options);
  TestMember& leader = Add(2, "m2");
  leader.network->SetPeers({{joiner.id, {joiner.url()}}});
  EXPECT_TRUE(RunUntil([&] { return joiner.connected.count(leader.id) > 0; }));
}

TEST_F(TlsPeersTest, OverAUnixSocketThereIsNoHostToProve) {
  const std::string path = ::testing::TempDir() + "tls_peers." + std::to_string(getpid());
  TestMember& a = Add(1, "m1", "unixs://" + path + ".1");
  TestMember& b = Add(2, "client", "unixs://" + path + ".2");
  EXPECT_TRUE(Connect(a, b));
}

TEST_F(TlsPeersTest, AllowedNamesStandForTheHosts) {
  TlsSettings settings = files_.Of("client");
  settings.allowed_names = {"client"};
  settings.allowed_hosts = {"127.0.0.1"};
  PeerTransportOptions options = With(settings);
  const auto tls = std::make_shared<PeerTls>(*options.tls);
  tls->any_host = true;
  options.tls = tls;
  TestMember& a = PeerNetworkTest::Add(TestIdentity(1), kUrl, options);
  TestMember& b = Add(2, "m2");
  Introduce(a, b);
  // Member 1 can dial nobody who asks for a host: it has none.
  ASSERT_TRUE(RunUntil([&] { return b.HasFault(PeerRefusal::kWrongMember, false); }));
  EXPECT_FALSE(a.HasFault(PeerRefusal::kWrongMember, false));
}

TEST_F(TlsPeersTest, WhyACertificateIsNotTakenIsToldInTheLinks) {
  TestFiles others;
  others.Issue("m2", {"127.0.0.1"});
  TestMember& a = Add(1, "m1");
  PeerTransportOptions options = With(files_.Of("m2"));
  const auto tls = std::make_shared<PeerTls>(*options.tls);
  tls->context = others.Open(others.Of("m2"));
  options.tls = tls;
  TestMember& b = PeerNetworkTest::Add(TestIdentity(2), kUrl, options);
  Introduce(a, b);
  ASSERT_TRUE(RunUntil([&] {
    return absl::StrContains(a.network->Links().at(b.id).trouble, "bad certificate");
  })) << a.network->Links().at(b.id).trouble;
}

TEST_F(TlsPeersTest, AnAddressMaySpeakBothWhileAClusterChangesOver) {
  TestMember& a = Add(1, "m1", "http://127.0.0.1:0");
  const std::string secure = absl::StrReplaceAll(a.url(), {{"http:", "https:"}});
  ASSERT_TRUE(a.network->Listen({secure}).ok());
  TestMember& plain = PeerNetworkTest::Add(2);
  TestMember& modern = Add(3, "m2");
  a.network->SetPeers({{plain.id, {plain.url()}}, {modern.id, {modern.url()}}});
  plain.network->SetPeers({{a.id, {a.url()}}});
  modern.network->SetPeers({{a.id, {secure}}});
  EXPECT_TRUE(RunUntil([&] { return a.FullyConnectedTo(plain) && a.FullyConnectedTo(modern); }));
}

TEST_F(TlsPeersTest, APeerThatSpeaksTheOtherSchemeIsNamedAsSuch) {
  TestMember& secure = Add(1, "m1");
  TestMember& plain = PeerNetworkTest::Add(2);
  secure.network->SetPeers({{plain.id, {absl::StrReplaceAll(plain.url(), {{"http:", "https:"}})}}});
  plain.network->SetPeers(
      {{secure.id, {absl::StrReplaceAll(secure.url(), {{"https:", "http:"}})}}});
  EXPECT_TRUE(RunUntil([&] {
    return absl::StrContains(secure.network->Links().at(plain.id).trouble, "speaks no TLS") &&
           absl::StrContains(plain.network->Links().at(secure.id).trouble, "speaks TLS");
  }));
}

TEST_F(TlsPeersTest, WhoWantsToJoinAsksOverTlsToo) {
  TestMember& a = Add(1, "m1");
  a.known = {{raft::NodeId(1), 101, {a.url()}}};
  const auto tls = files_.Open(files_.Of("m2"));
  absl::StatusOr<ClusterMembers> said = absl::UnknownError("not asked");
  std::atomic<bool> done{false};
  std::thread asker([&, url = a.url()] {
    said = AskForMembers(*ParsePeerUrl(url), 5s, tls);
    done = true;
    loop_.Post([] {});
  });
  EXPECT_TRUE(RunUntil([&] { return done.load(); }));
  asker.join();
  ASSERT_TRUE(said.ok()) << said.status();
  EXPECT_EQ(said->members.size(), 1u);
  EXPECT_FALSE(AskForMembers(*ParsePeerUrl(a.url()), 5s).ok()) << "without a certificate";
}

}  // namespace
}  // namespace keelson::server
