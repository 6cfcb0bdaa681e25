#include "cluster/control/deploy/swarm.h"

#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/schedule/swarm_templates.h"

namespace keelson::control {
namespace {

using model::ServiceSpec;

// The defaults of SwarmKit's api/defaults/service.go.
constexpr absl::Duration kSwarmRestartDelay = absl::Seconds(5);
constexpr absl::Duration kSwarmMonitor = absl::Seconds(5);

// A text in which Swarm expands templates.
struct TemplatedText {
  std::string key = {};
  std::string text = {};
};

std::vector<TemplatedText> TextsOfContainer(const ServiceSpec& spec) {
  std::vector<TemplatedText> texts = {{"hostname", spec.hostname}};
  for (const auto& [name, value] : spec.process.environment)
    texts.push_back({"environment." + name, value});
  return texts;
}

std::vector<TemplatedText> TextsOfMounts(const ServiceSpec& spec,
                                         const model::ApplicationSpec& application) {
  std::vector<TemplatedText> texts;
  texts.reserve(spec.mounts.size());
  for (const model::MountSpec& mount : spec.mounts) {
    texts.push_back({"the mount at " + mount.target, mount.source + mount.target});
  }
  for (const auto& [name, volume] : VolumesOf(spec, application)) {
    for (const model::StringMap* const map : {&volume.driver_opts, &volume.labels}) {
      for (const auto& [key, value] : *map) texts.push_back({"the volume " + name, value});
    }
  }
  return texts;
}

// The message has no value of the environment, which may be a secret.
absl::Status CheckTemplates(const std::string& name, const model::ApplicationSpec& application) {
  const ServiceSpec& spec = *application.services.at(name);
  for (const auto& [key, text] : TextsOfContainer(spec)) {
    if (!schedule::UnknownTemplateIn(text)) continue;
    return Refused(absl::InvalidArgumentError(absl::StrCat(
        name, ": ", key,
        " has a template that --swarm cannot expand; use a field of .Task, .Service or .Node, such "
        "as {{.Task.Slot}}, or write {{\"{{\"}} for two braces")));
  }
  for (const auto& [key, text] : TextsOfMounts(spec, application)) {
    if (!absl::StrContains(text, "{{")) continue;
    return Refused(absl::InvalidArgumentError(absl::StrCat(
        name, ": ", key,
        " has a template, which is not supported for data; for a volume of each replica, mount "
        "the target without a source")));
  }
  return absl::OkStatus();
}

// Swarm has no such services, and a restart would keep them from ever completing.
bool IsMeantToEnd(const std::string& name, const model::ApplicationSpec& application) {
  const ServiceSpec& spec = *application.services.at(name);
  const auto awaits_it = [&name](const auto& other) {
    const auto found = other.second->depends_on.find(name);
    return found != other.second->depends_on.end() &&
           found->second.condition == model::Dependency::Condition::kCompleted;
  };
  return spec.schedule || spec.create_only || absl::c_any_of(application.services, awaits_it);
}

// The spec has the same value for `delay: 0s` as for no delay.
bool NamesRestartDelay(const ServiceSpec& spec) {
  const JsonValue* value = spec.origin.object.get();
  for (const char* const key : {"deploy", "restart_policy", "delay"}) {
    if (value != nullptr) value = value->Find(key);
  }
  return value != nullptr;
}

// As in Docker's CLI, `restart` stands in for a missing policy, and its value "no" sets none.
void SetSwarmRestarts(ServiceSpec* spec) {
  using When = model::RestartPolicySpec::Condition;
  std::optional<model::RestartPolicySpec>& policy = spec->deploy.restart_policy;
  if (!policy) {
    const model::Restart restart = spec->restart.value_or(model::Restart());
    const bool on_failure = restart.mode == model::Restart::Mode::kOnFailure;
    policy = model::RestartPolicySpec{.condition = on_failure ? When::kOnFailure : When::kAny,
                                      .max_attempts = restart.max_retries};
  }
  if (policy->delay > absl::ZeroDuration()) return;
  // Without any delay, the engine would restart the container before the agent can replace it.
  policy->delay = NamesRestartDelay(*spec) ? absl::Milliseconds(1) : kSwarmRestartDelay;
}

void SetSwarmUpdates(model::UpdateSpec* update) {
  if (!update->order) update->order = model::UpdateSpec::Order::kStopFirst;
  if (!update->failure_action) update->failure_action = model::UpdateSpec::FailureAction::kPause;
  if (update->monitor == absl::ZeroDuration()) update->monitor = kSwarmMonitor;
}

ServiceSpec WithSwarmDefaults(const Context& context, const std::string& name,
                              const model::ApplicationSpec& application) {
  ServiceSpec spec = *application.services.at(name);
  spec.swarm = true;
  for (auto& [network, attachment] : spec.networks) {
    const std::string alias = absl::StrCat(application.name.str(), "_", name);
    if (!absl::c_linear_search(attachment.aliases, alias)) attachment.aliases.push_back(alias);
  }
  if (!IsMeantToEnd(name, application)) {
    if (!spec.deploy.restart_policy && spec.restart == model::Restart()) {
      context.Report(KeyIgnored{name,
                                "as in Swarm, `restart: \"no\"` has no effect; set "
                                "`deploy.restart_policy.condition: none`"});
    }
    SetSwarmRestarts(&spec);
  }
  // A canary runs beside the old container, and its verdict rolls back.
  if (spec.canary) return spec;
  SetSwarmUpdates(&spec.deploy.update_config);
  if (!spec.deploy.rollback_config) spec.deploy.rollback_config = model::UpdateSpec();
  SetSwarmUpdates(&*spec.deploy.rollback_config);
  return spec;
}

// Returns the value of ServiceSpec::swarm.
std::optional<bool> MeaningOf(const std::string& name, const std::optional<bool>& follow,
                              const model::Release* current) {
  if (follow == true) return true;
  if (current == nullptr) return std::nullopt;
  const auto& deployed = current->application.services;
  if (const auto found = deployed.find(name); found != deployed.end()) {
    return follow && found->second->swarm ? follow : found->second->swarm;
  }
  const auto follows = [](const auto& other) { return FollowsSwarm(*other.second); };
  return !follow && absl::c_any_of(deployed, follows) ? std::optional(true) : std::nullopt;
}

// Returns the end of a sentence about the service.
std::optional<std::string> SignOfSwarm(const std::string& name,
                                       const model::ApplicationSpec& application) {
  const ServiceSpec& spec = *application.services.at(name);
  for (const auto& texts : {TextsOfContainer(spec), TextsOfMounts(spec, application)}) {
    for (const auto& [key, text] : texts) {
      if (schedule::HasSwarmPlaceholder(text)) return "has a template in " + key;
    }
  }
  for (const std::string& constraint : spec.deploy.placement.constraints) {
    if (absl::StrContains(constraint, "node.role")) return "has a constraint on `node.role`";
  }
  if (spec.restart || IsMeantToEnd(name, application)) return std::nullopt;
  const model::DeploySpec& deploy = spec.deploy;
  if (deploy.restart_policy) {
    if (!HasHealthcheck(spec)) return std::nullopt;
    return "has a `restart_policy`, which does not act on its health check";
  }
  if (!deploy.replicas && !IsGlobal(spec) && deploy.placement == model::PlacementSpec() &&
      deploy.update_config == model::UpdateSpec())
    return std::nullopt;
  return "has `deploy` and is never restarted";
}

void SuggestSwarm(const Context& context, const std::vector<std::string>& services,
                  const model::ApplicationSpec& application) {
  constexpr size_t kMaxSigns = 3;
  std::vector<std::string> signs;
  for (const std::string& name : services) {
    const std::optional<std::string> sign = SignOfSwarm(name, application);
    if (sign && signs.size() < kMaxSigns) signs.push_back(absl::StrCat(name, " ", *sign));
  }
  if (signs.empty()) return;
  context.Report(KeyIgnored{
      application.name.str(),
      absl::StrCat(absl::StrJoin(signs, "; "),
                   ". If this is a stack of Swarm, add --swarm, which expands templates, restarts "
                   "services by default and replaces unhealthy containers")});
}

}  // namespace

absl::Status ApplySwarmMeaning(const Context& context, const SwarmChoice& choice,
                               const model::Release* current, const std::set<std::string>& services,
                               model::ApplicationSpec* application) {
  std::vector<std::string> undecided;
  for (const std::string& name : services) {
    const auto service = application->services.find(name);
    if (service == application->services.end()) continue;
    const std::optional<bool> meaning = MeaningOf(name, choice.follow, current);
    if (meaning == true) {
      KEELSON_TRY(CheckTemplates(name, *application));
      service->second = WithSwarmDefaults(context, name, *application);
    } else if (meaning) {
      ServiceSpec spec = *service->second;
      spec.swarm = false;
      service->second = std::move(spec);
    } else {
      undecided.push_back(name);
    }
  }
  if (choice.suggest && !choice.follow) SuggestSwarm(context, undecided, *application);
  return absl::OkStatus();
}

absl::Status CheckSwarmSupport(const model::ClusterView& view,
                               const model::ApplicationSpec& application) {
  const auto follows = [](const auto& service) { return FollowsSwarm(*service.second); };
  if (absl::c_none_of(application.services, follows)) return absl::OkStatus();
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info || host.info->features.contains(model::kSwarmFeature)) continue;
    return Refused(absl::FailedPreconditionError(
        absl::StrCat("the agent of ", name, " is too old for --swarm; upgrade it")));
  }
  return absl::OkStatus();
}

}  // namespace keelson::control
