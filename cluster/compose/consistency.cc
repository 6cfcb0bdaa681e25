#include "cluster/compose/consistency.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/circle.h"
#include "cluster/compose/complete.h"
#include "cluster/compose/resources.h"

namespace keelson::compose {
namespace {

const Node& At(const Node& map, std::string_view name) {
  static const auto* const none = new Node;
  const Node* const found = map.Find(name);
  return found != nullptr ? *found : *none;
}

class Checker {
 public:
  Checker(const Node& model, const DisabledServices& disabled, Findings* findings)
      : model_(model), disabled_(disabled), findings_(findings) {}

  void Check(const std::string& name, const Node& service) {
    name_ = absl::StrCat("services.", name);
    CheckImage(service);
    CheckNetworks(service);
    CheckDependencies(service);
    CheckMounts(service);
    CheckTest(service);
    CheckContainerName(service);
    const std::string problem = ResourceProblem(service);
    if (!problem.empty()) Wrong(service, problem);
  }

 private:
  void Wrong(const Node& node, const std::string& what) {
    findings_->Wrong(node, absl::StrCat(name_, ": ", what));
  }

  void CheckImage(const Node& service) {
    const Node* const build = service.Find("build");
    if (build == nullptr) {
      const bool good = !service.TextOf("image").empty() || service.Find("provider") != nullptr;
      if (!good) Wrong(service, "the service has neither `image` nor `build`");
      return;
    }
    if (build->Find("dockerfile") != nullptr && build->Find("dockerfile_inline") != nullptr) {
      Wrong(*build, "dockerfile and dockerfile_inline exclude each other");
    }
    const Node& platforms = At(*build, "platforms");
    const std::string platform = service.TextOf("platform");
    const bool built = std::any_of(platforms.items.begin(), platforms.items.end(),
                                   [&](const Node& one) { return one.text == platform; });
    if (!platforms.items.empty() && !platform.empty() && !built) {
      Wrong(*build, absl::StrCat("build.platforms lacks ", platform, ", which it is to run on"));
    }
  }

  void CheckNetworks(const Node& service) {
    const Node& networks = At(service, "networks");
    if (service.Find("network_mode") != nullptr && !networks.members.empty()) {
      Wrong(networks, "networks and network_mode exclude each other");
    }
    for (const auto& [network, use] : networks.members) {
      Need("networks", "network", network, use.line > 0 ? use : networks);
    }
  }

  // Tells if a section of the file does not have `name`, which `user` says.
  void Need(const char* section, const char* what, const std::string& name, const Node& user) {
    if (At(model_, section).Find(name) != nullptr) return;
    Wrong(user, absl::StrCat("there is no ", what, " \"", name, "\"; name it below `", section,
                             ":` at the top level"));
  }

  void CheckDependencies(const Node& service) {
    for (const auto& [other, how] : At(service, "depends_on").members) {
      if (At(model_, "services").Find(other) != nullptr) continue;
      // Who can do without it doesn't have to know whether it is off or gone.
      if (At(how, "required").text == "false") continue;
      const auto off = disabled_.find(other);
      if (off == disabled_.end()) {
        Wrong(how, absl::StrCat("it depends on \"", other, "\", and there is no such service"));
      } else {
        Wrong(how, absl::StrCat("it depends on \"", other, "\", which is off; --profile ",
                                absl::StrJoin(off->second, " or "), " enables it"));
      }
    }
  }

  void CheckMounts(const Node& service) {
    std::map<std::string, int> lines;
    const auto mount = [&](const Node& node, const std::string& target) {
      const auto [first, added] = lines.emplace(target, node.line);
      if (!added) {
        Wrong(node, absl::StrCat("there are two mounts at ", target, "; the other is in line ",
                                 first->second));
      }
    };
    for (const Node& tmpfs : At(service, "tmpfs").items) mount(tmpfs, Before(tmpfs.text));
    for (const Node& volume : At(service, "volumes").items) {
      mount(volume, volume.TextOf("target"));
      const std::string source = volume.TextOf("source");
      if (volume.TextOf("type") == "volume" && !source.empty()) {
        Need("volumes", "volume", source, volume);
      }
      if (volume.TextOf("type") == "bind" && source.empty()) Wrong(volume, "a bind needs a source");
    }
    for (const Node& use : At(service, "configs").items) {
      Need("configs", "config", use.TextOf("source"), use);
    }
    for (const Node& use : At(service, "secrets").items) {
      Need("secrets", "secret", use.TextOf("source"), use);
    }
  }

  void CheckTest(const Node& service) {
    const Node& test = At(At(service, "healthcheck"), "test");
    if (test.items.empty()) return;
    const std::string& first = test.items[0].text;
    if (first != "CMD" && first != "CMD-SHELL" && first != "NONE") {
      Wrong(test, "the list healthcheck.test begins with CMD, CMD-SHELL or NONE");
    }
  }

  void CheckContainerName(const Node& service) {
    const std::string name = service.TextOf("container_name");
    if (name.empty()) return;
    const Node& node = At(service, "container_name");
    if (ReplicasOf(service) > 1) Wrong(node, "with a container_name there can be only one replica");
  }

  const Node& model_;
  const DisabledServices& disabled_;
  Findings* const findings_;
  std::string name_;
};

// A config or a secret has one source.
void CheckFile(const std::string& name, const Node& file,
               std::initializer_list<const char*> sources, Findings* findings) {
  std::vector<std::string> given;
  for (const char* source : sources) {
    if (file.Find(source) != nullptr) given.emplace_back(source);
  }
  if (given.size() > 1) {
    findings->Wrong(file,
                    absl::StrCat(name, ": ", absl::StrJoin(given, " and "), " exclude each other"));
  }
  const bool foreign = At(file, "external").text == "true" || file.Find("driver") != nullptr;
  if (given.empty() && !foreign) {
    findings->Wrong(file, absl::StrCat(name, " needs one of ", absl::StrJoin(sources, ", ")));
  }
}

void CheckVolume(const std::string& name, const Node& volume, Findings* findings) {
  if (At(volume, "external").text != "true") return;
  for (const auto& [key, value] : volume.members) {
    if (key == "external" || key == "name" || absl::StartsWith(key, "x-")) continue;
    findings->Wrong(
        value, absl::StrCat("volumes.", name, ": it is external, so ", key, " has to be left out"));
  }
}

}  // namespace

void CheckConsistency(const Node& model, const DisabledServices& disabled, Findings* findings) {
  Checker checker(model, disabled, findings);
  for (const auto& [name, service] : At(model, "services").members) checker.Check(name, service);
  for (const auto& [name, config] : At(model, "configs").members) {
    CheckFile("configs." + name, config, {"file", "environment", "content"}, findings);
  }
  for (const auto& [name, secret] : At(model, "secrets").members) {
    CheckFile("secrets." + name, secret, {"file", "environment"}, findings);
  }
  for (const auto& [name, volume] : At(model, "volumes").members) {
    CheckVolume(name, volume, findings);
  }
  CheckCircles(At(model, "services"), findings);
}

}  // namespace keelson::compose
