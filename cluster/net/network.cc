#include "cluster/net/network.h"

#include <sys/resource.h>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <csignal>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "base/view.h"
#include "base/worker_pool.h"
#include "cluster/net/commands.h"
#include "cluster/net/data_plane.h"
#include "cluster/net/dns/dns_server.h"
#include "cluster/net/events.h"
#include "cluster/net/firewall/conntrack.h"
#include "cluster/net/firewall/kernel_watch.h"
#include "cluster/net/firewall/repair_timer.h"
#include "cluster/net/links/namespace_watch.h"
#include "cluster/net/ports/front_door.h"
#include "cluster/net/process/control_core.h"
#include "cluster/net/process/guard_watch.h"
#include "cluster/net/process/hand_over.h"
#include "cluster/net/process/line_server.h"
#include "cluster/net/process/program_id.h"
#include "cluster/net/process/state_file.h"
#include "cluster/net/process/state_response.h"
#include "cluster/net/process/state_saver.h"

namespace keelson::net {
namespace {

constexpr std::chrono::milliseconds kLookForEnd{200};

using Problems = std::vector<std::string>;
using Scope = RepairTimer::Scope;

void AllowManyFiles() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

bool DiffersOnlyInRegistry(NetworkState before, const NetworkState& now) {
  before.revision = now.revision;
  return std::exchange(before.registry, now.registry) != now.registry && before == now;
}

class NetworkProcess {
 public:
  explicit NetworkProcess(const NetworkOptions& options)
      : options_(options),
        core_(DescribeProcess(options.dns_port)),
        data_plane_(commands(), conntrack_, tables(), options.interfaces, options.dns_port),
        dns_(loop_, stock_, options.dns_port),
        registry_dns_(loop_, stock_, 0, DnsClients::kOtherMachines),
        front_door_(loop_, stock_, options.relay_threads),
        repair_(loop_, [this](Scope scope) { Repair(scope); }),
        guard_(loop_, options.guard_file, Logger()),
        look_for_end_(loop_, [this] { LookForEnd(); }),
        namespaces_(
            commands(), options.interfaces.bridge,
            [this](const auto& found) { Post([this, found] { dns_.Use(found); }); }, Logger()),
        saver_({.write = std::bind_front(SaveStateFile, options.state_file), .log = Logger()}) {}

  absl::Status Run();

 private:
  absl::Status Begin();
  absl::Status ListenForAgent();
  Commands& commands() { return options_.commands != nullptr ? *options_.commands : system_; }
  KernelTables& tables() { return options_.tables != nullptr ? *options_.tables : tables_; }
  void Log(const std::string& line) const {
    if (options_.log) options_.log(line);
  }
  std::function<void(const std::string&)> Logger() const {
    return [this](const std::string& line) { Log(line); };
  }

  // On the loop.
  void Act(const ControlSteps& steps);
  void Use(const std::shared_ptr<const DnsNames>& names, const Problems& problems,
           const absl::Status& tunnel);
  void OnApplied(const std::string& answer);
  void GiveTo(ControlClient successor);
  void Leave();
  void LookForEnd();
  void Repair(Scope scope);

  // On the worker thread.
  void Prepare(const std::string& text, bool is_new);
  Problems Reconcile();
  void ServeAlone();
  void Tell(Problems problems);
  void Post(std::function<void()> task) { asio::post(loop_, std::move(task)); }

