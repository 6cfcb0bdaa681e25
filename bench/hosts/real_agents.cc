#include "bench/hosts/real_agents.h"

#include <future>
#include <sstream>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "bench/hosts/connection.h"
#include "cluster/agent/net_state.h"
#include "cluster/discovery/dns_state.h"
#include "cluster/discovery/index_keeper.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/fake_engine.h"

namespace keelson::bench {
namespace {

constexpr char kWideRange[] = "10.208.0.0/12";

int64_t WallClock() { return absl::ToUnixMillis(absl::Now()); }

class SoundSensors final : public agent::Sensors {
 public:
  std::set<std::string> WithProcesses(const std::set<std::string>& containers) override {
    return containers;
  }
  absl::StatusOr<agent::DiskSpace> SpaceAt(const std::string&) override {
    return agent::DiskSpace{.bytes = int64_t{1} << 40, .free_bytes = int64_t{1} << 39};
  }
  absl::StatusOr<std::vector<agent::PingResult>> Ping(
      const std::vector<agent::PingTarget>& targets) override {
    return std::vector(targets.size(), agent::PingResult::kOk);
  }
  absl::Status CreateProbeTarget(const agent::HostSubnet&, int64_t) override {
    return absl::OkStatus();
  }
};

}  // namespace

struct RealAgents::Agent {
  Agent(RealAgents& owner, size_t number)
      : fleet(owner),
        name(absl::StrFormat("h%05d", 99999 - number)),
        client(Connect(fleet.options_.endpoints, number, fleet.loop_)),
        workers(client::EventLoop(*client), 0),
        engine(client::EventLoop(*client)),
        host({*client, engine, workers, disk, sensors},
             {.name = name,
              .address = absl::StrFormat("198.18.%d.%d", number / 256, number % 256),
              .port = 7600,
              .range = kWideRange,
              .data_directory = "/var/lib/kvagent",
              .run_directory = testing::FakeDisk::kMemory,
              .is_manager = number == 1},
             {.drain = [](const std::string&) -> client::Future<client::Done> {
                co_return client::Done();
              },
              .fetch_image = [](const auto&) -> client::Future<std::string> { co_return "web:1"; },
              .now = WallClock,
              .mtu = [] { return int64_t{1500}; },
              .changed = [this] { OnChange(); }}) {
    engine.SetCpus(10);  // Each container of People reserves one.
    engine.images().Add("web:1");
    if (number == 1 && fleet.options_.index)
      index.emplace(agent::LeaderContext{*client, host, WallClock, {}}, 1).Start();
    // Hosts that join at the same moment would all compete for the lowest free subnet.
    client->kv()
        .PutAsync(model::SubnetKey(static_cast<int64_t>(number)), name)
        .Then([this](const auto&) {
          host.SetFeature(model::kRegistryFeature, absl::OkStatus());
          host.Start();
          host.SetNetworkReport({});
        });
  }

  void OnChange() {
    if (index) index->OnViewChanged();
    ++fleet.wakes_;
    if (fleet.changes_ == 0) return;  // The cluster is still being set up.
    const absl::Time begin = absl::Now();
    auto state = agent::NetworkStateOf(host.cache().view(), name, {kWideRange}, host.statuses());
    if (state.ok()) discovery::AddRegistry(host.cache().view(), *state);
    fleet.deriving_ += absl::Now() - begin;
  }

  RealAgents& fleet;
  const std::string name;
  const std::unique_ptr<client::Client> client;
  engine::Workers workers;
  testing::FakeEngine engine;
  testing::FakeDisk disk;
  SoundSensors sensors;
  agent::Host host;
  std::optional<discovery::IndexKeeper> index;
};

RealAgents::RealAgents(Options options) : options_(std::move(options)) {}
RealAgents::~RealAgents() = default;

void RealAgents::ChangeHealth() {
  Agent& agent = *agents_[changes_++ % agents_.size()];
  if (agent.engine.containers().empty()) return ChangeHealth();
  const auto& [id, container] = *agent.engine.containers().begin();
  agent.engine.SetHealth(container.name, container.health == "starting" ? "healthy" : "starting");
  agent.host.OnEngineEvent({id});
}

std::string RealAgents::Counters() const {
  size_t joined = 0, ready = 0, followed = 0;
  for (const auto& agent : agents_) {
    const model::ClusterView& view = agent->host.cache().view();
    joined += agent->host.cache().is_complete() && view.IsLive(agents_.back()->name) &&
                      view.IsLive(agent->name)
                  ? 1
                  : 0;
    followed += view.tasks().size();
    for (const auto& [id, status] : agent->host.statuses()) ready += status.ready() ? 1 : 0;
  }
  return JsonObject()
      .Uint("agents", agents_.size())
      .Uint("joined", joined)
      .Uint("ready", ready)
      .Uint("followed", followed)
      .Int("wakes", wakes_)
      .Int("deriving_us", absl::ToInt64Microseconds(deriving_))
      .Done();
}

std::string RealAgents::Command(const std::string& line) {
  std::string verb;
  size_t count = 0;
  std::istringstream(line) >> verb >> count;
  std::promise<std::string> counters;
  loop_->Post([&] {
    for (size_t done = 0; done < count; ++done) {
      if (verb == "change") ChangeHealth();
      if (verb == "join" && agents_.size() < options_.count)
        agents_.push_back(std::make_unique<Agent>(*this, options_.first + agents_.size()));
    }
    counters.set_value(Counters());
  });
  return counters.get_future().get();
}

}  // namespace keelson::bench
