#include "cluster/drivers/engine/exec_api.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::engine {
namespace {

Request StartExecRequest(const std::string& exec, bool terminal) {
  const JsonValue body =
      JsonValue::Object({{"Detach", JsonValue::Bool(false)}, {"Tty", JsonValue::Bool(terminal)}});
  return {.method = "POST", .path = absl::StrCat("/exec/", exec, "/start"), .body = ToJson(body)};
}

Operation<client::Done> Resize(const std::string& path, TerminalSize size) {
  return Command(
      {.method = "POST",
       .path = path + "/resize",
       .query = {{"h", std::to_string(size.rows)}, {"w", std::to_string(size.columns)}}});
}

}  // namespace

Operation<std::string> CreateExec(const std::string& container, const ExecOptions& options) {
  JsonValue body = JsonValue::Object({{"AttachStdout", JsonValue::Bool(true)},
                                      {"AttachStderr", JsonValue::Bool(true)},
                                      {"Cmd", JsonValue::Texts(options.command)}});
  if (options.user) body.Set("User", JsonValue::Text(*options.user));
  if (options.privileged) body.Set("Privileged", JsonValue::Bool(true));
  if (options.working_directory) {
    body.Set("WorkingDir", JsonValue::Text(*options.working_directory));
  }
  if (!options.environment.empty()) body.Set("Env", JsonValue::Texts(options.environment));
  if (options.input) body.Set("AttachStdin", JsonValue::Bool(true));
  if (options.terminal) body.Set("Tty", JsonValue::Bool(true));
  return Query({.method = "POST",
                .path = absl::StrCat("/containers/", container, "/exec"),
                .body = ToJson(body)},
               [](const JsonValue& created) { return created.TextOf("Id"); });
}

Operation<std::string> RunExec(const std::string& exec, absl::Duration timeout) {
  Request request = StartExecRequest(exec, /*terminal=*/false);
  request.timeout = timeout;
  return OutputQuery(std::move(request));
}

Operation<std::optional<int64_t>> InspectExec(const std::string& exec) {
  return Query({.path = absl::StrCat("/exec/", exec, "/json")},
               [](const JsonValue& inspected) -> std::optional<int64_t> {
                 if (Field(inspected, "ExitCode").is_null()) return std::nullopt;
                 return inspected.IntOf("ExitCode");
               });
}

Operation<std::optional<int64_t>> FindExecProcess(const std::string& exec) {
  return Query({.path = absl::StrCat("/exec/", exec, "/json")},
               [](const JsonValue& inspected) -> std::optional<int64_t> {
                 const int64_t process = inspected.IntOf("Pid");
                 if (process <= 1 || !Field(inspected, "ExitCode").is_null()) return std::nullopt;
                 return process;
               });
}

absl::StatusOr<Docker::Stream> AttachToExec(const Docker& docker, const std::string& exec,
                                            const ExecOptions& options) {
  return docker.Hijack(StartExecRequest(exec, options.terminal));
}

absl::StatusOr<Docker::Stream> AttachToContainer(const Docker& docker, const std::string& container,
                                                 Input input) {
  return docker.Hijack({.method = "POST",
                        .path = absl::StrCat("/containers/", container, "/attach"),
                        .query = {{"logs", "1"},
                                  {"stream", "1"},
                                  {"stdin", input == Input::kOpen ? "1" : "0"},
                                  {"stdout", "1"},
                                  {"stderr", "1"}}});
}

Operation<client::Done> ResizeExec(const std::string& exec, TerminalSize size) {
  return Resize("/exec/" + exec, size);
}

Operation<client::Done> ResizeContainer(const std::string& container, TerminalSize size) {
  return Resize("/containers/" + container, size);
}

}  // namespace keelson::engine
