// ui: serves the web console.
#include <sys/wait.h>
#include <unistd.h>

#include <ostream>
#include <thread>

#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/os.h"
#include "base/spawn.h"
#include "base/try.h"
#include "kvctl/ui/console.h"
#include "kvctl/ui/terminals.h"

namespace keelson::kvctl {
namespace {

// Other users of the machine can read a command line. The browser therefore gets the token through
// a private file that redirects to the console.
class BrowserLauncher {
 public:
  explicit BrowserLauncher(const Invocation& invocation) : invocation_(invocation) {}
  ~BrowserLauncher() {
    if (file_) unlink(file_->c_str());
  }
  BrowserLauncher(const BrowserLauncher&) = delete;
  BrowserLauncher& operator=(const BrowserLauncher&) = delete;

  absl::Status Open(const std::string& url) {
    if (!Variable("BROWSER") && !Variable("DISPLAY") && !Variable("WAYLAND_DISPLAY"))
      return absl::FailedPreconditionError("this session has no display");
    file_ =
        absl::StrCat(Variable("XDG_RUNTIME_DIR").value_or("/tmp"), "/kvctl-ui-", getpid(), ".html");
    KEELSON_TRY(WriteFileAtomically(
        *file_,
        absl::StrCat("<!doctype html><meta http-equiv=refresh content=\"0;url=", url, "\">\n"),
        {.durable = false}));
    const std::string program = Variable("BROWSER").value_or(os::kUrlOpener);
    // In a session of its own, the browser survives Ctrl-C.
    const Spawner spawner({program, *file_},
                          {.output = STDERR_FILENO, .group = SpawnOptions::Group::kNewSession});
    pid_t child = 0;
    if (const int error = spawner.Start(&child)) return SpawnError(program, error);
    std::thread([child] { waitpid(child, nullptr, 0); }).detach();
    return absl::OkStatus();
  }

 private:
  std::optional<std::string> Variable(const std::string& name) const {
    const auto& all = invocation_.environment().all_variables;
    const auto found = all.find(name);
    if (found == all.end() || found->second.empty()) return std::nullopt;
    return found->second;
  }

  const Invocation& invocation_;
  std::optional<std::string> file_;
};

void ServeUntilInterrupted(Invocation& invocation, const std::string& url) {
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  invocation.writer().Show({.plain = url + "\n", .json = JsonObject().Text("url", url).Done()});
  invocation.out().flush();
  invocation.err() << "This address signs in one browser. Ctrl-C stops the console.\n";
  BrowserLauncher browser(invocation);
  if (!invocation.flags().Bool("no-browser")) {
    if (const absl::Status opened = browser.Open(url); !opened.ok())
      invocation.err() << "No browser was opened: " << opened.message() << "\n";
  }
  while (!interrupted.Wait(absl::Hours(1))) continue;
}

ExitCode RunUi(Invocation& invocation) {
  const int64_t requested = invocation.flags().Int("port");
  if (requested < 0 || requested > UINT16_MAX)
    return invocation.Misused("--port must be between 0 and 65535");
  Session session(invocation);
  control::Context context = session.context();
  context.on_progress = nullptr;
  ui::SnapshotCache snapshots(context);
  // A user without permissions for applications can still work with keys.
  if (const auto first = snapshots.Get(); !first.ok() && !absl::IsPermissionDenied(first.status()))
    return invocation.Report(first.status());
  ui::Terminals terminals;
  const ui::Backend backend{session, context, snapshots, terminals};
  ui::Console console(backend);
  ui::HttpServer server(
      [&console](const ui::HttpRequest& request) { return console.Handle(request); });
  KVCTL_TRY_VALUE(invocation, port, server.Listen(static_cast<uint16_t>(requested)));
  ServeUntilInterrupted(invocation,
                        absl::StrCat("http://127.0.0.1:", port, "/#token=", console.token()));
  return kOk;
}

}  // namespace

std::vector<Command> UiCommands() {
  return {
      {.name = "ui",
       .summary = "Open the web console in a browser",
       .details =
           R"(The console shows hosts, applications, logs, volumes, routes and keys. It listens on 127.0.0.1,
acts with your identity and permissions, and runs until Ctrl-C. The printed address contains a
token that signs in one browser. The variable BROWSER selects another browser than the default.
)",
       .examples = R"(  kvctl ui
  kvctl ui --no-browser --port 8377           on a server, for ssh -L 8377:127.0.0.1:8377
)",
       .flags = {{.name = "port",
                  .kind = FlagSpec::Kind::kInt,
                  .value_name = "PORT",
                  .help = "port to listen on; 0 selects a free one",
                  .fallback = "0"},
                 {.name = "no-browser", .help = "only print the address", .fallback = "false"}},
       .run = RunUi}};
}

}  // namespace keelson::kvctl
