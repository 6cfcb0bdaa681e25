#include "cluster/compose/templated_config.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/signal_names.h"
#include "base/text_file.h"
#include "base/try.h"
#include "cluster/compose/paths.h"
#include "cluster/compose/units.h"
#include "cluster/compose/words.h"
#include "cluster/model/codec.h"
#include "cluster/model/mount_spec.h"
#include "proto/keelson/registration.h"

namespace keelson::compose {
namespace {

using absl::InvalidArgumentError;

absl::StatusOr<std::string> TemplateTextOf(const Project& project, Files& files,
                                           const std::string& name) {
  const JsonValue& config = *project.model.Find("configs")->Find(name);
  if (const JsonValue* const content = config.Find("content")) return content->text;
  const std::string file = config.TextOf("file");
  if (file.empty()) return InvalidArgumentError("the config must have `file` or `content`");
  auto text = files.Read(PathFrom(project.directory, file), 1 << 20);
  if (text.ok()) text = TextOfFile(*text, InnerSpaces::kKeep);
  if (!text.ok()) return InvalidArgumentError(absl::StrCat(file, ": ", text.status().message()));
  return text;
}

absl::Status ReadTemplateCommand(const JsonValue& options, const char* key,
                                 std::vector<std::string>* words) {
  const JsonValue* const command = options.Find(key);
  if (command == nullptr) return absl::OkStatus();
  KEELSON_TRY_VALUE(split, SplitCommand(command->text));
  *words = split.words;
  for (const JsonValue& word : command->items) words->push_back(word.text);
  if (!words->empty() && split.rest.empty()) return absl::OkStatus();
  return InvalidArgumentError(
      absl::StrCat(key, " must be one command; use `sh -c '...'` for a script"));
}

absl::Status ReadTemplateOptions(const JsonValue& options, model::TemplateSpec* spec) {
  if (options.text == "true") return absl::OkStatus();
  if (const auto fault = registration::FaultOfFields(options, {"check", "reload", "signal"}))
    return InvalidArgumentError(*fault);
  KEELSON_TRY(ReadTemplateCommand(options, "check", &spec->check));
  KEELSON_TRY(ReadTemplateCommand(options, "reload", &spec->reload));
  if (!spec->check.empty() && !absl::StrContains(absl::StrJoin(spec->check, " "), "{}"))
    return InvalidArgumentError("check must name the new file as {}, such as \"nginx -t -c {}\"");
  if (options.Find("signal") == nullptr) return absl::OkStatus();
  spec->signal = options.TextOf("signal");
  if (!SignalNamed(*spec->signal))
    return InvalidArgumentError(absl::StrCat("signal must be ", kSignalNames));
  return spec->reload.empty() ? absl::OkStatus()
                              : InvalidArgumentError("give signal or reload, not both");
}

// The link must not replace a file in a volume.
absl::Status CheckLinkable(const JsonValue& service, const model::TemplateSpec& spec) {
  std::string obstacle = service.BoolOf("read_only") ? "the service is read_only" : "";
  for (const JsonValue& mount : service.ItemsOf("volumes")) {
    if (model::IsAtOrBelow(spec.target, mount.TextOf("target")))
      obstacle = "it lies in the mount " + mount.TextOf("target");
  }
  if (obstacle.empty()) return absl::OkStatus();
  return InvalidArgumentError(absl::StrCat(spec.target, " cannot be the target, because ", obstacle,
                                           "; use the target ", model::kTemplateDirectory, "/",
                                           spec.name));
}

}  // namespace

const JsonValue* TemplateOptionsOf(const Project& project, const std::string& config) {
  for (const auto& [name, definition] : project.model.MembersOf("configs")) {
    const JsonValue* const options = definition.Find("x-template");
    if (name == config && options != nullptr && options->text != "false") return options;
  }
  return nullptr;
}

absl::Status AddTemplatedConfig(const Project& project, Files& files, const JsonValue& use,
                                JsonValue* service) {
  const std::string config = use.TextOf("source");
  KEELSON_TRY_VALUE(text, TemplateTextOf(project, files, config));
  model::TemplateSpec spec{config, use.TextOf("target", config), text};
  if (!spec.target.starts_with('/')) spec.target.insert(0, "/");
  if (spec.target.starts_with(absl::StrCat(model::kTemplateDirectory, "/"))) {
    spec.name = spec.target.substr(sizeof model::kTemplateDirectory);
  } else {
    KEELSON_TRY(CheckLinkable(*service, spec));
  }
  if (!registration::IsWord(spec.name, 200, "-_.") || spec.name[0] == '.')
    return InvalidArgumentError(spec.name + " must be a plain file name");
  if (const JsonValue* const mode = use.Find("mode"))
    spec.mode = ParseMode(mode->text).value_or(spec.mode);
  if (!absl::SimpleAtoi(use.TextOf("uid", "0"), &spec.uid) ||
      !absl::SimpleAtoi(use.TextOf("gid", "0"), &spec.gid))
    return InvalidArgumentError("uid and gid must be numbers");
  KEELSON_TRY(ReadTemplateOptions(*TemplateOptionsOf(project, config), &spec));
  for (const JsonValue& other : service->ItemsOf("templates")) {
    if (other.TextOf("name") == spec.name)
      return InvalidArgumentError("a service uses " + spec.name + " twice");
  }
  if (service->Find("templates") == nullptr) service->Set("templates", JsonValue::Array());
  service->Find("templates")->items.push_back(model::Encode(spec));
  return absl::OkStatus();
}

}  // namespace keelson::compose
