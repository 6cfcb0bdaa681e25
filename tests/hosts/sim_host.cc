#include "tests/hosts/sim_host.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"
#include "client/keelson/internal/core.h"
#include "cluster/discovery/index_keeper.h"
#include "cluster/model/compose_feature.h"
#include "cluster/model/registry_records.h"
#include "cluster/net/process/watchdog.h"
#include "tests/hosts/fake_trees.h"

namespace keelson::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr char kRange[] = "10.210.0.0/16";

int64_t Draw(Dice& dice, int64_t most) {
  return static_cast<int64_t>(dice.Below(2 * static_cast<uint64_t>(most) + 1)) - most;
}

std::string HiddenPathOf(const std::string& volume) {
  return "/var/lib/unmounted/volumes/" + volume + "/_data";
}

bool WantsLog() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  static const bool wanted = std::getenv("KEELSON_SIM_LOG") != nullptr;
  return wanted;
}

}  // namespace

// The engine as one agent reaches it: it takes its time, and is forgotten with the agent.
class SimHost::EngineLink final : public engine::Link, public engine::BlockingLink {
 public:
  EngineLink(SimHost& host, std::shared_ptr<AgentLoop> loop)
      : host_(host), loop_(std::move(loop)) {}
  client::Future<engine::Reply> Send(engine::Request request) override {
    if (has_ended) return client::Promise<engine::Reply>(client::EventLoop(loop_)).GetFuture();
    return host_.AskEngine(loop_, std::move(request));
  }
  absl::StatusOr<engine::Reply> Call(const engine::Request& request) const override {
    if (has_ended || host_.engine_stopped_ || host_.cluster_.world().now() < host_.hangs_until_)
      return absl::UnavailableError("the engine does not respond");
    host_.Log(absl::StrCat(request.method, " ", request.path));
    host_.CheckRequest(request);
    return host_.engine_->Answer(request);
  }

  // An agent that ends in the middle of a turn finishes that turn without any effect.
  bool has_ended = false;

 private:
  SimHost& host_;
  const std::shared_ptr<AgentLoop> loop_;
};

class SimHost::HostSensors final : public agent::Sensors {
 public:
  explicit HostSensors(const SimHost& host) : host_(host) {}

  agent::Processes ProcessesOf(const std::set<std::string>& containers) override {
    return host_.engine_->ProcessesOf(containers);
  }
  agent::Processes Kill(const agent::Processes& processes) override {
    host_.cluster_.Count("stray processes that were killed");
    return host_.engine_->Kill(processes);
  }
  absl::StatusOr<agent::DiskSpace> SpaceAt(const std::string&) override {
    constexpr int64_t kSize = int64_t{1} << 36;
    return agent::DiskSpace{.bytes = kSize, .free_bytes = host_.FreeBytes()};
  }
  absl::StatusOr<std::vector<agent::PingResult>> Ping(
      const std::vector<agent::PingTarget>& targets) override {
    std::set<std::string> silent;
    for (const auto& [number, owner] : host_.rules_.truth().subnets()) {
      if (host_.cut_peers_.contains(owner))
        silent.insert(agent::HostSubnet(kRange, number).ProbeAddress());
    }
    std::vector<agent::PingResult> results;
    results.reserve(targets.size());
    for (const agent::PingTarget& target : targets) {
      results.push_back(silent.contains(target.address) ? agent::PingResult::kNoResponse
                                                        : agent::PingResult::kOk);
    }
    return results;
  }
  absl::StatusOr<agent::DnsResult> QueryDns(const agent::HostSubnet&) override {
    return agent::DnsResult::kOk;
  }
  absl::Status CreateProbeTarget(const agent::HostSubnet&, int64_t) override {
    return absl::OkStatus();
  }

 private:
  const SimHost& host_;
};

