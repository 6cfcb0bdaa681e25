#include "kvctl/apps/image_build.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "cluster/engine/tool.h"

namespace keelson::kvctl {
namespace {

using Words = std::vector<std::string>;

absl::StatusOr<JsonValue> AskDocker(const Words& words) {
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

void AddFile(const compose::Build& build, Words* words) {
  const std::string context = build.options.TextOf("context");
  std::string file = build.options.TextOf("dockerfile");
  if (build.options.Find("dockerfile_inline") != nullptr) {
    file = "-";
  } else if (absl::StartsWith(context, "/") && !file.empty() && file[0] != '/') {
    file = absl::StrCat(context, "/", file);
  }
  if (!file.empty()) words->insert(words->end(), {"--file", file});
}

absl::Status Shown(const Invocation& invocation, const Words& words,
                   engine::ToolOptions options = {}) {
  options.shows_errors = true;
  options.take = [&invocation](std::string_view part) {
    invocation.err() << part << std::flush;
    return true;
  };
  return engine::RunTool(words, options);
}

}  // namespace

Words BuildWords(const compose::Build& build, const BuildOptions& options) {
  const JsonValue& from = build.options;
  Words words = {"docker", "build", "--tag", build.image};
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {flag, value});
  };
  for (const std::string& tag : from.TextsOf("tags")) add("--tag", tag);
  AddFile(build, &words);
  for (const auto& [name, value] : from.MembersOf("args")) {
    add("--build-arg", absl::StrCat(name, "=", value.text));
  }
  for (const std::string& argument : options.arguments) add("--build-arg", argument);
  for (const auto& [name, value] : from.MembersOf("labels")) {
    add("--label", absl::StrCat(name, "=", value.text));
  }
  for (const std::string& image : from.TextsOf("cache_from")) add("--cache-from", image);
  for (const auto& [name, addresses] : from.MembersOf("extra_hosts")) {
    for (const absl::string_view address : absl::StrSplit(addresses.text, ',')) {
      add("--add-host", absl::StrCat(name, ":", address));
    }
  }
  for (const auto& [name, limit] : from.MembersOf("ulimits")) {
    add("--ulimit", absl::StrCat(name, "=", limit.IntOf("soft"), ":", limit.IntOf("hard")));
  }
  add("--network", from.TextOf("network"));
  add("--target", from.TextOf("target"));
  if (from.Find("shm_size") != nullptr) add("--shm-size", from.Find("shm_size")->text);
  add("--platform", options.platform);
  if (from.BoolOf("no_cache") || options.no_cache) words.push_back("--no-cache");
  if (from.BoolOf("pull") || options.pull) words.push_back("--pull");
  if (options.quiet) words.push_back("--quiet");
  words.push_back(from.TextOf("context"));
  return words;
}

absl::StatusOr<LocalEngine> LocalEngine::Find() {
  constexpr int kFirstThatChooses = 23;  // versions of the command line from here on know better
  const auto said = AskDocker({"docker", "version", "--format", "{{json .}}"});
  if (absl::IsNotFound(said.status())) {
    return absl::FailedPreconditionError(
        "images are built by Docker's command line, and there is no `docker` here: install it, or "
        "build elsewhere and push to a registry");
  }
  if (!said.ok()) return said.status();
  LocalEngine engine;
  if (const JsonValue* const server = said->Find("Server")) {
    engine.platform_ = absl::StrCat(server->TextOf("Os"), "/", server->TextOf("Arch"));
  }
  if (const JsonValue* const client = said->Find("Client")) {
    int major = 0;
    const std::string version = client->TextOf("Version");
    engine.needs_to_be_told_ =
        absl::SimpleAtoi(version.substr(0, version.find('.')), &major) && major < kFirstThatChooses;
  }
  return engine;
}

KnownImage LocalEngine::ImageOf(const std::string& name) const {
  const auto image = AskDocker({"docker", "image", "inspect", "--format", "{{json .}}", name});
  if (!image.ok()) return {};
  const JsonValue* const metadata = image->Find("Metadata");
  return {.reference = image->TextOf("Id"),
          .since = std::max(MillisOf(metadata != nullptr ? metadata->TextOf("LastTagTime") : ""),
                            MillisOf(image->TextOf("Created")))};
}

absl::Status LocalEngine::Build(const Invocation& invocation, const compose::Build& build,
                                const BuildOptions& options) const {
  engine::ToolOptions how{.input = build.options.TextOf("dockerfile_inline")};
  const auto& variables = invocation.environment().all_variables;
  if (needs_to_be_told_ && !variables.contains("DOCKER_BUILDKIT")) {
    how.variables = {"DOCKER_BUILDKIT=1"};
  }
  return Shown(invocation, BuildWords(build, options), std::move(how));
}

absl::Status LocalEngine::Push(const Invocation& invocation, const std::string& name) const {
  return Shown(invocation, {"docker", "push", name});
}

}  // namespace keelson::kvctl
