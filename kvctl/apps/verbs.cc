#include "kvctl/apps/verbs.h"

#include <map>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/target.h"
#include "kvctl/compose/command_line.h"
#include "kvctl/compose/reference.h"

namespace keelson::kvctl {
namespace {

using RunFunction = ExitCode (*)(Invocation&);

// Scripts test for "Docker Compose version v2" or later. Docker Desktop adds a suffix in this way.
ExitCode RunComposeVersion(Invocation& invocation) {
  const std::string version = absl::StrCat(kComposeVersion, "-keelson");
  if (invocation.flags().Bool("short")) {
    invocation.out() << version << "\n";
  } else if (invocation.flags().String("format") == "json") {
    invocation.out() << R"({"version":"v)" << version << "\"}\n";
  } else {
    invocation.out() << "Docker Compose version v" << version << "\n";
  }
  return kOk;
}

ExitCode RunComposeOverview(Invocation& invocation) {
  invocation.out() << ComposeOverview();
  return kOk;
}

RunFunction FunctionOf(const std::string& verb) {
  std::map<std::string, RunFunction> functions = {{"create", RunVerb<Create>},
                                                  {"down", RunVerb<Down>},
                                                  {"events", RunVerb<PrintEngineEvents>},
                                                  {"exec", RunVerb<Exec>},
                                                  {"export", RunVerb<ExportContainer>},
                                                  {"images", RunVerb<ListImages>},
                                                  {"kill", RunVerb<KillContainers>},
                                                  {"logs", RunVerb<Logs>},
                                                  {"ls", RunVerb<ListProjects>},
                                                  {"pause", RunVerb<PauseContainers>},
                                                  {"port", RunVerb<PrintPort>},
                                                  {"ps", RunVerb<ListContainers>},
                                                  {"push", RunVerb<PushImages>},
                                                  {"restart", RunVerb<RestartContainers>},
                                                  {"rm", RunVerb<RemoveStoppedContainers>},
                                                  {"run", RunVerb<RunJob>},
                                                  {"scale", RunVerb<ScaleFromFile>},
                                                  {"start", RunVerb<StartContainers>},
                                                  {"stats", RunVerb<PrintContainerStats>},
                                                  {"stop", RunVerb<StopContainers>},
                                                  {"top", RunVerb<ListProcesses>},
                                                  {"unpause", RunVerb<UnpauseContainers>},
                                                  {"up", RunVerb<Up>},
                                                  {"version", RunComposeVersion},
                                                  {"volumes", RunVerb<ListVolumes>},
                                                  {"wait", RunVerb<WaitForContainers>}};
  for (const auto family : {ConfigCommands, CopyCommands, ImageCommands}) {
    for (const Command& command : family()) functions.emplace(command.name, command.run);
  }
  KEELSON_CHECK(functions.contains(verb), "each verb that is not refused has a function");
  return functions.at(verb);
}

}  // namespace

Command CommandOfComposeVerb(const ComposeVerb& verb) {
  const std::string& name = verb.name;
  return {
      .name = name,
      .summary = verb.summary,
      .flags = FlagsOfComposeLine(verb),
      .min_arguments = verb.min_arguments,
      .max_arguments = verb.max_arguments,
      .default_output = OutputFormat::kTable,
      .run = FunctionOf(name),
      .asks_members = name != "config" && name != "version" && name != "build" && name != "push"};
}

Command ShortFormOf(const std::string& verb) {
  const ComposeVerb& found = *FindComposeVerb(verb);
  Command command = CommandOfComposeVerb(found);
  command.arguments = found.arguments;
  command.details = found.note.empty() ? "" : WrapText(found.note);
  command.flags = WithComposeFlags(verb, {});
  if (verb != "ls") command.flags = WithProjectFlags(std::move(command.flags));
  return command;
}

std::string FormatOf(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const bool json = !invocation.is_compose() && flags.String("output") == "json";
  return json && !flags.Given("format") ? "json" : flags.String("format");
}

std::vector<Command> ComposeCommands() {
  const std::pair<const char*, const char*> short_forms[] = {
      {"create", "create"},   {"images", "images -q web"}, {"kill", "kill -s HUP web"},
      {"pause", "pause web"}, {"unpause", "unpause web"},  {"port", "port web 80"},
      {"push", "push web"},   {"volumes", "volumes"},      {"wait", "wait migrate"}};
  std::vector<Command> commands;
  for (const auto& [verb, example] : short_forms) {
    commands.push_back(ShortFormOf(verb));
    commands.back().examples = absl::StrCat("  kvctl ", example, "\n");
  }
  // Run reads the words after `compose` by Compose's rules, and chooses the command itself.
  commands.push_back({.name = "compose",
                      .arguments = "COMMAND",
                      .summary = "Run a command line of Docker Compose on the cluster",
                      .details = "`kvctl compose --help` lists the commands.\n",
                      .examples = "  alias docker-compose='kvctl compose'\n"
                                  "  kvctl compose -f test.yaml up --exit-code-from tests\n",
                      .max_arguments = -1,
                      .run = RunComposeOverview,
                      .asks_members = false});
  return commands;
}

}  // namespace keelson::kvctl
