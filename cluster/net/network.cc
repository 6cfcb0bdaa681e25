#include "cluster/net/network.h"

#include <sys/resource.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <csignal>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json_value.h"
#include "base/view.h"
#include "base/worker_pool.h"
#include "cluster/net/commands.h"
#include "cluster/net/conntrack.h"
#include "cluster/net/container_end.h"
#include "cluster/net/control_core.h"
#include "cluster/net/data_plane.h"
#include "cluster/net/dns_server.h"
#include "cluster/net/events.h"
#include "cluster/net/front_door.h"
#include "cluster/net/hand_over.h"
#include "cluster/net/kernel_watch.h"
#include "cluster/net/line_server.h"
#include "cluster/net/namespace_watch.h"
#include "cluster/net/port_holder.h"
#include "cluster/net/probe_target.h"
#include "cluster/net/program_id.h"
#include "cluster/net/state_file.h"
#include "cluster/net/watchdog.h"

namespace keelson::net {
namespace {

constexpr std::chrono::seconds kMendEvery{30};
// A change of the kernel's network is repaired at once, but not more often than this.
constexpr std::chrono::milliseconds kMinRepairInterval{400};
constexpr std::chrono::seconds kRetryRepair{5};
constexpr std::chrono::milliseconds kLookForEnd{200};
constexpr std::chrono::milliseconds kLookAtGuarded{500};
constexpr int kEndPatienceSeconds = 10;

using Problems = std::vector<std::string>;

void AllowManyFiles() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

std::string AnswerText(int64_t revision, const std::vector<PortProblem>& ports,
                       const Problems& problems) {
  JsonValue list = JsonValue::Array();
  for (const PortProblem& port : ports) {
    JsonValue& item = list.items.emplace_back(
        JsonValue::Object({{"port", JsonValue::Int(port.port)},
                           {"protocol", JsonValue::Text(TextOf(port.protocol))}}));
    if (!port.address.empty()) item.Set("address", JsonValue::Text(port.address));
    item.Set("error", JsonValue::Text(Explain(port)));
  }
  JsonValue answer =
      JsonValue::Object({{"revision", JsonValue::Int(revision)}, {"ports", std::move(list)}});
  if (!problems.empty()) answer.Set("problems", JsonValue::Texts(problems));
  return ToJson(answer);
}

// What a process says of itself. One that says something else is to be replaced.
std::string SelfOf(const NetworkOptions& options) {
  return ToJson(JsonValue::Object(
      {{"program", JsonValue::Text(ProgramId())}, {"dns_port", JsonValue::Int(options.dns_port)}}));
}

class NetworkProcess {
 public:
  explicit NetworkProcess(const NetworkOptions& options)
      : options_(options),
        core_(SelfOf(options)),
        data_plane_(commands(), conntrack_, options.interfaces),
        dns_(loop_, stock_, options.dns_port),
        front_door_(loop_, stock_, options.relay_threads),
        reconcile_(loop_, [this] { Reconcile(); }),
        guard_(loop_, [this] { EndOverdue(); }),
        look_for_end_(loop_, [this] { LookForEnd(); }),
        namespaces_(
            commands(), options.interfaces.bridge,
            {.found = [this](const auto& found) { Post([this, found] { dns_.Use(found); }); },
             .log = [this](const std::string& line) { Log(line); }}) {}

  absl::Status Run();

 private:
  absl::Status Begin();
  absl::Status ListenForAgent();
  Commands& commands() { return options_.commands != nullptr ? *options_.commands : system_; }
  void WatchKernel();
  void Log(const std::string& line) const {
    if (options_.log) options_.log(line);
  }

  // On the loop.
  void Act(const ControlSteps& steps);
  void Apply(std::string text, bool is_new);
  void Use(const std::shared_ptr<const DnsNames>& names, const Problems& problems);
  void OnApplied(const std::string& answer);
  void GiveTo(ControlClient successor);
  void Leave();
  void LookForEnd();
  void Reconcile();
  void MendSoon();
  void OnMended(const Problems& problems);
  void EndOverdue();

  // On the worker thread.
  void Prepare(const std::string& text, bool is_new);
  void Save(const std::string& text);
  void Tell(Problems problems);
  void Post(std::function<void()> task) { asio::post(loop_, std::move(task)); }

