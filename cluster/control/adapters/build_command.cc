#include "cluster/control/adapters/build_command.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace keelson::control {
namespace {

// A flag that only Buildx has.
struct BuildxFlag {
  const char* key = "";
  const char* flag = "";
  std::string value = {};
  bool is_required = false;  // Without it the image would have other content.
};

std::vector<BuildxFlag> BuildxFlagsOf(const compose::BuildSpec& spec) {
  std::vector<BuildxFlag> flags;
  for (const auto& [name, context] : spec.additional_contexts) {
    flags.push_back(
        {"additional_contexts", "--build-context", absl::StrCat(name, "=", context), true});
  }
  for (const std::string& stage : spec.no_cache_filter) {
    flags.push_back({"no_cache_filter", "--no-cache-filter", stage, true});
  }
  for (const std::string& cache : spec.cache_to) flags.push_back({"cache_to", "--cache-to", cache});
  for (const std::string& one : spec.entitlements)
    flags.push_back({"entitlements", "--allow", one});
  if (spec.privileged) flags.push_back({"privileged", "--allow", "security.insecure"});
  if (!spec.provenance.empty()) flags.push_back({"provenance", "--provenance", spec.provenance});
  if (!spec.sbom.empty()) flags.push_back({"sbom", "--sbom", spec.sbom});
  return flags;
}

void AddBuildFlag(const char* flag, const std::string& value, BuildCommand& command) {
  if (!value.empty()) command.words.insert(command.words.end(), {flag, value});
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

// The value of --secret is a line of CSV.
std::string CsvField(const std::string& text) {
  if (text.find_first_of(",\"\n") == std::string::npos) return text;
  return absl::StrCat("\"", absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

// The content of a secret never appears among the words, which every local user can read.
void AddBuildCredentials(const compose::BuildSpec& spec, BuildCommand& command) {
  for (const compose::BuildSecret& secret : spec.secrets) {
    const std::string variable = absl::StrCat("KEELSON_BUILD_SECRET_", command.variables.size());
    if (!secret.file) command.variables.push_back(absl::StrCat(variable, "=", secret.content));
    const std::string source = secret.file ? "src=" + *secret.file : "env=" + variable;
    AddBuildFlag("--secret", CsvField("id=" + secret.id) + "," + CsvField(source), command);
  }
  for (const auto& [id, path] : spec.ssh) {
    AddBuildFlag("--ssh", path.empty() ? id : absl::StrCat(id, "=", path), command);
  }
}

void AddCommonBuildFlags(const compose::BuildSpec& spec, const BuildOptions& options,
                         BuildCommand& command) {
  const auto add = [&command](const char* flag, const std::string& value) {
    AddBuildFlag(flag, value, command);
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
  if (spec.no_cache || options.no_cache) command.words.emplace_back("--no-cache");
  if ((spec.pull || options.pull) && spec.context_services.empty()) {
    command.words.emplace_back("--pull");
  } else if (spec.pull || options.pull) {
    command.warnings.emplace_back(
        "base images are not pulled, because no registry has the image of a `service:` context");
  }
  if (options.quiet) command.words.emplace_back("--quiet");
}

}  // namespace

bool UsesBuildxKeys(const compose::BuildSpec& spec) { return !BuildxFlagsOf(spec).empty(); }

absl::StatusOr<BuildCommand> MakeBuildCommand(const compose::Build& build,
                                              const BuildOptions& options, DockerBuilder builder) {
  BuildCommand command{.words = {"docker", "build", "--tag", build.image}};
  AddCommonBuildFlags(build.spec, options, command);
  AddBuildCredentials(build.spec, command);
  for (const BuildxFlag& one : BuildxFlagsOf(build.spec)) {
    const std::string needs = absl::StrCat(
        "build.", one.key, " needs Docker 23 or later with the Buildx plugin on this machine");
    if (builder == DockerBuilder::kBuildx) {
      command.words.push_back(absl::StrCat(one.flag, "=", one.value));
    } else if (one.is_required) {
      return absl::FailedPreconditionError(needs);
    } else if (one.value != "false") {
      command.warnings.push_back(needs + ", and is ignored");
    }
  }
  command.words.insert(command.words.end(), options.flags.begin(), options.flags.end());
  command.words.push_back(build.spec.context);
  return command;
}

}  // namespace keelson::control