struct SimHost::Agent {
  Agent(SimHost& self, const std::shared_ptr<AgentLoop>& own_loop)
      : loop(own_loop),
        core(std::make_shared<client::internal::Core>(
            client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop,
            std::make_shared<MemberLink>(self.cluster_, loop, self.way_))),
        client(core),
        workers(client::EventLoop(loop), 0),
        link(self, loop),
        sensors(self),
        disk([this, &self](
                 const std::string& path) { return link.has_ended ? nullptr : self.DiskOf(path); },
             [this, &self](const std::string& path) {
               for (const auto& observe : self.before_change) {
                 if (!link.has_ended) observe(path);
               }
             }),
        trees(disk,
              [&self](const std::string& path) {
                return self.DiskOf(path) == &self.disk_ ? self.FreeBytes() : int64_t{1} << 35;
              }),
        host({client, link, workers, disk, sensors},
             {.name = self.name_,
              .address = self.address(),
              .port = 7600,
              .range = kRange,
              .data_directory = "/var/lib/kvagent",
              .run_directory = testing::FakeDisk::kMemory,
              .boot = std::to_string(self.boots_),
              .is_manager = self.is_manager,
              // Many applications, or one after the other.
              .max_batch = self.cluster_.dice().OneIn(2) ? 1 : agent::SchedulerLeader::kMaxBatch},
             EventsOf(self)),
        trash({client::EventLoop(loop), link, workers, disk, trees, sensors, "/var/lib/kvagent",
               EventsOf(self).now, EventsOf(self).log, self.trash_limits},
              host) {
    if (self.keeps_index) index.emplace(host.leader_context(), 1);
    for (const auto& extend : self.extensions)
      extensions.push_back(
          extend({host, {client, link, workers, disk, sensors}, EventsOf(self), trees, link}));
  }

  agent::Host::Events EventsOf(SimHost& self) {
    const auto after = [this, &self]<typename Value>(const Value& value) {
      const client::Promise<Value> promise{client::EventLoop(loop)};
      const Duration takes = self.cluster_.dice().Between(milliseconds(1), milliseconds(200));
      self.engine_busy_until_ =
          std::max(self.engine_busy_until_, self.cluster_.world().now() + takes);
      loop->After(absl::FromChrono(takes), [promise, value] { promise.Set(value); });
      return promise.GetFuture();
    };
    const auto log = [&self](std::string_view, std::string_view message, const JsonObject& fields) {
      if (WantsLog()) self.Print(absl::StrCat(ToAbsl(message), " ", fields.Done()));
    };
    return {.drain = [after](const std::string&) { return after(client::Done()); },
            .fetch_image = [after](const model::ServiceSpec& spec) { return after(spec.image); },
            .now = [&self] { return self.Now(); },
            .mtu = [] { return int64_t{1500}; },
            .changed =
                [this] {
                  if (index) index->OnViewChanged();
                },
            .log = agent::AgentLog(log)};
  }

  const std::shared_ptr<AgentLoop> loop;
  const std::shared_ptr<client::internal::Core> core;
  const client::Client client;
  engine::Workers workers;
  EngineLink link;
  HostSensors sensors;
  testing::MountedDisk disk;
  testing::FakeTrees trees;
  agent::Host host;
  agent::Trash trash;
  std::optional<discovery::IndexKeeper> index;
  std::vector<std::shared_ptr<void>> extensions;
};

SimHost::SimHost(SimCluster& cluster, Rules& rules, int number)
    : cluster_(cluster),
      rules_(rules),
      name_(absl::StrCat("h", number)),
      clock_ppm_(Draw(cluster.dice(), SimMember::kClockPpm)),
      clock_ahead_(Draw(cluster.dice(), 5000)),
      machine_(std::make_shared<AgentLoop>(cluster.world(), clock_ppm_)),
      engine_(std::make_unique<testing::FakeEngine>(client::EventLoop(machine_))) {
  engine_->SetDisk(&disk_);
  for (const char* image : {"good:1", "good:2", "good:3", "broken:1"}) engine_->images().Add(image);
  for (const char* image : {"stateful:1", "stateful:2"}) {
    engine_->images().Add(image, *ParseJson(R"({"Volumes":{"/state":{}}})"));
  }
  EndOverdue();
}

SimHost::~SimHost() { KillAgent(); }

void SimHost::Print(const std::string& text) const {
  std::fprintf(stderr, "%.3f %s %s\n", static_cast<double>(cluster_.world().now().nanos) / 1e9,
               name_.c_str(), text.c_str());
}

void SimHost::StartAgent() {
  if (!has_power_ || agent_ != nullptr) return;
  if (WantsLog()) Print("starts an agent");
  agent_ =
      std::make_shared<Agent>(*this, std::make_shared<AgentLoop>(cluster_.world(), clock_ppm_));
  cluster_.Count("agents started");
  agent_->loop->Post([agent = agent_.get()] {
    if (agent->index) {
      agent->host.SetFeature(model::kRegistryFeature, absl::OkStatus());
      agent->index->Start();
    }
    agent->host.SetFeature(model::kComposeLifecycleFeature, absl::OkStatus());
    agent->trash.Start();
    agent->host.Start();
    agent->host.SetNetworkReport({});
  });
}

