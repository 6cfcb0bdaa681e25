#include "bench/hosts/real_agents.h"

#include <ctime>
#include <future>
#include <sstream>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "bench/hosts/connection.h"
#include "cluster/agent/network/network_planner.h"
#include "cluster/discovery/dns_state.h"
#include "cluster/discovery/index_keeper.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/fake_engine.h"

namespace keelson::bench {
namespace {

constexpr char kWideRange[] = "10.208.0.0/12";

std::string NameOfHost(size_t number) { return absl::StrFormat("h%05d", 99999 - number); }

int64_t WallClock() { return absl::ToUnixMillis(absl::Now()); }

absl::Duration ThreadCpuTime() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return absl::DurationFromTimespec(time);
}

class SoundSensors final : public agent::Sensors {
 public:
  agent::Processes ProcessesOf(const std::set<std::string>&) override { return {}; }
  agent::Processes Kill(const agent::Processes&) override { return {}; }
  absl::StatusOr<agent::DiskSpace> SpaceAt(const std::string&) override {
    return agent::DiskSpace{.bytes = int64_t{1} << 40, .free_bytes = int64_t{1} << 39};
  }
  absl::StatusOr<std::vector<agent::PingResult>> Ping(
      const std::vector<agent::PingTarget>& targets) override {
    return std::vector(targets.size(), agent::PingResult::kOk);
  }
  absl::StatusOr<agent::DnsResult> QueryDns(const agent::HostSubnet&) override {
    return agent::DnsResult::kOk;
  }
  absl::Status CreateProbeTarget(const agent::HostSubnet&, int64_t) override {
    return absl::OkStatus();
  }
};

}  // namespace

struct RealAgents::Agent {
  Agent(RealAgents& owner, size_t number)
      : fleet(owner),
        name(NameOfHost(number)),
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
              .changed = [this] { OnChange(); }}),
        planner(host, name, kWideRange) {
    engine.SetCpus(10);  // Each container of People reserves one.
    engine.images().Add("web:1");
    if (number == 1 && fleet.options_.index) index.emplace(host.leader_context(), 1).Start();
    host.SetFeature(model::kRegistryFeature, absl::OkStatus());
    host.Start();
    host.SetNetworkReport({});
  }

  void OnChange() {
    if (index) index->OnViewChanged();
    ++fleet.wakes_;
    if (fleet.planned_ > 0) PlanNetwork();
  }

  // The work of kvagent up to the write to its network process.
  void PlanNetwork() {
    if (!host.cache().is_complete()) return;
    const absl::Duration begin = ThreadCpuTime();
    agent::NetworkPlan plan = planner.Plan({}, {}, {}).value();
    discovery::AddRegistry(host.cache().view(), plan.state);
    if (plan != sent) fleet.state_bytes_ = plan.Line().size();
    sent = std::move(plan);
    fleet.deriving_ += ThreadCpuTime() - begin;
  }

  RealAgents& fleet;
  const std::string name;
  const std::unique_ptr<client::Client> client;
  engine::Workers workers;
  testing::FakeEngine engine;
  testing::FakeDisk disk;
  SoundSensors sensors;
  agent::Host host;
  agent::NetworkPlanner planner;
  agent::NetworkPlan sent;
  std::optional<discovery::IndexKeeper> index;
};

RealAgents::RealAgents(Options options) : options_(std::move(options)) {
  // Hosts that join at the same moment would all compete for the lowest free subnet.
  const auto client =
      Connect(options_.endpoints, 0, std::make_shared<client::internal::TimerThread>());
  for (size_t number = options_.first; number < options_.first + options_.count; ++number) {
    const auto claimed =
        client->kv().Put(model::SubnetKey(static_cast<int64_t>(number)), NameOfHost(number));
    KEELSON_CHECK(claimed.ok(), "the store takes the subnet of a host");
  }
}

RealAgents::~RealAgents() = default;

void RealAgents::ChangeHealth() {
  Agent& agent = *agents_[changes_++ % agents_.size()];
  if (agent.engine.containers().empty()) return ChangeHealth();
  const auto& [id, container] = *agent.engine.containers().begin();
  agent.engine.SetHealth(container.name, container.health == "starting" ? "healthy" : "starting");
  agent.host.OnEngineEvent({id});
}

std::string RealAgents::Counters() const {
  size_t joined = 0, followed = 0;
  for (const auto& agent : agents_) {
    const model::ClusterView& view = agent->host.cache().view();
    const bool has_joined = agent->host.cache().is_complete() && view.IsLive(agent->name) &&
                            view.IsLive(agents_.back()->name) &&
                            view.hosts().at(agents_.back()->name).info;
    joined += has_joined ? 1 : 0;
    followed += view.tasks().size();
  }
  return JsonObject()
      .Uint("agents", agents_.size())
      .Uint("joined", joined)
      .Uint("followed", followed)
      .Uint("state_bytes", state_bytes_)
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
      if (verb == "plan" && planned_ < agents_.size()) agents_[planned_++]->PlanNetwork();
      if (verb == "join" && agents_.size() < options_.count)
        agents_.push_back(std::make_unique<Agent>(*this, options_.first + agents_.size()));
    }
    counters.set_value(verb == "change" ? "{}" : Counters());
  });
  return counters.get_future().get();
}

}  // namespace keelson::bench
