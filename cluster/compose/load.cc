#include "cluster/compose/load.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "cluster/compose/complete.h"
#include "cluster/compose/consistency.h"
#include "cluster/compose/environment.h"
#include "cluster/compose/findings.h"
#include "cluster/compose/model_reader.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/sources.h"
#include "cluster/compose/template.h"
#include "cluster/compose/text.h"
#include "cluster/compose/to_json.h"
#include "cluster/compose/verdicts.h"

namespace keelson::compose {
namespace {

std::vector<std::string> ProfilesOf(const Node& service) {
  std::vector<std::string> profiles;
  const Node* const found = service.Find("profiles");
  if (found == nullptr) return profiles;
  for (const Node& profile : found->items) profiles.push_back(profile.text);
  return profiles;
}

bool Has(const std::vector<std::string>& texts, const std::string& text) {
  return std::find(texts.begin(), texts.end(), text) != texts.end();
}

// Variables that a service passes on, and that nobody has set.
void TellUnset(const std::string& name, const Node& service, Findings* findings) {
  const Node* const environment = service.Find("environment");
  if (environment == nullptr) return;
  std::vector<std::string> unset;
  for (const auto& [variable, value] : environment->members) {
    if (value.is_null()) unset.push_back(variable);
  }
  if (unset.empty()) return;
  findings->Remark(*environment, absl::StrCat("services.", name,
                                              ".environment has names that are "
                                              "not set, so the containers lack them: ",
                                              absl::StrJoin(unset, ", ")));
}

void AddPlaces(const std::string& path, const Node& node, const Findings& findings,
               std::map<std::string, Place>* places) {
  if (node.line > 0) (*places)[path] = findings.PlaceOf(node);
  const std::string start = path.empty() ? "" : path + ".";
  for (const auto& [name, member] : node.members) {
    AddPlaces(start + name, member, findings, places);
  }
  for (size_t i = 0; i < node.items.size(); ++i) {
    AddPlaces(absl::StrCat(start, i), node.items[i], findings, places);
  }
}

class Loader {
 public:
  Loader(const Options& options, Files& files) : options_(options), files_(files) {}

  absl::StatusOr<Project> Run() {
    KEELSON_TRY_VALUE(sources, FindSources(options_, files_, &findings_));
    ModelReader reader(sources.directory, options_.current_directory, files_, &findings_,
                       options_.interpolate ? Expressions::kResolved : Expressions::kKept);
    KEELSON_TRY_VALUE(name, NameOf(sources, reader.NameIn(sources.files)));
    project_.name = std::move(name);
    project_.directory = sources.directory;
    sources.variables["COMPOSE_PROJECT_NAME"] = project_.name;

    Node model = reader.Read(sources.files,
                             {.directory = sources.directory, .variables = sources.variables});
    if (findings_.good() && model.members.empty()) {
      findings_.Wrong(absl::StrCat(Shown(options_.current_directory, sources.files[0]),
                                   " is empty: it has no services"));
    }
    if (!findings_.good()) return findings_.status();
    Complete(project_.name, sources.variables, &findings_, &model);
    AddProfilesOfNamedServices(model, &sources.profiles);
    const DisabledServices disabled = TakeOutDisabled(sources, &model);
    if (options_.check_consistency) CheckConsistency(model, disabled, &findings_);
    if (!findings_.good()) return findings_.status();
    if (options_.read_service_files) AddServiceFiles(sources, &model);
    if (!options_.services.empty()) project_.selected = SelectedIn(model);

    if (options_.interpolate) ReportVerdicts(model, &findings_);
    const auto compatibility = sources.variables.find("COMPOSE_COMPATIBILITY");
    if (compatibility == sources.variables.end() ||
        !absl::SimpleAtob(compatibility->second, &project_.underscore_names))
      project_.underscore_names = false;
    project_.variables = sources.variables;
    for (const auto& [service_name, profiles] : disabled) project_.disabled.push_back(service_name);
    project_.tally = reader.tally();
    project_.files = reader.paths();
    project_.contents = reader.contents();
    TakeModel(std::move(model));
    return std::move(project_);
  }

