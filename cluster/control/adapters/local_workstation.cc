#include "cluster/control/adapters/local_workstation.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/bounded_read.h"
#include "base/json_value.h"
#include "base/try.h"
#include "cluster/control/adapters/build_command.h"
#include "cluster/control/adapters/offload.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/tool.h"

namespace keelson::control {
namespace {

using Words = std::vector<std::string>;

absl::StatusOr<JsonValue> QueryDocker(const Words& words) {
  std::string output;
  const absl::Status status = engine::RunTool(words, {.take =
                                                          [&output](std::string_view part) {
                                                            output.append(part);
                                                            return true;
                                                          },
                                                      .timeout = absl::Seconds(30)});
  if (!status.ok()) return status;
  return ParseJson(output);
}

bool HasBuildx() {
  return engine::RunTool({"docker", "buildx", "version"}, {.timeout = absl::Seconds(30)}).ok();
}

absl::StatusOr<Done> RunDocker(const Words& words, const OutputCallback& output,
                               engine::ToolOptions options = {}) {
  options.shows_errors = true;
  options.take = [&output](std::string_view part) {
    output(part);
    return true;
  };
  return DoneIfOk(engine::RunTool(words, options));
}

// Returns the builder's error, and the last lines of the failed step. Those begin with its number,
// as its last one does: "#5 ERROR: ...".
std::string CauseOfFailedBuild(const std::string& output) {
  constexpr size_t kMaxLines = 10;
  const Words lines = absl::StrSplit(output, '\n', absl::SkipWhitespace());
  std::string cause;
  Words step;
  for (auto line = lines.begin(); line != lines.end(); ++line) {
    if (line->starts_with("ERROR") || !cause.starts_with("ERROR")) cause = *line;
    const std::string number = line->substr(0, line->find(' ') + 1);
    if (!line->starts_with('#') || !line->starts_with(number + "ERROR")) continue;
    step.clear();
    std::copy_if(lines.begin(), line, std::back_inserter(step),
                 [&number](const std::string& one) { return one.starts_with(number); });
  }
  for (size_t i = step.size() - std::min(step.size(), kMaxLines); i < step.size(); ++i)
    absl::StrAppend(&cause, "\n", step[i]);
  return cause;
}

// BuildKit writes its progress to the standard error. On a terminal, it redraws that itself.
absl::StatusOr<Done> RunBuild(Words words, const OutputCallback& output, bool is_quiet,
                              engine::ToolOptions options) {
  constexpr size_t kKeptBytes = 4096;
  if (is_quiet || isatty(STDERR_FILENO) == 1) return RunDocker(words, output, std::move(options));
  words.insert(words.begin(), {"/bin/sh", "-c", R"(exec "$@" 2>&1)", "sh"});
  std::string tail;
  const auto keep = [&](std::string_view part) {
    output(part);
    tail.append(part);
    tail.erase(0, tail.size() - std::min(tail.size(), kKeptBytes));
  };
  if (RunDocker(words, keep, std::move(options)).ok()) return Done();
  // The output may be silenced, or go to a file.
  return absl::FailedPreconditionError("docker failed: " + CauseOfFailedBuild(tail));
}

}  // namespace

absl::StatusOr<LocalWorkstation::Engine> LocalWorkstation::DetectEngine() {
  constexpr int kFirstWithBuildKitByDefault = 23;
  const auto version = QueryDocker({"docker", "version", "--format", "{{json .}}"});
  if (absl::IsNotFound(version.status())) {
    return absl::FailedPreconditionError(
        "images are built by Docker's command line, and there is no `docker` here: install it, or "
        "build elsewhere and push to a registry");
  }
  if (!version.ok()) return version.status();
  Engine engine;
  if (const JsonValue* const server = version->Find("Server")) {
    engine.platform = absl::StrCat(server->TextOf("Os"), "/", server->TextOf("Arch"));
  }
  if (const JsonValue* const client = version->Find("Client")) {
    int major = 0;
    const std::string text = client->TextOf("Version");
    engine.defaults_to_buildkit = !absl::SimpleAtoi(text.substr(0, text.find('.')), &major) ||
                                  major >= kFirstWithBuildKitByDefault;
  }
  return engine;
}

absl::StatusOr<LocalWorkstation::Engine> LocalWorkstation::FindEngine() {
  const std::lock_guard lock(mutex_);
  if (!engine_) engine_ = DetectEngine();
  return *engine_;
}

Future<std::string> LocalWorkstation::ReadFile(std::string path) {
  return Offload(client_, [path] { return ReadInputFile(path); });
}

Future<std::string> LocalWorkstation::EnginePlatform() {
  return Offload(client_, [this]() -> absl::StatusOr<std::string> {
    KEELSON_TRY_VALUE(engine, FindEngine());
    return engine.platform;
  });
}

Future<KnownImage> LocalWorkstation::InspectImage(std::string name) {
  return Offload(client_, [this, name]() -> absl::StatusOr<KnownImage> {
    if (const auto engine = FindEngine(); !engine.ok()) return engine.status();
    KEELSON_TRY_VALUE(json,
                      QueryDocker({"docker", "image", "inspect", "--format", "{{json .}}", name}));
    const engine::Image image = engine::ReadImage(json);
    KnownImage known{.reference = image.id, .since = absl::ToUnixMillis(image.named_at)};
    if (!image.fingerprint.empty()) known.fingerprint = image.fingerprint;
    if (!image.platform.empty()) known.platforms = {image.platform};
    return known;
  });
}

Future<Done> LocalWorkstation::BuildImage(compose::Build build, BuildOptions options,
                                          OutputCallback output) {
  return Offload(client_, [=, this]() -> absl::StatusOr<Done> {
    KEELSON_TRY_VALUE(found, FindEngine());
    const bool buildx = UsesBuildxKeys(build.spec) && found.defaults_to_buildkit && HasBuildx();
    KEELSON_TRY_VALUE(command,
                      MakeBuildCommand(build, options,
                                       buildx ? DockerBuilder::kBuildx : DockerBuilder::kBuiltIn));
    for (const std::string& warning : command.warnings) {
      output(absl::StrCat(build.service, ": ", warning, "\n"));
    }
    engine::ToolOptions tool{.input = build.spec.dockerfile_inline.value_or(""),
                             .variables = command.variables};
    if (!found.defaults_to_buildkit && buildkit_ == BuildKit::kEnable) {
      tool.variables.emplace_back("DOCKER_BUILDKIT=1");
    }
    return RunBuild(command.words, output, options.quiet, std::move(tool));
  });
}

Future<Done> LocalWorkstation::PushImage(std::string name, OutputCallback output) {
  return Offload(client_, [=] { return RunDocker({"docker", "push", name}, output); });
}

}  // namespace keelson::control
