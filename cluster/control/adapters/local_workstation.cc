#include "cluster/control/adapters/local_workstation.h"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/json_value.h"
#include "cluster/control/adapters/offload.h"
#include "cluster/engine/tool.h"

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

model::Millis MillisOf(const std::string& time) {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, time, &parsed, nullptr)) return 0;
  return std::max<model::Millis>(absl::ToUnixMillis(parsed), 0);
}

// Returns the value of --file, which is empty for Docker's default.
std::string DockerfileOf(const compose::BuildSpec& spec) {
  if (spec.dockerfile_inline) return "-";
  const bool is_relative = !spec.dockerfile.empty() && spec.dockerfile[0] != '/';
  if (is_relative && spec.context.starts_with('/')) {
    return absl::StrCat(spec.context, "/", spec.dockerfile);
  }
  return spec.dockerfile;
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

}  // namespace

Words BuildCommand(const compose::Build& build, const BuildOptions& options) {
  const compose::BuildSpec& spec = build.spec;
  Words words = {"docker", "build", "--tag", build.image};
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {flag, value});
  };
  for (const std::string& tag : spec.tags) add("--tag", tag);
  add("--file", DockerfileOf(spec));
  for (const auto& [name, value] : spec.args) add("--build-arg", absl::StrCat(name, "=", value));
  for (const std::string& argument : options.arguments) add("--build-arg", argument);
  for (const auto& [name, value] : spec.labels) add("--label", absl::StrCat(name, "=", value));
  for (const std::string& image : spec.cache_from) add("--cache-from", image);
  for (const auto& [name, list] : spec.extra_hosts) {
    for (const std::string& address : list.addresses) {
      add("--add-host", absl::StrCat(name, ":", address));
    }
  }
  for (const auto& [name, limit] : spec.ulimits) {
    add("--ulimit", absl::StrCat(name, "=", limit.soft, ":", limit.hard));
  }
  add("--network", spec.network);
  add("--target", spec.target);
  if (spec.shm_size) add("--shm-size", std::to_string(*spec.shm_size));
  add("--platform", options.platform);
  if (spec.no_cache || options.no_cache) words.emplace_back("--no-cache");
  if (spec.pull || options.pull) words.emplace_back("--pull");
  if (options.quiet) words.emplace_back("--quiet");
  words.push_back(spec.context);
  return words;
}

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
  return Offload(client_, [path]() -> absl::StatusOr<std::string> {
    std::ifstream in(path, std::ios::binary);
    std::ostringstream bytes;
    bytes << in.rdbuf();
    if (!in) return absl::NotFoundError(absl::StrCat(path, ": the file can no longer be read"));
    return bytes.str();
  });
}

Future<std::string> LocalWorkstation::EnginePlatform() {
  return Offload(client_, [this]() -> absl::StatusOr<std::string> {
    const auto engine = FindEngine();
    if (!engine.ok()) return engine.status();
    return engine->platform;
  });
}

Future<KnownImage> LocalWorkstation::InspectImage(std::string name) {
  return Offload(client_, [this, name]() -> absl::StatusOr<KnownImage> {
    if (const auto engine = FindEngine(); !engine.ok()) return engine.status();
    const auto image = QueryDocker({"docker", "image", "inspect", "--format", "{{json .}}", name});
    if (!image.ok()) return image.status();
    const JsonValue* const metadata = image->Find("Metadata");
    const std::string tagged = metadata != nullptr ? metadata->TextOf("LastTagTime") : "";
    return KnownImage{.reference = image->TextOf("Id"),
                      .since = std::max(MillisOf(tagged), MillisOf(image->TextOf("Created")))};
  });
}

Future<Done> LocalWorkstation::BuildImage(compose::Build build, BuildOptions options,
                                          OutputCallback output) {
  return Offload(client_, [=, this]() -> absl::StatusOr<Done> {
    const auto found = FindEngine();
    if (!found.ok()) return found.status();
    engine::ToolOptions tool{.input = build.spec.dockerfile_inline.value_or("")};
    if (!found->defaults_to_buildkit && buildkit_ == BuildKit::kEnable) {
      tool.variables = {"DOCKER_BUILDKIT=1"};
    }
    return RunDocker(BuildCommand(build, options), output, std::move(tool));
  });
}

Future<Done> LocalWorkstation::PushImage(std::string name, OutputCallback output) {
  return Offload(client_, [=] { return RunDocker({"docker", "push", name}, output); });
}

}  // namespace keelson::control
