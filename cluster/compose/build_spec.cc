#include "cluster/compose/build_spec.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/paths.h"
#include "cluster/model/codec.h"

namespace keelson::compose {
namespace {

constexpr std::string_view kServiceContext = "service:";

// Returns the entry `name` of a top-level section, or null.
const JsonValue* FindDefinition(const Project& project, const char* section,
                                const std::string& name) {
  const JsonValue* const all = project.model.Find(section);
  return all != nullptr ? all->Find(name) : nullptr;
}

// Follows the `service:` contexts from the last service of `chain`.
absl::Status CheckServiceContexts(const Project& project, std::vector<std::string> chain) {
  const JsonValue* const service = FindDefinition(project, "services", chain.back());
  const JsonValue* const build = service != nullptr ? service->Find("build") : nullptr;
  if (build == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat(
        "additional_contexts: ", chain.back(),
        service != nullptr ? " has no `build`" : " is not a service, or its profile is off"));
  }
  if (absl::c_count(chain, chain.back()) > 1) {
    return absl::InvalidArgumentError(absl::StrCat(
        "additional_contexts: the images depend on each other: ", absl::StrJoin(chain, " -> ")));
  }
  for (const auto& [name, context] : build->MembersOf("additional_contexts")) {
    if (!context.text.starts_with(kServiceContext)) continue;
    chain.push_back(context.text.substr(kServiceContext.size()));
    if (absl::Status status = CheckServiceContexts(project, chain); !status.ok()) return status;
    chain.pop_back();
  }
  return absl::OkStatus();
}

// REQUIRES: CheckServiceContexts has passed.
void ResolveBuildLocations(const Project& project, BuildSpec& spec) {
  const auto make_absolute = [&project](std::string& path) {
    if (path.starts_with('.')) path = PathFrom(project.directory, path);
  };
  make_absolute(spec.context);
  for (auto& [id, path] : spec.ssh) make_absolute(path);
  for (auto& [name, context] : spec.additional_contexts) {
    make_absolute(context);
    if (!context.starts_with(kServiceContext)) continue;
    const std::string other = context.substr(kServiceContext.size());
    const std::string image = FindDefinition(project, "services", other)->TextOf("image");
    context = "docker-image://" + (image.empty() ? absl::StrCat(project.name, "-", other) : image);
    spec.context_services.push_back(other);
  }
}

// As in Compose, a secret whose variable is not set is empty.
absl::StatusOr<BuildSecret> ReadBuildSecret(const Project& project, const JsonValue& use) {
  const std::string name = use.TextOf("source");
  const JsonValue* const definition = FindDefinition(project, "secrets", name);
  if (definition == nullptr) {
    return absl::InvalidArgumentError(absl::StrCat("secrets: there is no secret \"", name,
                                                   "\"; define it under the top-level `secrets`"));
  }
  BuildSecret secret{.id = use.TextOf("target", name)};
  if (const std::string file = definition->TextOf("file"); !file.empty()) {
    secret.file = PathFrom(project.directory, file);
  }
  const auto content = project.contents.find("secrets." + name);
  if (content != project.contents.end()) secret.content = content->second;
  return secret;
}

}  // namespace

void Describe(model::Fields<BuildSpec>& field) {
  field("context", &BuildSpec::context);
  field("dockerfile", &BuildSpec::dockerfile);
  field("dockerfile_inline", &BuildSpec::dockerfile_inline);
  field("args", &BuildSpec::args);
  field("labels", &BuildSpec::labels);
  field("cache_from", &BuildSpec::cache_from);
  field("no_cache", &BuildSpec::no_cache);
  field("pull", &BuildSpec::pull);
  field("network", &BuildSpec::network);
  field("target", &BuildSpec::target);
  field("shm_size", &BuildSpec::shm_size);
  field("extra_hosts", &BuildSpec::extra_hosts);
  field("tags", &BuildSpec::tags);
  field("platforms", &BuildSpec::platforms);
  field("ulimits", &BuildSpec::ulimits);
  field("additional_contexts", &BuildSpec::additional_contexts);
  field("ssh", &BuildSpec::ssh);
  field("cache_to", &BuildSpec::cache_to);
  field("no_cache_filter", &BuildSpec::no_cache_filter);
  field("entitlements", &BuildSpec::entitlements);
  field("privileged", &BuildSpec::privileged);
  field("provenance", &BuildSpec::provenance);
  field("sbom", &BuildSpec::sbom);
}

absl::StatusOr<BuildSpec> ReadBuildSpec(const Project& project, const std::string& service,
                                        const JsonValue& section) {
  auto spec = model::Decode<BuildSpec>(section);
  if (!spec.ok()) return spec;
  if (absl::Status status = CheckServiceContexts(project, {service}); !status.ok()) return status;
  ResolveBuildLocations(project, *spec);
  for (const JsonValue& use : section.ItemsOf("secrets")) {
    auto secret = ReadBuildSecret(project, use);
    if (!secret.ok()) return secret.status();
    spec->secrets.push_back(*std::move(secret));
  }
  spec->service_platform = FindDefinition(project, "services", service)->TextOf("platform");
  return spec;
}

}  // namespace keelson::compose
