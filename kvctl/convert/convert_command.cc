// convert: fleet's units and Crane's files as a compose file.
#include <filesystem>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/json.h"
#include "base/try.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/text_input.h"
#include "kvctl/convert/sources.h"
#include "kvctl/output/yaml.h"

namespace keelson::kvctl {
namespace {

// As with fleetctl, web@1.service need not exist if web@.service does.
std::string FileOfUnit(const std::string& path) {
  const size_t at = path.rfind('@');
  std::error_code error;
  if (at == std::string::npos || std::filesystem::exists(path, error)) return path;
  return path.substr(0, at) + "@.service";
}

absl::Status ConvertFile(const Invocation& invocation, const std::string& path,
                         Conversion& conversion) {
  const bool is_crane = absl::EndsWithIgnoreCase(path, ".yml") ||
                        absl::EndsWithIgnoreCase(path, ".yaml") ||
                        absl::EndsWithIgnoreCase(path, ".json") || path.ends_with("Cranefile") ||
                        IsStandardInput(path);
  KEELSON_TRY_VALUE(text, ReadTextInput(is_crane ? path : FileOfUnit(path), invocation.in()));
  const absl::Status status =
      (is_crane ? ConvertCraneFile : ConvertFleetUnit)(path, text, conversion);
  return status.ok()
             ? status
             : absl::InvalidArgumentError(absl::StrCat(NameOfInput(path), status.message()));
}

ExitCode RunConvert(Invocation& invocation) {
  Conversion conversion;
  for (const std::string& path : invocation.arguments()) {
    const absl::Status status = ConvertFile(invocation, path, conversion);
    if (!status.ok()) return invocation.Misused(std::string(status.message()));
  }
  conversion.Complete();
  for (const std::string& note : conversion.notes) invocation.err() << EscapeMessage(note) << "\n";
  if (conversion.file.MembersOf("services").empty())
    return invocation.Misused("the files describe no container");
  invocation.writer().Show({.plain = ToYaml(conversion.file, YamlStyle::kPlain),
                            .json = JsonObject()
                                        .Raw("compose", ToJson(conversion.file))
                                        .Raw("notes", ToJson(JsonValue::Texts(conversion.notes)))
                                        .Done()});
  return kOk;
}

}  // namespace

std::vector<Command> ConvertCommands() {
  return {
      {.name = "convert",
       .arguments = "FILE...",
       .summary = "Turn fleet's units or Crane's files into a compose file",
       .details =
           R"(The command prints the compose file, and lists on stderr what it could not carry over. A unit must
start its container with `docker run`. An instance such as web@1.service is read from web@.service.
)",
       .examples = "  kvctl convert db.service web@1.service web@2.service > compose.yaml\n  kvctl "
                   "convert crane.yml > compose.yaml\n",
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunConvert,
       .asks_members = false}};
}

}  // namespace keelson::kvctl