  const NetworkOptions options_;
  SystemCommands system_;
  Conntrack conntrack_;
  asio::io_context loop_;
  SocketStock stock_;
  OwnedFd predecessor_;  // until its sockets are in use here
  absl::Status ended_;
  ControlCore core_;
  DataPlane data_plane_;                     // of the worker thread
  std::shared_ptr<const DnsNames> current_;  // of the worker thread
  Problems told_;                            // of the worker thread
  // Of the worker thread: the last saved state. Absent while saving fails.
  std::optional<std::string> saved_ = std::string();
  DnsServer dns_;
  FrontDoor front_door_;
  std::unique_ptr<LineServer> control_;
  std::unique_ptr<KernelWatch> kernel_;
  Alarm reconcile_;
  bool mends_soon_ = false;
  bool mending_ = false;
  std::chrono::steady_clock::time_point mended_at_;
  Alarm guard_;
  bool in_use_ = false;  // names and ports of some state
  Alarm look_for_end_;
  NamespaceWatch namespaces_;
  WorkerPool worker_{{.min_threads = 1}};  // last: its thread uses all of the above
};

absl::Status NetworkProcess::Run() {
  asio::signal_set signals(loop_, SIGTERM, SIGINT);
  signals.async_wait([this](std::error_code error, int) {
    if (!error) loop_.stop();
  });
  if (const absl::Status begun = Begin(); !begun.ok()) return begun;
  loop_.run();
  return ended_;
}

absl::Status NetworkProcess::Begin() {
  auto running = CallRunning(options_.control_socket);
  if (running.ok()) {
    predecessor_ = *std::move(running);
    const absl::Status taken = TakeSockets(predecessor_.get(), stock_);
    if (!taken.ok()) return taken;
    Log("took the sockets of the network process that was running");
  } else if (!absl::IsNotFound(running.status())) {
    return running.status();
  } else if (const absl::Status listening = ListenForAgent(); !listening.ok()) {
    return listening;
  }
  WatchKernel();
  EndOverdue();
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
    auto opened = ListenOnPath(options_.control_socket);
    if (!opened.ok()) return opened.status();
    socket = *std::move(opened);
  }
  control_ = std::make_unique<LineServer>(
      loop_, std::move(socket),
      LineServer::Handlers{
          [this](uint64_t client, std::string line) { Act(core_.OnLine(client, std::move(line))); },
          [this](uint64_t client) { Act(core_.OnGone(client)); }});
  return absl::OkStatus();
}

void NetworkProcess::WatchKernel() {
  kernel_ = std::make_unique<KernelWatch>(
      loop_, options_.interfaces,
      KernelWatch::Events{.disturbed = [this] { MendSoon(); },
                          .containers_changed = [this] { namespaces_.Resync(); }});
  const absl::Status watching = kernel_->Start();
  if (!watching.ok()) Log(std::string(ToStd(watching.message())));
}

void NetworkProcess::Act(const ControlSteps& steps) {
  for (const auto& [client, line] : steps.answers) {
    if (control_ != nullptr) control_->Send(client, line);
  }
  if (steps.begins) Apply(steps.apply, steps.is_new);
  if (steps.give_sockets != 0) GiveTo(steps.give_sockets);
  if (steps.leave) Leave();
  if (steps.end) loop_.stop();
}

void NetworkProcess::Apply(std::string text, bool is_new) {
  worker_.Add([this, text = std::move(text), is_new] { Prepare(text, is_new); });
}

// A full disk is no problem of the network: the containers stay reachable, and the agent repeats
// the state to the next process.
void NetworkProcess::Save(const std::string& text) {
  if (saved_ == text) return;
  const absl::Status status = SaveStateFile(options_.state_file, text);
  if (!status.ok() && saved_) Log(std::string(ToStd(status.message())));
  saved_ = status.ok() ? std::optional(text) : std::nullopt;
}

void NetworkProcess::Prepare(const std::string& text, bool is_new) {
  if (text.empty()) return Post([this] { OnApplied(""); });
  auto state = ParseNetworkState(text);
  if (!state.ok()) {
    const std::string problem(ToStd(state.status().message()));
    Tell({problem});
    const std::string answer = ToJson(JsonValue::Object({{"error", JsonValue::Text(problem)}}));
    return Post([this, answer] { OnApplied(answer); });
  }
  if (is_new) Save(text);
  current_ = std::make_shared<DnsNames>(*std::move(state));
  namespaces_.Use(current_);
  const Problems problems = data_plane_.Reconcile(current_->state());
  Tell(problems);
  Post([this, names = current_, problems] { Use(names, problems); });
}

// The kernel lets packets through by now, so names and ports may follow.
void NetworkProcess::Use(const std::shared_ptr<const DnsNames>& names, const Problems& problems) {
  in_use_ = true;
  dns_.Use(names);
  front_door_.Use(names->state().ports);
  std::vector<PortProblem> ports = dns_.problems();
  const std::vector<PortProblem> published = front_door_.problems();
  ports.insert(ports.end(), published.begin(), published.end());
  const int64_t revision = names->state().revision;
  if (ports.empty()) return OnApplied(AnswerText(revision, ports, problems));
  // Who holds a port takes a search.
  worker_.Add([this, revision, ports, problems] {
    const std::string answer = AnswerText(revision, ports, problems);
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
  if (!mends_soon_) reconcile_.SetIn(kMendEvery);
  Act(core_.OnApplied(answer));
}

void NetworkProcess::GiveTo(ControlClient successor) {
  std::vector<NamedSocket> sockets = {{kControlSocket, control_->fd()}};
  dns_.AddSockets(sockets);
  front_door_.AddSockets(sockets);
  const absl::Status given = GiveSockets(control_->FdOf(successor), sockets);
  if (!given.ok()) Log(std::string(ToStd(given.message())));
}

void NetworkProcess::Leave() {
  Log("another network process has taken over; this one ends with its last connection");
  control_->Stop();
  kernel_.reset();
  reconcile_.Cancel();
  guard_.Cancel();
  dns_.StopListening();
  front_door_.StopListening();
  LookForEnd();
}

void NetworkProcess::LookForEnd() {
  if (dns_.open() + front_door_.open() == 0) return loop_.stop();
  look_for_end_.SetIn(kLookForEnd);
}

void NetworkProcess::MendSoon() {
  if (std::exchange(mends_soon_, true) || mending_) return;
  const auto wait = mended_at_ + kMinRepairInterval - std::chrono::steady_clock::now();
  reconcile_.SetIn(std::chrono::ceil<std::chrono::milliseconds>(wait));
}

void NetworkProcess::Reconcile() {
  if (std::exchange(mending_, true)) return;
  mends_soon_ = false;
  dns_.OpenMissing();
  namespaces_.Resync();
  worker_.Add([this] {
    const Problems problems =
        current_ != nullptr ? data_plane_.Reconcile(current_->state()) : Problems();
    if (current_ != nullptr) Tell(problems);
    Post([this, problems] { OnMended(problems); });
  });
}

void NetworkProcess::OnMended(const Problems& problems) {
  mending_ = false;
  mended_at_ = std::chrono::steady_clock::now();
  if (core_.phase() == ControlCore::Phase::kLeaving) return;
  reconcile_.SetIn(problems.empty() ? kMendEvery : kRetryRepair);
  if (std::exchange(mends_soon_, false)) MendSoon();
}

// The agent puts it off while all is well.
void NetworkProcess::EndOverdue() {
  guard_.SetIn(kLookAtGuarded);
  const auto text = LoadStateFile(options_.guard_file);
  if (!text.ok()) return;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  const int64_t millis = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  for (const std::string& container : Overdue(ReadGuardFile(*text), millis)) {
    if (EndContainer(container)) {
      Log(absl::StrCat("ended container ", container.substr(0, 12),
                       ", since another host may have it by now"));
    }
  }
}

// Logs what is new.
void NetworkProcess::Tell(Problems problems) {
  if (problems == told_) return;
  Log(problems.empty() ? "the network is whole again"
                       : absl::StrCat("the network is not whole: ", absl::StrJoin(problems, "; ")));
  told_ = std::move(problems);
}

}  // namespace

absl::Status RunNetwork(const NetworkOptions& options) {
  AllowManyFiles();
  return NetworkProcess(options).Run();
}

bool AwaitEndOfService(const NetworkOptions& options) {
  const auto running = CallRunning(options.control_socket);
  if (!running.ok()) return false;
  const auto self = AskLine(running->get(), kWho);
  if (!self.ok() || *self != SelfOf(options)) return false;
  (void)AwaitEnd(running->get(), 0);
  return true;
}

absl::Status RemoveNetwork(const NetworkOptions& options) {
  const auto running = CallRunning(options.control_socket);
  if (running.ok()) {
    absl::Status ended = SendLine(running->get(), kEnd);
    if (ended.ok()) ended = AwaitEnd(running->get(), kEndPatienceSeconds);
    if (!ended.ok()) return ended;
  }
  SystemCommands system;
  Conntrack conntrack;
  Commands& commands = options.commands != nullptr ? *options.commands : system;
  RemoveProbeTarget(commands);
  DataPlane data_plane(commands, conntrack, options.interfaces);
  const Problems problems = data_plane.Remove();
  ::unlink(options.state_file.c_str());
  ::unlink(options.control_socket.c_str());
  if (problems.empty()) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat("could not remove all of the network: ", absl::StrJoin(problems, "; ")));
}

}  // namespace keelson::net
