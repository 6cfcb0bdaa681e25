#include "kvctl/ui/terminals.h"

#include <atomic>
#include <condition_variable>
#include <thread>

#include "base/try.h"
#include "cluster/api/container_client.h"
#include "cluster/control/containers/tasks.h"
#include "kvctl/ui/call.h"
#include "kvctl/ui/screen.h"

namespace keelson::kvctl::ui {

// Docker leaves a program running when its client disconnects. The shell therefore announces its
// process id and start time, and gets SIGHUP at the end, as from a real terminal.
constexpr char kShell[] =
    R"(read -r stat </proc/$$/stat; set -- $stat; printf '\033]%s\007' "$1 ${22}"
command -v bash >/dev/null && exec bash; exec sh)";
constexpr char kHangUp[] = R"(read -r stat <"/proc/${0% *}/stat"; set -- $stat
[ "$1 ${22}" = "$0" ] && kill -HUP "$1")";

// A shell in a container, and its screen. Thread-safe.
class Terminal {
 public:
  Terminal(api::HostClient& hosts, const api::HostAddress& host, const api::ProgramOptions& options,
           Screen::Size size)
      : agent_(hosts, host),
        options_(options),
        program_(hosts.Exec(host, options)),
        screen_(size),
        reader_([this] { ReadOutput(); }) {
    Resize(size);
  }

  ~Terminal() {
    program_->Cancel();
    reader_.join();
    if (exit_code_->ok() || !screen_.first_command()) return;
    options_.words = {"sh", "-c", kHangUp, *screen_.first_command()};
    agent_.StartProcess(options_).IgnoreError();
  }
  Terminal(const Terminal&) = delete;
  Terminal& operator=(const Terminal&) = delete;

  // Returns false if the input was dropped, because the program does not read.
  bool Update(const std::function<void(Screen&)>& change) {
    constexpr size_t kMaxUnsentBytes = 256 << 10;
    const std::lock_guard lock(mutex_);
    change(screen_);
    dirty_ = true;
    changed_.notify_all();
    std::string input = screen_.TakeInput();
    if (input.empty()) return true;
    if (unsent_bytes_ > kMaxUnsentBytes) return false;
    unsent_bytes_ += input.size();
    writer_.Add([this, input = std::move(input)] {
      program_->Write(input);
      unsent_bytes_ -= input.size();
    });
    return true;
  }

  void Resize(Screen::Size size) {
    Update([size](Screen& screen) { screen.Resize(size); });
    writer_.Add([this, size] { program_->Resize(size.rows, size.columns); });
  }

  // Waits up to a second for a change. Returns nothing after the frame that reports the end.
  std::optional<JsonObject> NextFrame(const Invocation& console) {
    ended_.Wait(absl::Milliseconds(25));  // This limits the rate of frames.
    std::unique_lock lock(mutex_);
    if (end_reported_) return std::nullopt;
    changed_.wait_for(lock, std::chrono::seconds(1), [this] { return dirty_ || exit_code_; });
    JsonObject frame;
    if (std::exchange(dirty_, false)) frame.Raw("rows", screen_.RowsJson());
    if (!exit_code_) return frame;
    end_reported_ = true;
    return exit_code_->ok() ? frame.Int("exited", **exit_code_)
                            : ErrorJson(console, control::Refused(exit_code_->status()));
  }

 private:
  void ReadOutput() {
    absl::StatusOr<int> code = program_->Run([this](std::string_view output, bool /*error*/) {
      Update([output](Screen& screen) { screen.Print(output); });
    });
    const std::lock_guard lock(mutex_);
    exit_code_.emplace(std::move(code));
    changed_.notify_all();
    ended_.Set();
  }

  const api::ContainerClient agent_;
  api::ProgramOptions options_;
  const std::unique_ptr<api::RemoteProgram> program_;
  std::atomic<size_t> unsent_bytes_ = 0;
  Event ended_;
  std::condition_variable changed_;
  std::mutex mutex_;  // guards the next four
  Screen screen_;
  bool dirty_ = true;
  std::optional<absl::StatusOr<int>> exit_code_;
  bool end_reported_ = false;
  WorkerPool writer_;  // A write blocks while the program does not read.
  std::thread reader_;
};

