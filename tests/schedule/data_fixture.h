// Three hosts, and services with data.
#pragma once

#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson::testing {

class DataFixture : public ::testing::Test {
 protected:
  using Step = model::RolloutStatus::Step;

  DataFixture() {
    for (const char* host : {"h1", "h2", "h3"}) cluster_.Host(host);
  }

  // Returns the member of "services". `more` is further members of the service, each after a comma.
  static std::string Service(const std::string& name, const std::string& mount,
                             const std::string& more = "", const std::string& image = "a") {
    return absl::StrCat("\"", name, R"(":{"image":")", image, R"(","volumes":[)", mount, "]", more,
                        "}");
  }
  static std::string On(const std::string& host) {
    return R"(,"deploy":{"placement":{"constraints":["node.hostname == )" + host + "\"]}}";
  }
  void Up(const std::string& services, const std::string& volumes = "{}") {
    cluster_.Up("shop", "{" + services + "}", volumes);
    cluster_.Settle();
  }
  // Changes the desired state as kvctl does, with a new attempt.
  template <typename Change>
  void Edit(Change change) {
    model::DesiredState desired = *cluster_.view().apps().at(model::AppId("shop")).desired;
    ++desired.attempt;
    change(desired);
    cluster_.Want("shop", desired);
    cluster_.Settle();
  }
  void Restart(const std::string& service) {
    Edit([&](model::DesiredState& desired) { ++desired.renewed[service]; });
  }
  void AskForNew(const std::string& volume) {
    Edit([&](model::DesiredState& desired) {
      desired.new_volumes = {volume};
      desired.new_volumes_at = cluster_.now();
    });
  }
  void Lose(const std::string& host) {
    cluster_.Lose(host);
    cluster_.Settle();
  }
  // The host of the service's only container, or a text that is no host.
  std::string HostOf(const std::string& service) const {
    const std::vector<std::string> hosts = cluster_.HostsOf(service);
    return hosts.size() == 1 ? hosts[0] : absl::StrCat(hosts.size(), " hosts");
  }
  std::string Waiting() const {
    const auto& waiting = cluster_.StatusOf("shop").waiting;
    return waiting.empty() ? "" : waiting[0].reason;
  }

  ClusterMaker cluster_;
};

}  // namespace keelson::testing
