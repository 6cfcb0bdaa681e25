// template: keeps a file in step with keys and the registry.
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/bounded_read.h"
#include "base/signal_names.h"
#include "base/subprocess.h"
#include "base/text_file.h"
#include "base/try.h"
#include "cluster/compose/units.h"
#include "cluster/registry/live_file.h"
#include "cluster/registry/template.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/cli/text_input.h"
#include "kvctl/services/commands.h"
#include "kvctl/services/live_sources.h"

namespace keelson::kvctl {
namespace {

// The path reaches the shell as an argument, never as a part of the script.
absl::Status RunScriptOn(const std::string& script, const std::string& path) {
  const std::string text =
      "exec >&2\n" +
      absl::StrReplaceAll(script, {{"\"{}\"", "\"$1\""}, {"'{}'", "\"$1\""}, {"{}", "\"$1\""}});
  KEELSON_TRY_VALUE(ran, RunSubprocess({"sh", "-c", text, "sh", path},
                                       {.inherit_errors = true, .timeout = absl::Seconds(30)}));
  if (ran.end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  return absl::AbortedError(ran.end == SubprocessResult::End::kKilled
                                ? "the command did not end within 30 s"
                                : "the command exited with an error");
}

absl::Status SignalProcessIn(const std::string& pid_file, int signal) {
  KEELSON_TRY_VALUE(text, ReadInputFile(pid_file));
  pid_t process = 0;
  if (!absl::SimpleAtoi(text, &process) || process < 1)
    return absl::AbortedError(pid_file + " has no process id");
  if (::kill(process, signal) == 0) return absl::OkStatus();
  return absl::AbortedError(absl::StrCat("process ", process, " of ", pid_file, ": ",
                                         std::generic_category().message(errno)));
}

absl::Status ReadFileActions(const ParsedFlags& flags, registry::LiveFile& file) {
  const std::filesystem::path path = file.path;
  if (const std::string script = flags.String("check"); flags.Given("check")) {
    if (!absl::StrContains(script, "{}"))
      return absl::InvalidArgumentError(
          "--check must name the new file as {}, such as 'nginx -t -c {}'");
    file.check = [=](const std::string& name) {
      return RunScriptOn(script, path.parent_path() / name);
    };
  }
  if (flags.Given("reload"))
    file.reload = std::bind_front(RunScriptOn, flags.String("reload"), file.path);
  if (!flags.Given("signal") && !flags.Given("pid-file")) return absl::OkStatus();
  const auto signal = SignalNamed(flags.String("signal"));
  if (!signal) return absl::InvalidArgumentError(absl::StrCat("--signal must be ", kSignalNames));
  if (file.reload || !flags.Given("pid-file"))
    return absl::InvalidArgumentError("give either --reload, or --signal with --pid-file");
  file.reload = std::bind_front(SignalProcessIn, flags.String("pid-file"), *signal);
  return absl::OkStatus();
}

// A file that exists keeps its mode and its owner, and a symbolic link stays one.
absl::StatusOr<registry::LiveFile> ReadLiveFile(const ParsedFlags& flags) {
  std::error_code error;
  registry::LiveFile file{std::filesystem::weakly_canonical(
                              std::filesystem::absolute(flags.arguments()[1], error), error),
                          {.mode = 0644}};
  if (error) return absl::InvalidArgumentError(flags.arguments()[1] + ": " + error.message());
  if (struct stat facts{}; ::stat(file.path.c_str(), &facts) == 0) {
    if (!S_ISREG(facts.st_mode) ||
        std::filesystem::equivalent(flags.arguments()[0], file.path, error))
      return absl::InvalidArgumentError(file.path +
                                        " must be a regular file other than the template");
    file.options = {facts.st_mode & 0777, AtomicFileOptions::Owner{facts.st_uid, facts.st_gid}};
  }
  KEELSON_TRY(ReadFileActions(flags, file));
  if (!flags.Given("mode")) return file;
  file.options.mode = compose::ParseMode(flags.String("mode"));
  if (!file.options.mode || *file.options.mode > 0777)
    return absl::InvalidArgumentError("--mode must be octal, such as 0640");
  // The content may be current already. If the file is missing, it is created with this mode.
  ::chmod(file.path.c_str(), *file.options.mode);
  return file;
}

absl::StatusOr<registry::Template> ReadTemplate(const Invocation& invocation) {
  const std::string& name = invocation.arguments()[0];
  KEELSON_TRY_VALUE(bytes, ReadInput(name, invocation.in()));
  const auto text = TextOfFile(std::move(bytes), InnerSpaces::kKeep);
  auto parsed = text.ok() ? registry::Template::Parse(*text) : text.status();
  if (parsed.ok()) return parsed;
  return absl::InvalidArgumentError(absl::StrCat(NameOfInput(name), parsed.status().message()));
}

absl::StatusOr<std::string> RenderFrom(const registry::Template& source,
                                       const LiveSources& sources) {
  return source.Render(sources.keys().values(), registry::CatalogOf(sources.keys().view()));
}

// Every ten seconds, a failure is retried and a changed or deleted file is written again.
ExitCode KeepFile(Invocation& invocation, const registry::Template& source,
                  const registry::LiveFile& file, LiveSources& sources) {
  std::optional<absl::StatusOr<std::string>> attempted;
  absl::Time due = absl::Now();
  for (absl::StatusOr<bool> changed = true;;
       changed = sources.Poll(invocation.flags().Duration("wait"))) {
    if (!changed.ok()) return sources.Conclude(changed.status());
    if (!sources.keys().is_complete() || (!*changed && absl::Now() < due)) continue;
    const auto content = RenderFrom(source, sources);
    if (std::exchange(attempted, content) == std::optional(content) && absl::Now() < due) continue;
    const auto updated = content.ok() ? file.Update(*content) : content.status();
    due = absl::Now() + absl::Seconds(10);
    if (updated.value_or(true))
      invocation.err() << file.path << ": "
                       << (updated.ok() ? "updated" : updated.status().message()) << std::endl;
    if (invocation.flags().Bool("once")) return updated.ok() ? kOk : kFailed;
  }
}

ExitCode RunTemplate(Invocation& invocation) {
  using Registry = registry::WatchedKeys::Registry;
  KVCTL_PARSE_VALUE(invocation, source, ReadTemplate(invocation));
  const bool prints = invocation.arguments().size() == 1;
  for (const char* flag : {"check", "reload", "signal", "pid-file", "mode", "wait"}) {
    if (prints && invocation.flags().Given(flag))
      return invocation.Misused(absl::StrCat("--", flag, " needs a FILE to write"));
  }
  KVCTL_PARSE_VALUE(invocation, file,
                    prints ? registry::LiveFile() : ReadLiveFile(invocation.flags()));
  LiveSources sources(invocation,
                      {source.ranges, source.uses_registry ? Registry::kWith : Registry::kWithout});
  KVCTL_TRY(invocation, sources.Start());
  if (!prints) return KeepFile(invocation, source, file, sources);
  const auto content = RenderFrom(source, sources);
  if (!content.ok())
    return invocation.Report(client::WithOutcome(content.status(), client::Outcome::kFailed));
  invocation.out() << *content;
  return kOk;
}

}  // namespace

std::vector<Command> TemplateCommands() {
  using Kind = FlagSpec::Kind;
  return {
      {.name = "template",
       .arguments = "TEMPLATE [FILE]",
       .summary = "Render a file from keys and the registry, and keep it current",
       .details =
           R"(After each change, the command checks the new file, replaces FILE atomically, and reloads its
program. If the check fails, FILE stays as it is. Without FILE, the command prints the result once.
The language is Mustache:

  maxconn {{key /config/maxconn}}
  {{#service web}}
  server web{{index}} {{published_address}}:{{published_port}}
  {{/service web}}
)",
       .examples = R"(  kvctl template haproxy.tmpl
  kvctl template haproxy.tmpl haproxy.cfg --check 'haproxy -c -f {}' --signal USR2 --pid-file pid
)",
       .flags = {{"check", Kind::kString, "COMMAND", "Check the new file, which {} stands for"},
                 {"reload", Kind::kString, "COMMAND", "Run this after the file has changed"},
                 {"pid-file", Kind::kString, "FILE", "Signal this process instead"},
                 {"signal", Kind::kString, "NAME", "The signal for --pid-file", "HUP"},
                 {"mode", Kind::kString, "MODE",
                  "The file's permissions (default: as before, or 0644)"},
                 {"wait", Kind::kDuration, "TIME", "Gather changes for this long", "100ms"},
                 {"once", Kind::kBool, "", "Write the file once, and exit"}},
       .min_arguments = 1,
       .max_arguments = 2,
       .run = RunTemplate}};
}

}  // namespace keelson::kvctl
