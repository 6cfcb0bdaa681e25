// Today's agent on what the agents of 8a4b631 left behind: tests/released/README.md.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "cluster/agent/files/image_records.h"
#include "cluster/agent/network/net_state.h"
#include "cluster/agent/tasks/containers.h"
#include "cluster/agent/tasks/desired_allocations.h"
#include "cluster/model/slot_hostname.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/fake_host.h"
#include "tests/cluster/fake_volumes.h"

namespace keelson {
namespace {

std::string ReleasedText(const std::string& name) {
  auto text = ReadFileContent("tests/released/8a4b631/" + name);
  KEELSON_CHECK(text.ok(), "the test runs in the root of the repository");
  return *std::move(text);
}

// The order of an object's members means nothing to an engine.
JsonValue Sorted(JsonValue json) {
  for (JsonValue& item : json.items) item = Sorted(std::move(item));
  for (auto& [name, member] : json.members) member = Sorted(std::move(member));
  std::sort(json.members.begin(), json.members.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  return json;
}

// An engine that has the released containers, and records every request that would change one.
class ReleasedEngine final : public engine::Link {
 public:
  ReleasedEngine(const testing::FakeHost& host, const std::vector<JsonValue>& containers)
      : host_(host), containers_(containers) {}

  client::Future<engine::Reply> Send(engine::Request request) override {
    if (request.method != "GET") changes.push_back(request.method + " " + request.path);
    JsonValue list = JsonValue::Array();
    for (const JsonValue& container : containers_) {
      const JsonValue& inspected = *container.Find("inspect");
      if (request.path == "/containers/json") list.items.push_back(inspected);
      if (request.path == "/containers/" + inspected.TextOf("Id") + "/json") {
        return host_.Ready(engine::Reply{200, ToJson(inspected)});
      }
    }
    return host_.Ready(engine::Reply{request.method == "GET" ? 200 : 500, ToJson(list)});
  }

  std::vector<std::string> changes;

 private:
  const testing::FakeHost& host_;
  const std::vector<JsonValue>& containers_;
};

// The parameter is the name of a host.
class ReleasedAgentTest : public ::testing::TestWithParam<std::string> {
 protected:
  ReleasedAgentTest() {
    int64_t revision = 0;
    const JsonValue records = *ParseJson(ReleasedText("records.json"));
    for (const auto& [key, value] : records.members) {
      EXPECT_EQ(view_.Apply(key, &value.text, ++revision), absl::OkStatus());
    }
    const JsonValue all = *ParseJson(ReleasedText("containers.json"));
    for (const JsonValue& container : all.items) {
      if (container.TextOf("host") != GetParam()) continue;
      released_.push_back(container);
      const JsonValue& labels = *container.Find("create_body")->Find("Labels");
      const model::AllocationId id(labels.TextOf(engine::kAllocationLabel));
      with_container_[id] = local_.allocations.at(id);
    }
  }

  std::string AgentFile(const std::string& name) const {
    return ReleasedText("agents/" + GetParam() + "/" + name);
  }

  const JsonValue& ReleasedBodyWith(const std::string& label, const std::string& value) const {
    const auto found = std::find_if(released_.begin(), released_.end(), [&](const JsonValue& one) {
      return one.Find("create_body")->Find("Labels")->TextOf(label) == value;
    });
    KEELSON_CHECK(found != released_.end(), "the released host has such a container");
    return *found->Find("create_body");
  }

  // The services respond as they did to the released agent.
  agent::Containers::Events Events() {
    const auto fetch_image = [this](const model::ServiceSpec& spec) {
      return host_.Ready(model::ImageOf(spec));
    };
    const auto acquire_lock = [this](const model::Allocation& allocation) {
      const JsonValue& body = ReleasedBodyWith(engine::kAllocationLabel, allocation.id.str());
      return host_.Ready<int64_t>(std::stoll(body.Find("Labels")->TextOf(engine::kFenceLabel)));
    };
    return {.report = [](const auto&, const auto&) {},
            .drain = [this](const std::string&) { return host_.Ready(client::Done()); },
            .start = {[this] { return host_.Ready(client::Done()); }, fetch_image, acquire_lock,
                      [](auto&, auto&) { return absl::OkStatus(); }},
            .now = [] { return int64_t{1}; }};
  }

  // Gives the fake host the images and the files that the released one had.
  void ProvideImagesAndFiles() {
    for (const JsonValue& container : released_) {
      const JsonValue& body = *container.Find("create_body");
      const JsonValue& config = *container.Find("inspect")->Find("Config");
      host_.engine.images().Add(body.TextOf("Image"),
                                JsonValue::Object({{"Volumes", engine::Field(config, "Volumes")}}));
      for (const JsonValue& mount : body.Find("HostConfig")->ItemsOf("Mounts")) {
        if (mount.TextOf("Type") == "bind") {
          ASSERT_TRUE(host_.disk.Write(mount.TextOf("Source"), "", {}).ok());
        }
      }
    }
  }

  // Applies the two intended changes to a request of the released agent: resolv.conf is writable
  // if the root file system is, and the engine's name server forwards to the overlay's gateway.
  JsonValue WithTodaysResolver(JsonValue body) const {
    JsonValue& host = *body.Find("HostConfig");
    if (host.TextOf("NetworkMode") == "keelson") {
      host.Set("Dns", JsonValue::Texts({absl::StrCat("10.210.", local_.subnet, ".1")}));
    }
    if (JsonValue* const mounts = host.Find("Mounts")) {
      for (JsonValue& mount : mounts->items) {
        if (mount.TextOf("Target") != "/etc/resolv.conf") continue;
        EXPECT_TRUE(mount.BoolOf("ReadOnly"));
        if (!host.BoolOf("ReadonlyRootfs")) mount.Remove("ReadOnly");
      }
    }
    return body;
  }

  // Applies two intended changes for a slot with data: it has a lasting host name, and a gate.
  JsonValue WithTodaysData(JsonValue body) const {
    const model::AllocationId id(body.Find("Labels")->TextOf(engine::kAllocationLabel));
    const model::Allocation& allocation = with_container_.at(id);
    const bool has_data = !model::DataOf(allocation).empty() ||
                          !testing::FakeEngine::VolumesOf({.body = body}).empty();
    if (!has_data || allocation.slot.is_global()) return body;
    if (KeepsHostname(allocation))
      body.Set("Hostname", JsonValue::Text(DefaultHostname(allocation.slot)));
    JsonValue& host = *body.Find("HostConfig");
    if (host.Find("RestartPolicy")->TextOf("Name") == "no") return body;
    std::vector<std::string> binds = host.TextsOf("Binds");
    binds.push_back(files_.gates().MountOf(id).source + ":/.keelson-gate:ro,z");
    host.Set("Binds", JsonValue::Texts(binds));
    return body;
  }

  // Replaces what an engine or the order of creation decides: overlay addresses and container ids.
  static std::string Comparable(JsonValue body, const std::map<std::string, std::string>& names) {
    if (JsonValue* const networking = body.Find("NetworkingConfig")) {
      if (JsonValue* const overlay = networking->Find("EndpointsConfig")->Find("keelson")) {
        std::string& address = overlay->Find("IPAMConfig")->Find("IPv4Address")->text;
        address.erase(address.rfind('.'));
        // The fake engine is a current one, for which the MAC address belongs to the endpoint.
        if (const JsonValue* const mac = body.Find("MacAddress")) overlay->Set("MacAddress", *mac);
        // The fake engine adds the networks that are connected later.
        std::erase_if(networking->Find("EndpointsConfig")->members,
                      [](const auto& network) { return network.first != "keelson"; });
      }
    }
    body.Remove("MacAddress");
    // These of Docker Compose's labels are new, or differ for a job; see ComposeRulesTest.
    JsonValue& labels = *body.Find("Labels");
    labels.Remove(engine::kOneOffLabel);
    labels.Remove(engine::kConfigHashLabel);
    if (labels.TextOf(engine::kHashLabel) == model::kJobHash) {
      labels.Remove(engine::kServiceLabel);
      labels.Remove(engine::kNumberLabel);
    }
    // Docker reads these values like missing fields.
    std::erase_if(body.members, [](const auto& member) {
      return member.second == JsonValue::Bool(false) ||
             (member.first == "Env" && member.second.items.empty());
    });
    for (auto& [field, value] : body.Find("HostConfig")->members) {
      if (value.text.starts_with("container:")) value.text = names.at(value.text.substr(10));
    }
    return ToJson(Sorted(std::move(body)));
  }

  testing::FakeHost host_;
  model::ClusterView view_;
  std::vector<JsonValue> released_;
  const std::string root_ = "/srv/lab/" + GetParam();
  agent::Files files_{
      host_.client, host_.workers, host_.disk, {root_ + "/agent", root_ + "/run/secrets"}};
  agent::LogKeeper logs_{{host_.loop, host_.engine, host_.workers, host_.disk}, {}};
  const agent::LocalState local_ = agent::ReadLocalState(AgentFile("plan.json")).value();
  // The released engine refused to create the container of one allocation of h2.
  agent::Allocations with_container_;
};

TEST_P(ReleasedAgentTest, TheSavedFilesAreReadAndWrittenBackUnchanged) {
  EXPECT_EQ(agent::ToJson(local_), AgentFile("plan.json"));
  const auto images = agent::ReadImageRecords(AgentFile("images.json"));
  ASSERT_TRUE(images.ok()) << images.status();
  EXPECT_EQ(agent::ToJson(*images), AgentFile("images.json"));
}

TEST_P(ReleasedAgentTest, TheStoreAsksForNothingElseThanTheLocalState) {
  ASSERT_TRUE(host_.disk.Write("/plan.json", AgentFile("plan.json"), {}).ok());
  agent::DesiredAllocations desired(
      host_.loop, host_.workers, host_.disk,
      {.host = GetParam(), .path = "/plan.json", .boot = local_.boot});
  EXPECT_FALSE(desired.rebooted());
  EXPECT_FALSE(desired.Update(view_, local_.epoch));
  EXPECT_EQ(desired.local().allocations.size(), local_.allocations.size());
}

TEST_P(ReleasedAgentTest, NoContainerIsCreatedStoppedOrRemoved) {
  ReleasedEngine engine(host_, released_);
  testing::FakeVolumes volumes(host_, engine, files_);
  agent::Containers containers({host_.loop, engine, host_.workers, files_, volumes.volumes, logs_},
                               Events());
  containers.SetSubnet({"10.210.0.0/16", local_.subnet});
  // Every running container counts as probed, so that the test opens no connection.
  agent::AllocationIds ids;
  for (const auto& [id, allocation] : with_container_) ids.insert(id);
  containers.MarkReady(ids);
  containers.Resync();
  containers.SetDesired(with_container_, agent::Containers::Source::kStore);
  host_.Advance(absl::Minutes(1));
  for (const model::AllocationId& id : ids) EXPECT_TRUE(containers.Find(id)) << id.str();
  EXPECT_THAT(engine.changes, ::testing::IsEmpty());
}

TEST_P(ReleasedAgentTest, EachAllocationYieldsTheRequestThatTheReleasedAgentSent) {
  ProvideImagesAndFiles();
  testing::FakeVolumes volumes(host_, host_.engine, files_);
  agent::Containers containers(
      {host_.loop, host_.engine, host_.workers, files_, volumes.volumes, logs_}, Events());
  containers.SetSubnet({"10.210.0.0/16", local_.subnet});
  containers.SetEngine({.log_driver = "json-file"});
  containers.Resync();
  // The scheduler places a container after the owner of its namespaces.
  agent::Allocations desired;
  for (const bool shares_namespaces : {false, true}) {
    for (auto [id, allocation] : with_container_) {
      if (model::NamespaceOwnersOf(*allocation.spec).empty() == shares_namespaces) continue;
      allocation.stopped = false;
      desired[id] = allocation;
      containers.MarkReady({id});  // so that the test opens no connection
    }
    containers.SetDesired(desired, agent::Containers::Source::kStore);
    volumes.Advance(absl::Milliseconds(10));
  }
  std::map<std::string, std::string> names;
  for (const auto& [id, container] : host_.engine.containers()) names[id] = container.name;
  for (const JsonValue& container : released_) {
    const JsonValue& inspected = *container.Find("inspect");
    names[inspected.TextOf("Id")] = inspected.TextOf("Name").substr(1);
  }
  for (const JsonValue& container : released_) {
    const std::string name = names.at(container.Find("inspect")->TextOf("Id"));
    ASSERT_NE(host_.engine.Find(name), nullptr) << name;
    EXPECT_EQ(
        Comparable(host_.engine.Find(name)->body, names),
        Comparable(WithTodaysData(WithTodaysResolver(*container.Find("create_body"))), names));
  }
}

TEST_P(ReleasedAgentTest, TheNetworkProcessGetsTheStateThatItHad) {
  auto released = net::ParseNetworkState(AgentFile("net.json"));
  ASSERT_TRUE(released.ok()) << released.status();
  // The kept records lack the hosts' leases.
  const std::string live = "{}";
  for (const char* host : {"h1", "h2", "h3"}) {
    ASSERT_TRUE(view_.Apply(model::LiveKey(host), &live, view_.revision() + 1).ok());
  }
  auto state = agent::NetworkStateOf(view_, GetParam(), {.nameservers = released->nameservers});
  ASSERT_TRUE(state.ok()) << state.status();
  // The released state has neither of these fields.
  for (net::PublishedPort& port : state->ports) port.engine_subnets.clear();
  for (auto& [name, network] : state->networks) {
    for (net::Member& member : network.members) member.network_rank = 0;
  }
  released->revision = 0;
  EXPECT_EQ(net::ToJson(*state), net::ToJson(*released));
  EXPECT_EQ(net::ParseNetworkState(net::ToJson(*state)).value(), *released);
}

INSTANTIATE_TEST_SUITE_P(Hosts, ReleasedAgentTest, ::testing::Values("h1", "h2", "h3"));

}  // namespace
}  // namespace keelson