// What it was doing still points to it.
void SimHost::KillAgent() {
  if (agent_ == nullptr) return;
  paused_ = false;
  agent_->link.has_ended = true;
  agent_->loop->End();
  cluster_.world().Keep(std::exchange(agent_, nullptr));
}

void SimHost::LosePower() {
  if (!has_power_) return;
  KillAgent();
  has_power_ = false;
  disk_.LosePower();
  on_power_loss();
  if (WantsLog()) Print("loses its power");
}

void SimHost::Boot() {
  if (std::exchange(has_power_, true)) return;
  ++boots_;
  engine_->Reboot();
  if (engine_stopped_) engine_->HaltContainers();
  StartAgent();
  for (const auto& [id, container] : engine_->containers()) {
    if (container.status == "running") EndIfBroken(id);
  }
}

void SimHost::StopEngine(LiveRestore live_restore) {
  if (std::exchange(engine_stopped_, true)) return;
  ++engine_stops_;
  engine_->SetAway(true);
  if (live_restore == LiveRestore::kNo) engine_->HaltContainers();
  if (agent_ == nullptr) return;
  agent_->loop->Post([agent = agent_.get()] { agent->host.OnEngineEventsEnded(absl::OkStatus()); });
}

void SimHost::KillEngineInNextStart(std::function<void()> killed) {
  engine_->SetDiesInNextStart(killed != nullptr);
  on_engine_killed_ = std::move(killed);
}

void SimHost::StartEngine() {
  if (!std::exchange(engine_stopped_, false)) return;
  engine_->SetAway(false);
  for (const std::string& id : engine_->RestartHaltedContainers()) EndIfBroken(id);
}

void SimHost::SetOverlayCut(const std::string& peer, bool cut) {
  if (cut) cut_peers_.insert(peer);
  if (!cut) cut_peers_.erase(peer);
}

void SimHost::CreateVolume(const std::string& name) {
  engine_->AddVolume(JsonValue::Object({{"Name", JsonValue::Text(name)}}));
}

void SimHost::SetEngineDiskMounted(bool mounted) {
  if (mounted != unmounted_.has_value()) return;
  const bool had_power = has_power_;
  LosePower();
  if (mounted) {
    // The volumes that it has got in the meantime are copied over.
    testing::FakeEngine::Storage both = engine_->volumes();
    for (const auto& [volume, body] : *unmounted_) {
      const std::string path = testing::FakeEngine::PathOf(volume);
      if (both.contains(volume)) continue;
      disk_.AddDirectory(path);
      disk_.Rename(HiddenPathOf(volume), path).IgnoreError();
    }
    both.merge(*std::exchange(unmounted_, std::nullopt));
    engine_->SwapStorage(std::move(both));
  } else {
    unmounted_ = engine_->SwapStorage({});
    for (const auto& [volume, body] : *unmounted_) {
      disk_.RemoveAll(HiddenPathOf(volume));
      disk_.Rename(testing::FakeEngine::PathOf(volume), HiddenPathOf(volume)).IgnoreError();
    }
  }
  if (had_power) Boot();
}

void SimHost::Pause() {
  if (agent_ == nullptr || std::exchange(paused_, true)) return;
  agent_->loop->Pause();
}

void SimHost::Resume() {
  if (std::exchange(paused_, false)) agent_->loop->Resume();
}

testing::FakeDisk* SimHost::DiskOf(const std::string& path) {
  constexpr std::string_view kRoot = "/var/lib/kvagent/mirrored/";
  if (!path.starts_with(kRoot)) return &disk_;
  return find_mounted(path.substr(kRoot.size(), path.find('/', kRoot.size()) - kRoot.size()));
}

int64_t SimHost::FreeBytes() const {
  using testing::FakeTrees;
  return disk_full_ ? 0
                    : capacity_ -
                          std::ssize(disk_.FilesEndingIn(FakeTrees::kRows)) * FakeTrees::kRowsBytes;
}

model::Millis SimHost::Now() const {
  return int64_t{1'800'000'000'000} + clock_ahead_ + cluster_.world().now().nanos / 1'000'000;
}

void SimHost::Log(const std::string& text) const {
  if (WantsLog()) Print(text);
}

void SimHost::PostToAgent(std::function<void()> task) { agent_->loop->Post(std::move(task)); }

agent::Host* SimHost::agent() const { return agent_ ? &agent_->host : nullptr; }

