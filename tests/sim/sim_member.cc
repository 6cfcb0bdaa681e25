#include "tests/sim/sim_member.h"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/check.h"
#include "server/api/methods.h"
#include "server/v3/services.h"
#include "server/zookeeper/port.h"
#include "tests/sim/process_fs.h"
#include "tests/sim/sim_budget.h"

namespace keelson::sim {
namespace {

void PrintLog(const std::string& member, std::string_view line) {
  static const bool wanted = std::getenv("KEELSON_SIM_LOG") != nullptr;
  if (!wanted) return;
  std::fprintf(stderr, "%s %.*s", member.c_str(), static_cast<int>(line.size()), line.data());
}

// Half of the clocks are as wrong as they may be.
int64_t DrawClock(Dice& dice) {
  constexpr int64_t kMost = SimMember::kClockPpm;
  if (dice.OneIn(2)) return dice.OneIn(2) ? kMost : -kMost;
  return static_cast<int64_t>(dice.Below(2 * kMost + 1)) - kMost;
}

}  // namespace

// Destroyed from the last to the first.
struct SimMember::Process {
  Process(World& world, ProcessFs& view, int64_t clock_ppm)
      : fs(view), loop(world, clock_ppm), runner(loop, world.dice()) {}
  ~Process() { fs.Cut(); }
  ProcessFs& fs;  // the world keeps it: reads under way may outlive the process
  SimLoop loop;
  SimRunner runner;
  std::unique_ptr<server::Node> node;
  std::unique_ptr<SimPort> port;
  std::unique_ptr<server::Services> services;
  std::unique_ptr<server::zookeeper::Port> zookeeper;  // from its first client on
  std::unique_ptr<SimBudget> budget;                   // may be null
  std::vector<std::shared_ptr<SimConnection>> connections;
  std::vector<std::weak_ptr<FakeCall>> calls;  // some of them over
  std::vector<std::function<void()>> answers;  // queued until FlushAnswers
  uint64_t calls_made = 0;
  bool serving = false;
  raft::StateView last_view;
};

SimMember::SimMember(World& world, SimNetwork& network, server::NodeOptions options, Events events)
    : world_(world),
      network_(network),
      options_(std::move(options)),
      name_(options_.name),
      peer_urls_(options_.initial_cluster.at(options_.name)),
      events_(std::move(events)),
      disk_(std::make_shared<storage::FaultyFileSystem>([&world] { return world.dice().Next(); })),
      logger_(
          LogLevel::kInfo,
          [this](std::string_view line) {
            PrintLog(name_, line);
            if (events_.on_log) events_.on_log(*this, line);
          },
          [&world] { return std::to_string(world.now().nanos / 1000); }),
      id_(options_.joined ? options_.joined->member
                          : server::MemberIdOf(peer_urls_, options_.initial_cluster_token)),
      clock_ppm_(DrawClock(world.dice())) {
  world_.Keep(disk_);
}

SimMember::~SimMember() { Crash(); }

absl::Status SimMember::Start() {
  KEELSON_CHECK(process_ == nullptr && !retired_, "one process at a time");
  ++starts_;
  auto view = std::make_shared<ProcessFs>(*disk_);
  world_.Keep(view);
  auto process = std::make_unique<Process>(world_, *view, clock_ppm_);
  Process* const raw = process.get();
  server::NodeSeams seams;
  seams.loop = &process->loop;
  seams.runner = &process->runner;
  seams.random = [this] { return world_.dice().Next(); };
  seams.fs = &process->fs;
  seams.store_fs = &process->fs;
  seams.logger = &logger_;
  seams.on_applied = [this](std::span<const storage::Change> changes) {
    events_.on_applied(*this, changes);
  };
  server::Node::Events node_events;
  node_events.on_ready = [raw] { raw->serving = true; };
  node_events.on_fatal = [this](const absl::Status& status) { events_.on_fatal(*this, status); };
  auto node = server::Node::Open(options_, std::move(seams), std::move(node_events));
  if (!node.ok()) return node.status();
  process->node = *std::move(node);
  process_ = std::move(process);
  raw->services = std::make_unique<server::Services>(*raw->node, raw->loop);
  if (budget_options_) {
    raw->budget =
        std::make_unique<SimBudget>(raw->loop, raw->runner, *budget_options_, events_.count);
  }
  server::PeerHello hello;
  hello.id = id_;
  hello.incarnation = raw->node->identity().incarnation;
  hello.process_nonce = raw->node->boot_id();
  hello.entry_version = options_.entry_version;
  hello.peer_urls = peer_urls_;
  raw->port = std::make_unique<SimPort>(network_, std::move(hello), raw->loop);
  raw->runner.OnWorkDone([this](server::Runner::Lane lane) { events_.on_work_done(*this, lane); });
  view->OnRenamed(options_.data_dir + "/member/db/CURRENT", [this] {
    if (events_.on_store_switched) events_.on_store_switched(*this);
  });
  raw->last_view = raw->node->core().View();
  raw->node->Start(raw->port.get());
  raw->loop.OnTurnEnd([this] { EndTurn(); });
  return absl::OkStatus();
}

void SimMember::EndTurn() {
  if (process_ == nullptr) return;
  Process* const process = process_.get();
  process->services->EndTurn([this] { FlushAnswers(); });
  raft::StateView view = process->node->core().View();
  const raft::StateView before = std::exchange(process->last_view, view);
  events_.on_turn(*this, before, view);
}

// As on a connection, clients hear of answers later, never from inside Send or Finish.
void SimMember::FlushAnswers() {
  std::erase_if(process_->connections, [](const auto& one) { return !one->Flush(); });
  for (auto& answer : std::exchange(process_->answers, {})) {
    world_.After(kOnTheWay, std::move(answer));
  }
}

// The process ends in the middle of its jobs: some of their writes reach the disk, in part.
void SimMember::BreakOff() {
  events_.on_end(*this);
  if (world_.dice().OneIn(2)) {
    disk_->CutPowerAfter(world_.dice().Below(6));
    process_->runner.RunWhatIsUnderWay();
  }
  process_->fs.Cut();  // first: the ending process must not write any more
  for (const auto& weak : process_->calls) {
    if (const auto call = weak.lock()) call->Abandon();
  }
}

void SimMember::Crash() {
  if (process_ == nullptr) return;
  world_.Tell(name() + " is killed");
  BreakOff();
  disk_->Crash();
  paused_ = false;
  process_.reset();
}

void SimMember::PowerLoss() {
  ++power_losses_;
  world_.Tell(name() + " loses power");
  if (process_) BreakOff();
  disk_->PowerLoss();
  paused_ = false;
  process_.reset();
}

void SimMember::Pause() {
  paused_ = true;
  process_->loop.Pause();
}

void SimMember::Resume() {
  if (!std::exchange(paused_, false)) return;
  process_->loop.Resume();
}

void SimMember::SetSlowDisk(Duration extra) {
  if (process_) process_->runner.SetSlowness(extra);
}

void SimMember::EndApplyStalls() {
  if (process_) process_->runner.EndApplyStalls();
}

bool SimMember::IsApplyStalled() const { return process_ && process_->runner.IsApplyStalled(); }

void SimMember::DelayNextApply(Duration delay) { process_->runner.DelayNextApply(delay); }

void SimMember::HangLane(server::Runner::Lane lane) { process_->runner.HangLane(lane); }

void SimMember::Wipe() {
  KEELSON_CHECK(process_ == nullptr, "a running process has its disk");
  wiped_ = true;
  world_.Tell(name() + " loses its disk");
  ++power_losses_;
  lost_disks_.push_back(disk_->counters());
  disk_ = std::make_shared<storage::FaultyFileSystem>([this] { return world_.dice().Next(); });
  world_.Keep(disk_);
}

void SimMember::Retire() {
  retired_ = true;
  Crash();
}

server::Node& SimMember::node() { return *process_->node; }
SimLoop& SimMember::loop() { return process_->loop; }
const SimBudget* SimMember::budget() const { return process_->budget.get(); }
size_t SimMember::unsent_answers() const { return process_->answers.size(); }
size_t SimMember::unsent_messages() const { return process_->port->unsent(); }

std::shared_ptr<FakeCall> SimMember::Call(const std::string& method, const std::string& request,
                                          std::function<void(const std::string&)> on_send,
                                          std::function<void(const absl::Status&)> on_finish,
                                          const FakeCall::Metadata& metadata,
                                          const std::string& user) {
  if (process_ == nullptr || !process_->serving) return nullptr;
  SimBudget* const budget = process_->budget.get();
  const server::AccountPtr account = budget != nullptr ? budget->ChooseConnection() : nullptr;
  // A call that outlives the process is abandoned, and queues nothing any more.
  auto& answers = process_->answers;
  auto queue_message = [&answers, budget, account,
                        on_send = std::move(on_send)](const std::string& bytes) {
    if (budget != nullptr) budget->HoldUnread(account, bytes.size());
    if (on_send) answers.push_back([on_send, bytes] { on_send(bytes); });
  };
  auto queue_end = [&answers, on_finish = std::move(on_finish)](const absl::Status& status) {
    if (on_finish) answers.push_back([on_finish, status] { on_finish(status); });
  };
  auto call = std::make_shared<FakeCall>(method, std::move(queue_message), queue_end);
  call->SetAccount(account);
  call->SetMetadata(metadata);
  call->SetCertificate(user.empty() ? "operator" : user, user.empty() ? "admin" : "user");
  if (++process_->calls_made % 256 == 0) {
    std::erase_if(process_->calls, [](const auto& weak) { return weak.expired(); });
  }
  process_->calls.push_back(call);
  const server::Method* found = process_->services->methods().Find(method);
  KEELSON_CHECK(found != nullptr, "the method exists");
  Receive([found, call, request, budget, queue_end] {
    if (budget == nullptr) return found->start(call, request);
    budget->Start(*found, call, request,
                  [queue_end] { queue_end(absl::UnavailableError("the connection broke")); });
  });
  return call;
}

std::shared_ptr<SimConnection> SimMember::ConnectToZooKeeperPort(SimConnection::Events events) {
  if (process_ == nullptr || !process_->serving) return nullptr;
  if (process_->zookeeper == nullptr) {
    process_->zookeeper = std::make_unique<server::zookeeper::Port>(node(), zookeeper_options_);
  }
  auto connection =
      std::make_shared<SimConnection>(loop(), process_->budget.get(), std::move(events));
  process_->connections.push_back(connection);
  connection->Open(process_->zookeeper->sessions());
  return connection;
}

void SimMember::Receive(std::function<void()> task) {
  if (process_ == nullptr) return;
  if (together_ != nullptr) return together_->push_back(std::move(task));
  process_->loop.TurnAt(world_.now(), std::move(task), SimLoop::Source::kClients);
}

void SimMember::Inject(raft::NodeId from, server::PeerMessage message) {
  process_->port->Inject(from, std::move(message));
}

void SimMember::ReceiveTogether(const std::function<void()>& send) {
  std::vector<std::function<void()>> tasks;
  together_ = &tasks;
  send();
  together_ = nullptr;
  Receive([tasks = std::move(tasks)] {
    for (const auto& task : tasks) task();
  });
}

}  // namespace keelson::sim
