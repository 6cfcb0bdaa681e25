#include "cluster/schedule/eligible.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/host_health.h"
#include "cluster/model/platform.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

using model::HostView;

// Docker's names of architectures, of which each has two.
std::string Architecture(const std::string& name) {
  if (name == "amd64") return "x86_64";
  if (name == "arm64") return "aarch64";
  return name;
}

// The objections that do not pass by themselves. REQUIRES: the host has reported its engine.
std::string MismatchOf(const std::string& host, const HostView& view, const Service& service) {
  for (const model::Taint& taint : view.settings.taints) {
    const auto& tolerated = service.tolerated;
    if (std::find(tolerated.begin(), tolerated.end(), taint.key) == tolerated.end()) {
      return absl::StrCat("has the taint ", taint.key);
    }
  }
  for (const Constraint& constraint : service.constraints) {
    if (!Meets(host, view, constraint)) return absl::StrCat("does not meet ", constraint.text);
  }
  if (!service.platform.empty() && !RunsPlatform(view, service.platform)) {
    return absl::StrCat("does not run ", service.platform);
  }
  for (const model::StringList& platforms : service.image_platforms) {
    if (RunsImage(view, platforms)) continue;
    return absl::StrCat("is ", PlatformOf(*view.info->engine), ", but the image is for ",
                        absl::StrJoin(platforms, " or "));
  }
  return "";
}

}  // namespace

std::string AttributeOf(const std::string& host, const HostView& view, const std::string& name) {
  constexpr absl::string_view kLabels[] = {"node.labels.", "engine.labels."};
  for (const absl::string_view prefix : kLabels) {
    if (!absl::StartsWith(name, prefix)) continue;
    const auto found = view.settings.labels.find(name.substr(prefix.size()));
    return found != view.settings.labels.end() ? found->second : "";
  }
  if (name == "node.hostname" || name == "node.id") return host;
  if (!view.info || !view.info->engine) return "";
  if (name == "node.role") return view.info->role;
  if (name == "node.ip") return view.info->address;
  if (name == "node.platform.os") return view.info->engine->os;
  if (name == "node.platform.arch") return view.info->engine->architecture;
  return "";
}

bool Meets(const std::string& host, const HostView& view, const Constraint& constraint) {
  if (!view.info || !view.info->engine) return false;
  std::string has = AttributeOf(host, view, constraint.attribute);
  std::string wanted = constraint.value;
  if (constraint.attribute == "node.platform.arch") {
    has = Architecture(has);
    wanted = Architecture(wanted);
  }
  return absl::EqualsIgnoreCase(has, wanted) == constraint.equal;
}

bool MeetsAll(const std::string& host, const HostView& view,
              const std::vector<Constraint>& constraints) {
  return std::all_of(constraints.begin(), constraints.end(),
                     [&](const Constraint& constraint) { return Meets(host, view, constraint); });
}

std::string IneligibleBecause(const std::string& host, const HostView& view,
                              const Service& service) {
  if (!view.info || !view.live) return "is lost";
  for (model::HostProblem& problem : model::OwnProblemsOf(view)) {
    if (kMutantFullDiskGetsWork && problem.kind == model::HostProblem::Kind::kDisk) continue;
    if (problem.BlocksNewContainers()) return std::move(problem.message);
  }
  if (!view.info->engine) return "has no container engine";
  if (!view.unreadable.empty()) return "has a record that cannot be read";
  if (view.settings.availability != model::Availability::kActive && !service.ignores_drain)
    return view.drained() ? "is drained" : "is cordoned";
  return MismatchOf(host, view, service);
}

bool MaySuit(const std::string& host, const HostView& view, const Service& service) {
  if (!view.info || !view.info->engine || !view.unreadable.empty()) return true;
  return service.cpus <= view.info->cpus && service.memory <= view.info->memory &&
         MismatchOf(host, view, service).empty();
}

bool SuitsNoHost(const model::ClusterView& cluster, const Service& service) {
  const auto may_suit = [&service](const auto& entry) {
    return MaySuit(entry.first, entry.second, service);
  };
  const auto& hosts = cluster.hosts();
  return !service.invalid_constraints.empty() ||
         (!hosts.empty() && std::none_of(hosts.begin(), hosts.end(), may_suit));
}

std::string EligibilityOf(const Service& service) {
  std::string text = absl::StrCat(service.ignores_drain ? "!" : "", service.platform);
  for (const model::StringList& platforms : service.image_platforms) {
    absl::StrAppend(&text, " ", absl::StrJoin(platforms, ","));
  }
  for (const Constraint& constraint : service.constraints) {
    absl::StrAppend(&text, "\n", constraint.text);
  }
  for (const std::string& taint : service.tolerated) absl::StrAppend(&text, "\n\n", taint);
  return text;
}

}  // namespace keelson::schedule