client::Future<engine::Reply> SimHost::AskEngine(const std::shared_ptr<AgentLoop>& loop,
                                                 engine::Request request) {
  const client::Promise<engine::Reply> response{client::EventLoop(loop)};
  Dice& dice = cluster_.dice();
  Instant when = std::max(cluster_.world().now(), hangs_until_) +
                 dice.Between(microseconds(100), milliseconds(40));
  if (absl::EndsWith(request.path, "/stop"))
    when = when + dice.Between(milliseconds(0), std::chrono::seconds(3));
  engine_busy_until_ = std::max(engine_busy_until_, when);
  cluster_.world().At(
      when, [this, response, boot = boots_, stops = engine_stops_, request = std::move(request)] {
        // The engine finishes what it was asked for, also by an agent that is no more.
        if (!has_power_ || boots_ != boot) return;
        if (engine_stopped_ || engine_stops_ != stops) {
          response.Set(absl::UnavailableError("the engine has stopped"));
          return;
        }
        if (WantsLog()) Print(absl::StrCat(request.method, " ", request.path));
        CheckRequest(request);
        const bool starts = absl::EndsWith(request.path, "/start");
        engine_->Send(request).Then([response](const auto& reply) { response.Set(reply); });
        if (engine_->is_away()) {
          StopEngine(LiveRestore::kNo);
          return std::exchange(on_engine_killed_, nullptr)();
        }
        if (starts) EndIfBroken(std::vector<std::string>(absl::StrSplit(request.path, '/')).at(2));
      });
  return response.GetFuture();
}

void SimHost::CheckRequest(const engine::Request& request) const {
  const std::vector<std::string> path = absl::StrSplit(request.path, '/');
  const bool ends = request.method == "DELETE" || absl::EndsWith(request.path, "/stop");
  if (!ends || path[1] != "containers") return;
  const auto* const container = engine_->Find(path[2]);
  KEELSON_CHECK(container == nullptr || !engine_->strays().contains(container->id),
                "no agent removes a container whose program runs unnoticed");
  if (container == nullptr || container->status != "running") return;
  rules_.CheckMayEnd(name_, container->body.Find("Labels")->TextOf("keelson.allocation"));
}

void SimHost::TellAgent(const std::string& container, bool started) {
  if (agent_ == nullptr) return;
  if (cluster_.dice().OneIn(8)) return cluster_.Count("events of engines that were lost");
  using Action = engine::ContainerEvent::Action;
  const engine::ContainerEvent event{container, started ? Action::kStarted : Action::kOther};
  agent_->loop->Post([agent = agent_.get(), event] { agent->host.OnEngineEvent(event); });
}

void SimHost::EndIfBroken(const std::string& container) {
  TellAgent(container, true);
  const auto* const found = engine_->Find(container);
  if (found == nullptr || found->body.TextOf("Image") != "broken:1") return;
  cluster_.world().After(cluster_.dice().Between(milliseconds(1), milliseconds(900)),
                         [this, container] {
                           const auto* const one = engine_->Find(container);
                           if (!has_power_ || one == nullptr || one->status != "running") return;
                           cluster_.Count("broken programs that ended");
                           engine_->Exit(container, 1);
                           TellAgent(container, false);
                           // The engine starts it again, as a restart policy says.
                           if (engine_->Find(container)->status == "running")
                             EndIfBroken(container);
                         });
}

void SimHost::EndSomeContainer() {
  std::vector<std::string> running;
  for (const auto& [id, container] : engine_->containers()) {
    if (container.status == "running") running.push_back(id);
  }
  if (!has_power_ || running.empty()) return;
  const std::string& id = running[cluster_.dice().Below(running.size())];
  cluster_.Count("containers that ended by themselves");
  End(id, cluster_.dice().OneIn(2) ? 0 : 137);
}

void SimHost::End(const std::string& container, int64_t code) {
  engine_->Exit(container, code);
  TellAgent(container, false);
}

void SimHost::Halt(const std::string& container) {
  engine_->Halt(container);
  TellAgent(container, false);
}

std::set<std::string> SimHost::Overdue() const {
  const std::string text = disk_.Read("/run/exclusive.json").value_or("");
  const auto overdue =
      net::Overdue(net::ReadGuardFile(text), absl::ToInt64Milliseconds(machine_->Now()));
  return {overdue.begin(), overdue.end()};
}

void SimHost::EndOverdue() {
  constexpr milliseconds kOften{500};
  cluster_.world().After(kOften, [this] { EndOverdue(); });
  if (!has_power_) return;
  for (const std::string& id : Overdue()) {
    const auto* const container = engine_->Find(id);
    if (container == nullptr || container->status != "running") continue;
    cluster_.Count("exclusive containers that ended in time");
    End(id, 137);
  }
}

}  // namespace keelson::sim
