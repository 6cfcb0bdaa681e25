// Which host is blamed for failed probes.
#include "cluster/model/host_health.h"

#include <functional>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"

namespace keelson::model {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class HostHealthTest : public ::testing::Test {
 protected:
  // Each of the hosts h1 to hN probes all others.
  void Probe(int hosts, const std::function<bool(int from, int to)>& fails) {
    for (int from = 1; from <= hosts; ++from) {
      HostInfo info{.address = "10.0.0.1"};
      for (int to = 1; to <= hosts; ++to) {
        if (to != from) info.conditions.peers[Name(to)] = {!fails(from, to), "silent", from};
      }
      Put(InfoKey(Name(from)), ToJson(info));
      Put(LiveKey(Name(from)), "{}");
    }
  }
  static std::string Name(int number) { return absl::StrCat("h", number); }
  void Put(const std::string& key, const std::string& value) {
    EXPECT_EQ(view_.Apply(key, &value, ++revision_), absl::OkStatus());
  }
  void Lose(const std::string& host) {
    EXPECT_EQ(view_.Apply(LiveKey(host), nullptr, ++revision_), absl::OkStatus());
  }
  std::vector<std::string> Isolated() const {
    std::vector<std::string> names;
    for (const auto& [name, host] : view_.hosts()) {
      if (host.isolation) names.push_back(name);
    }
    return names;
  }

  ClusterView view_;
  int64_t revision_ = 0;
};

TEST_F(HostHealthTest, AHostWithABlockedPortIsBlamedAndItsPeersAreNot) {
  Probe(3, [](int from, int to) { return from == 3 || to == 3; });
  EXPECT_THAT(Isolated(), ElementsAre("h3"));
  EXPECT_THAT(ProblemsOf(view_, "h1"), IsEmpty());
  EXPECT_THAT(ProblemsOf(view_, "h3"),
              ElementsAre(HostProblem{HostProblem::Kind::kIsolated,
                                      "has containers that other hosts cannot reach: silent", 2}));
}

TEST_F(HostHealthTest, AHostThatDoesNotForwardIsBlamedAlthoughItReachesItsPeers) {
  Probe(3, [](int, int to) { return to == 2; });
  EXPECT_THAT(Isolated(), ElementsAre("h2"));
}

TEST_F(HostHealthTest, OneBrokenLinkIsReportedByBothEndsAndBlamesNeither) {
  Probe(4, [](int from, int to) { return from + to == 3; });
  EXPECT_THAT(Isolated(), IsEmpty());
  EXPECT_THAT(ProblemsOf(view_, "h1"),
              ElementsAre(HostProblem{HostProblem::Kind::kPeer,
                                      "cannot reach the containers of h2: silent", 1}));
  EXPECT_FALSE(CanReach(view_, "h1", "h2"));
  EXPECT_TRUE(CanReach(view_, "h3", "h2"));
}

TEST_F(HostHealthTest, NoHostIsBlamedIfAllProbesFail) {
  Probe(3, [](int, int) { return true; });
  EXPECT_THAT(Isolated(), IsEmpty());
  EXPECT_EQ(ProblemsOf(view_, "h2").size(), 2U);
}

TEST_F(HostHealthTest, HalfOfTheHostsAreNeverBlamed) {
  Probe(4, [](int, int to) { return to > 2; });
  EXPECT_THAT(Isolated(), IsEmpty());
}

TEST_F(HostHealthTest, TheBlameEndsWhenTheProbesSucceed) {
  Probe(3, [](int, int to) { return to == 2; });
  Probe(3, [](int, int) { return false; });
  EXPECT_THAT(Isolated(), IsEmpty());
}

TEST_F(HostHealthTest, TheReportOfALostHostBlamesNoOtherHost) {
  Probe(3, [](int, int to) { return to == 2; });
  Lose("h1");
  EXPECT_THAT(Isolated(), IsEmpty());
  EXPECT_THAT(ProblemsOf(view_, "h1"), IsEmpty());
}

}  // namespace
}  // namespace keelson::model