namespace {

absl::StatusOr<Screen::Size> SizeIn(const Call& call) {
  KEELSON_TRY_VALUE(rows, call.Number("rows", 5, 200));
  KEELSON_TRY_VALUE(columns, call.Number("columns", 20, 500));
  return Screen::Size{static_cast<int>(rows), static_cast<int>(columns)};
}

absl::StatusOr<control::TaskLocation> TaskNamedIn(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(context, call.Reading());
  for (const control::TaskLocation& task : control::LocateTasks(context.snapshot->view, app)) {
    if (task.allocation.str() == call.arguments().TextOf("task")) return task;
  }
  return absl::NotFoundError("the container no longer exists");
}

void ApplyInput(const JsonValue& event, Screen& screen) {
  if (event.Find("text") != nullptr) return screen.Type(event.TextOf("text"));
  if (event.Find("scroll") != nullptr)
    return screen.Scroll(static_cast<int16_t>(event.IntOf("scroll")));
  screen.Press({.symbol = static_cast<uint32_t>(event.IntOf("symbol")),
                .shift = event.BoolOf("shift"),
                .control = event.BoolOf("control"),
                .alt = event.BoolOf("alt")});
}

}  // namespace

int64_t Terminals::Add(const std::shared_ptr<Terminal>& terminal) {
  const std::lock_guard lock(mutex_);
  std::erase_if(open_, [](const auto& entry) { return entry.second.expired(); });
  open_[++last_id_] = terminal;
  return last_id_;
}

std::shared_ptr<Terminal> Terminals::Find(int64_t id) {
  const std::lock_guard lock(mutex_);
  const auto found = open_.find(id);
  return found == open_.end() ? nullptr : found->second.lock();
}

absl::StatusOr<Stream> TerminalStream(Call& call) {
  KEELSON_TRY_VALUE(size, SizeIn(call));
  KEELSON_TRY_VALUE(task, TaskNamedIn(call));
  KEELSON_TRY_VALUE(hosts, call.backend().session.Hosts());
  if (const absl::Status reached = hosts->Reach(task.host, absl::Seconds(3)); !reached.ok())
    return control::Refused(reached);
  const api::ProgramOptions options{
      .container = task.container,
      .words = {"sh", "-c", kShell},
      .terminal = true,
      .input = true,
      .user = call.arguments().TextOf("user"),
      // The description of xterm has sequences that libtsm lacks, such as that for repetition.
      .environment = {"TERM=screen-256color"}};
  const auto terminal = std::make_shared<Terminal>(*hosts, task.host, options, size);
  const int64_t id = call.backend().terminals.Add(terminal);
  return Stream([terminal, id,
                 &console = call.backend().session.invocation()]() -> std::optional<std::string> {
    std::optional<JsonObject> frame = terminal->NextFrame(console);
    if (!frame) return std::nullopt;
    return frame->Int("id", id).Done() + "\n";
  });
}

Result TerminalInputCall(Call& call) {
  KEELSON_TRY_VALUE(id, call.Number("id", 1));
  const std::shared_ptr<Terminal> terminal = call.backend().terminals.Find(id);
  if (terminal == nullptr) return absl::NotFoundError("the terminal is closed");
  if (call.arguments().Find("rows") != nullptr) {
    KEELSON_TRY_VALUE(size, SizeIn(call));
    terminal->Resize(size);
  }
  const bool accepted = terminal->Update([&call](Screen& screen) {
    for (const JsonValue& event : call.arguments().ItemsOf("events")) ApplyInput(event, screen);
  });
  if (!accepted)
    return absl::ResourceExhaustedError(
        "the input was dropped, because the program does not read it");
  return JsonObject();
}

}  // namespace keelson::kvctl::ui