  const NetworkOptions options_;
  // A failed command makes the host's containers unready, so mere load must not end one.
  SystemCommands system_{absl::Minutes(1)};
  Conntrack conntrack_;
  NetlinkTables tables_;
  asio::io_context loop_;
  SocketStock stock_;
  OwnedFd predecessor_;  // until its sockets are in use here
  absl::Status ended_;
  ControlCore core_;
  StateParser parser_;                       // of the worker thread
  DataPlane data_plane_;                     // of the worker thread
  absl::StatusOr<OwnedFd> flush_guard_;      // of the worker thread
  Subnet guarded_;                           // of the worker thread
  std::shared_ptr<const DnsNames> current_;  // of the worker thread
  Problems told_;                            // of the worker thread
  DnsServer dns_;
  DnsServer registry_dns_;
  FrontDoor front_door_;
  std::unique_ptr<LineServer> control_;
  std::unique_ptr<KernelWatch> kernel_;
  RepairTimer repair_;
  GuardWatch guard_;
  bool in_use_ = false;  // names and ports of some state
  Alarm look_for_end_;
  NamespaceWatch namespaces_;
  StateSaver saver_;
  WorkerPool worker_{{.min_threads = 1}};  // last: its thread uses all of the above
};

absl::Status NetworkProcess::Run() {
  asio::signal_set signals(loop_, SIGTERM, SIGINT);
  signals.async_wait([this](std::error_code error, int) {
    if (!error) loop_.stop();
  });
  KEELSON_TRY(Begin());
  loop_.run();
  if (core_.phase() == ControlCore::Phase::kServing) namespaces_.ExpectSuccessor();
  return ended_;
}

absl::Status NetworkProcess::Begin() {
  auto running = CallRunning(options_.control_socket);
  if (running.ok()) {
    predecessor_ = *std::move(running);
    KEELSON_TRY(TakeSockets(predecessor_.get(), stock_));
    Log("took the sockets of the network process that was running");
  } else if (!absl::IsNotFound(running.status())) {
    return running.status();
  } else if (const absl::Status listening = ListenForAgent(); !listening.ok()) {
    return listening;
  }
  kernel_ = std::make_unique<KernelWatch>(
      loop_, options_.interfaces,
      KernelWatch::Events{.disturbed = [this] { repair_.RepairSoon(Scope::kThisHost); },
                          .paths_disturbed = [this] { repair_.RepairSoon(Scope::kEverything); },
                          .containers_changed = [this] { namespaces_.Resync(); }});
  const absl::Status watching = kernel_->Start();
  if (!watching.ok()) Log(std::string(ToStd(watching.message())));
  guard_.Start();
  auto last = LoadStateFile(options_.state_file);
  // The agent will tell anew what can't be read.
  if (!last.ok() && !absl::IsNotFound(last.status())) {
    Log(std::string(ToStd(last.status().message())));
  }
  // Without a last state, an empty one ends the take-over, and is told to nobody.
  Act(core_.OnLine(0, last.ok() ? *std::move(last) : std::string()));
  return absl::OkStatus();
}

absl::Status NetworkProcess::ListenForAgent() {
  OwnedFd socket = stock_.Take(kControlSocket);
  if (!socket.ok()) {
    KEELSON_TRY_VALUE(opened, ListenOnPath(options_.control_socket));
    socket = std::move(opened);
  }
  control_ = std::make_unique<LineServer>(
      loop_, std::move(socket),
      LineServer::Handlers{
          [this](uint64_t client, std::string line) { Act(core_.OnLine(client, std::move(line))); },
          [this](uint64_t client) { Act(core_.OnGone(client)); }});
  return absl::OkStatus();
}

void NetworkProcess::Act(const ControlSteps& steps) {
  for (const auto& [client, line] : steps.answers) {
    if (control_ != nullptr) control_->Send(client, line);
  }
  if (steps.begins) {
    worker_.Add([this, text = steps.apply, is_new = steps.is_new] { Prepare(text, is_new); });
  }
  if (steps.give_sockets != 0) {
    worker_.Add([this, successor = steps.give_sockets] {
      saver_.Flush();  // The successor starts from the file.
      data_plane_.ExpectSuccessor();
      namespaces_.ExpectSuccessor();
      flush_guard_ = OwnedFd();
      Post([this, successor] { GiveTo(successor); });
    });
  }
  if (steps.leave) Leave();
  if (steps.end) loop_.stop();
}

void NetworkProcess::Prepare(const std::string& text, bool is_new) {
  if (text.empty()) return Post([this] { OnApplied(""); });
  auto state = parser_.Parse(text);
  if (!state.ok()) {
    const std::string problem(ToStd(state.status().message()));
    Tell({problem});
    return Post([this, problem] { OnApplied(StateRefusal(problem)); });
  }
  if (is_new) saver_.Save(text);
  const bool only_names =
      current_ != nullptr && told_.empty() && DiffersOnlyInRegistry(current_->state(), *state);
  current_ = std::make_shared<DnsNames>(*std::move(state));
  namespaces_.Use(current_);
  const Problems problems = only_names ? Problems() : Reconcile();
  if (!only_names) saver_.AwaitBriefly();
  Post([this, names = current_, problems, tunnel = data_plane_.tunnel_status()] {
    Use(names, problems, tunnel);
  });
}

Problems NetworkProcess::Reconcile() {
  Problems problems = data_plane_.Reconcile(current_->state());
  if (data_plane_.changed_iptables()) {
    Post([this] {
      if (kernel_ != nullptr) kernel_->ForgetLegacyRules();
    });
  }
  if (auto problem = namespaces_.problem()) problems.push_back(*std::move(problem));
  Tell(problems);
  return problems;
}

// Sets up what must not exist while another process, perhaps of an older version, takes over.
void NetworkProcess::ServeAlone() {
  namespaces_.ForgetSuccessor();
  if (current_ == nullptr || !data_plane_.has_firewall()) return;
  const Subnet& subnet = current_->state().subnet;
  const absl::Status former = flush_guard_.status();
  if (std::exchange(guarded_, subnet) == subnet && former.ok() && flush_guard_->ok()) return;
  flush_guard_ = OwnedFd();  // The kernel removes the former table.
  flush_guard_ = tables().CreateFlushGuard(subnet);
  if (!flush_guard_.ok() && flush_guard_.status() != former)
    Log(std::string(ToStd(flush_guard_.status().message())));
}

// The kernel lets packets through by now, so names and ports may follow.
void NetworkProcess::Use(const std::shared_ptr<const DnsNames>& names, const Problems& problems,
                         const absl::Status& tunnel) {
  in_use_ = true;
  dns_.Use(names);
  registry_dns_.Use(names);
  front_door_.Use(names->state());
  std::vector<PortProblem> ports = dns_.problems();
  for (const auto& further : {front_door_.problems(), registry_dns_.problems()})
    ports.insert(ports.end(), further.begin(), further.end());
  const int64_t revision = names->state().revision;
  if (ports.empty()) return OnApplied(StateResponse(revision, ports, problems, tunnel));
  worker_.Add([this, revision, ports, problems, tunnel] {
    const std::string answer = StateResponse(revision, ports, problems, tunnel);
    Post([this, answer] { OnApplied(answer); });
  });
}

void NetworkProcess::OnApplied(const std::string& answer) {
  if (predecessor_.ok()) {
    // The state of this process holds, so the other one may go.
    (void)SendLine(predecessor_.get(), kTaken);
    predecessor_ = OwnedFd();
    ended_ = ListenForAgent();
    if (!ended_.ok()) return loop_.stop();
  }
  // Until a state is in use, clients wait in the sockets that were handed over.
  if (in_use_) stock_.Clear();
  if (core_.phase() == ControlCore::Phase::kServing) worker_.Add([this] { ServeAlone(); });
  Act(core_.OnApplied(answer));
}

void NetworkProcess::GiveTo(ControlClient successor) {
  if (control_->FdOf(successor) < 0) return;  // It has exited in the meantime.
  std::vector<NamedSocket> sockets = {{kControlSocket, control_->fd()}};
  dns_.AddSockets(sockets);
  registry_dns_.AddSockets(sockets);
  front_door_.AddSockets(sockets);
  const absl::Status given = GiveSockets(control_->FdOf(successor), sockets);
  if (!given.ok()) Log(std::string(ToStd(given.message())));
}

void NetworkProcess::Leave() {
  Log("another network process has taken over; this one ends with its last connection");
  control_->Stop();
  kernel_.reset();
  repair_.Stop();
  guard_.Stop();
  dns_.StopListening();
  registry_dns_.StopListening();
  front_door_.StopListening();
  LookForEnd();
}

void NetworkProcess::LookForEnd() {
  if (dns_.open() + front_door_.open() == 0) return loop_.stop();
  look_for_end_.SetIn(kLookForEnd);
}

void NetworkProcess::Repair(Scope scope) {
  dns_.OpenMissing();
  registry_dns_.OpenMissing();
  namespaces_.Resync();
  worker_.Add([this, scope] {
    using Result = RepairTimer::Result;
    if (scope == Scope::kEverything) data_plane_.RequestInspection();
    const bool repaired = current_ == nullptr || Reconcile().empty();
    Post([this, repaired] {
      repair_.OnFinished(repaired ? Result::kRepaired : Result::kProblemsLeft);
    });
  });
}

// Logs what is new.
void NetworkProcess::Tell(Problems problems) {
  if (problems == told_) return;
  Log(problems.empty()
          ? "the network is complete again"
          : absl::StrCat("the network is incomplete: ", absl::StrJoin(problems, "; ")));
  told_ = std::move(problems);
}

}  // namespace

absl::Status RunNetwork(const NetworkOptions& options) {
  AllowManyFiles();
  return NetworkProcess(options).Run();
}

}  // namespace keelson::net