 private:
  absl::StatusOr<std::string> NameOf(const Sources& sources, const std::string& written) {
    if (!sources.name.empty()) return sources.name;
    Lookup lookup = LookupIn(sources.variables);
    const auto text = Interpolate(written, &lookup);
    if (!text.ok())
      return absl::InvalidArgumentError(absl::StrCat("name: ", text.status().message()));
    std::string name = ProjectName(*text);
    if (name.empty())
      name = ProjectName(std::filesystem::path(sources.directory).filename().string());
    if (name.empty())
      return absl::InvalidArgumentError("the project needs a name: give one with -p");
    return name;
  }

  // As in Compose, a file that only one service needs does not keep the others from running.
  void AddServiceFiles(const Sources& sources, Node* model) {
    for (auto& [name, service] : model->Find("services")->members) {
      ReadServiceFiles(sources, options_.current_directory, files_, &findings_, &service);
      if (!findings_.good()) project_.unreadable[name] = findings_.TakeWrong();
      TellUnset(name, service, &findings_);
    }
  }

  std::set<std::string> SelectedIn(const Node& model) const {
    std::set<std::string> selected;
    std::vector<std::string> pending = options_.services;
    while (!pending.empty()) {
      const Node* const service = model.Find("services")->Find(pending.back());
      const bool is_new = selected.insert(pending.back()).second;
      pending.pop_back();
      const Node* const needs = service != nullptr ? service->Find("depends_on") : nullptr;
      if (!is_new || needs == nullptr) continue;
      for (const auto& [name, how] : needs->members) pending.push_back(name);
    }
    return selected;
  }

  // A service that is named may depend on others with its profile.
  void AddProfilesOfNamedServices(const Node& model, std::vector<std::string>* profiles) const {
    for (const auto& [name, service] : model.Find("services")->members) {
      if (!Has(options_.services, name)) continue;
      for (const std::string& profile : ProfilesOf(service)) profiles->push_back(profile);
    }
  }

  // A service is on if it has no profile, or one that is enabled.
  DisabledServices TakeOutDisabled(const Sources& sources, Node* model) {
    DisabledServices disabled;
    for (const auto& [name, service] : model->Find("services")->members) {
      const std::vector<std::string> profiles = ProfilesOf(service);
      const bool on = profiles.empty() || Has(sources.profiles, "*") ||
                      std::any_of(profiles.begin(), profiles.end(), [&](const std::string& one) {
                        return Has(sources.profiles, one);
                      });
      if (!on) disabled[name] = profiles;
      for (const std::string& profile : profiles) {
        if (!Has(project_.profiles, profile)) project_.profiles.push_back(profile);
      }
    }
    for (const auto& [name, profiles] : disabled) model->Find("services")->Remove(name);
    for (const std::string& name : options_.services) {
      if (model->Find("services")->Find(name) == nullptr) {
        findings_.Wrong(absl::StrCat("no such service: ", name));
      }
    }
    std::sort(project_.profiles.begin(), project_.profiles.end());
    return disabled;
  }

  void TakeModel(Node model) {
    model.Remove("version");
    AddPlaces("", model, findings_, &project_.places);
    JsonValue whole = ToJsonValue(model);
    project_.model = JsonValue::Object();
    project_.model.Set("name", JsonValue::Text(project_.name));
    for (const char* section : {"services", "networks", "volumes", "configs", "secrets"}) {
      JsonValue* const found = whole.Find(section);
      if (found != nullptr) project_.model.Set(section, std::move(*found));
      whole.Remove(section);
    }
    whole.Remove("name");
    for (auto& [name, value] : whole.members) project_.model.Set(name, std::move(value));
    project_.notices = findings_.notices();
  }

  const Options& options_;
  Files& files_;
  Findings findings_;
  Project project_;
};

}  // namespace

absl::StatusOr<Project> Load(const Options& options, Files& files) {
  return Loader(options, files).Run();
}

}  // namespace keelson::compose
