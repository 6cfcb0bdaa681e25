// The verbs about compose files and images.
#include <utility>

#include "kvctl/compose/verb_rows.h"

namespace keelson::kvctl::rows {
namespace {

std::vector<FlagSpec> ConfigFlags() {
  constexpr char kOnlyResolved[] =
      "the project is always printed with its defaults; Docker Compose's own `config` needs no "
      "engine, and can print this form";
  constexpr char kPinnedByUp[] =
      "`up` pins every image to its digest; `pull` prints the digests without deploying them";
  return {
      Choice("format", {"yaml", "json"}, "format of the output"),
      Alias(Value("output-file,o", "FILE", "write to FILE"), "output"),
      Switch("quiet,q", "print only problems"),
      Switch("services", "print only the names of services"),
      Switch("volumes", "print only the names of volumes"),
      Switch("networks", "print only the names of networks"),
      Switch("models", "print only the models"),
      Switch("profiles", "print only the names of profiles"),
      Switch("images", "print only the images"),
      Switch("environment", "print only the variables that the files can use"),
      Value("hash", "SERVICES", "print a hash of the settings of these services; * for all"),
      Switch("no-path-resolution", "keep paths relative"),
      Switch("no-interpolate", "keep variables such as ${NAME} as they are written"),
      Refuse(Switch("no-normalize", kOnlyResolved)),
      Switch("no-consistency", "do not check whether the project could be deployed"),
      Switch("no-env-resolution", "keep `env_file` and `label_file`, and do not read those files"),
      Switch("variables", "print only the variables that the files use, with their defaults"),
      Refuse(Switch("resolve-image-digests", kPinnedByUp)),
      Refuse(Switch("lock-image-digests", kPinnedByUp))};
}

std::vector<FlagSpec> BuildFlags() {
  constexpr char kNoIntermediates[] = "BuildKit has no intermediate containers; omit the flag";
  return {Values("build-arg", "NAME[=VALUE]", "build argument; overrides the compose file"),
          Switch("no-cache", "do not use the build cache"),
          Switch("pull", "pull newer base images"),
          Switch("push", "push the images to their registry afterwards"),
          Switch("quiet,q", "print only errors"),
          Switch("with-dependencies", "also build the images of dependencies"),
          Value("builder", "NAME", "builder of buildx to use"),
          Values("ssh", "ID[=PATH]", "SSH agent or key for the build"),
          Value("provenance", "SETTINGS", "add a provenance attestation"),
          Value("sbom", "SETTINGS", "add an SBOM attestation"),
          Hidden(Choice("progress", {"auto", "tty", "plain", "quiet"}, "as before the verb")),
          Hidden(Switch("force-rm", "keep no intermediate containers, which is always so")),
          Hidden(Switch("parallel", "permit parallel builds; they still run one after another")),
          Hidden(Switch("compress", "compress the context for the classic builder")),
          Hidden(Refuse(Switch("no-rm", kNoIntermediates))),
          Value("memory,m", "BYTES", "memory limit of the classic builder; BuildKit has none"),
          Refuse(Switch("check", "Dockerfiles are only built; run `docker build --check`")),
          Refuse(Switch("print", "no bake file is made; run `docker buildx bake --print`"))};
}

std::vector<ComposeVerb> ImageVerbs() {
  return {{.name = "build",
           .arguments = "[SERVICE...]",
           .summary = "Build images on this machine",
           .note = "The next `up` or `run` sends them to the hosts.",
           .flags = BuildFlags()},
          {.name = "pull",
           .arguments = "[SERVICE...]",
           .summary = "Pull images on the hosts that will run them",
           .flags = {Choice("policy", {"always", "missing"}, "overrides `pull_policy`"),
                     Switch("include-deps", "also pull the images of dependencies"),
                     Switch("ignore-buildable", "skip the services with a `build`"),
                     Switch("ignore-pull-failures", "report failures, but exit with 0"),
                     Switch("quiet,q", "print only errors"),
                     Hidden(Switch("parallel", "pull images in parallel, which is the default")),
                     Hidden(Switch("no-parallel", "pull one image after another"))}},
          {.name = "push",
           .arguments = "[SERVICE...]",
           .summary = "Push the images that were built on this machine to their registry",
           .flags = {Switch("include-deps", "also push the images of dependencies"),
                     Switch("ignore-push-failures", "report failures, but exit with 0"),
                     Switch("quiet,q", "print only errors")}}};
}

}  // namespace

std::vector<ComposeVerb> ProjectVerbs() {
  std::vector<ComposeVerb> verbs = {
      {.name = "config",
       .arguments = "[SERVICE...]",
       .summary = "Check compose files, and print the merged project",
       .note = "Sizes and durations stay as they are written. Hashes differ from Compose's.",
       .flags = ConfigFlags(),
       .dry_run = ComposeVerb::DryRun::kSame},
      {.name = "version",
       .summary = "Print the version of Docker Compose whose command line kvctl accepts",
       .note = "`kvctl version` prints Keelson's version.",
       .flags = {Choice("format,f", {"pretty", "json"}, "format of the output"),
                 Switch("short", "print only the number")},
       .max_arguments = 0,
       .dry_run = ComposeVerb::DryRun::kSame},
      {.name = "watch",
       .summary = "Update containers when files change",
       .refusal = "files are not watched, because each update is a release of the cluster; run "
                  "`up --build` after a change"},
      {.name = "publish",
       .summary = "Publish a compose project in a registry",
       .refusal = "it does not involve a cluster; use Docker Compose itself"},
      {.name = "bridge",
       .summary = "Convert a compose project for Kubernetes",
       .refusal = "it does not involve a cluster; use Docker Compose itself"}};
  for (ComposeVerb& verb : ImageVerbs()) verbs.push_back(std::move(verb));
  return verbs;
}

}  // namespace keelson::kvctl::rows
