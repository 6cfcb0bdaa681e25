// What is wrong with a cluster, found in what its members say: no asking here, only judging.
#pragma once

#include <string>
#include <vector>

#include "kvctl/cli/command.h"
#include "kvctl/members/survey.h"

namespace keelson::kvctl {

struct Finding {
  enum class Level { kOk, kHint, kWarning, kFailure };

  Level level = Level::kOk;
  std::string check = {};     // "quorum", "leader", "disk", ...: for programs
  std::string member = {};    // empty: the cluster's
  std::string evidence = {};  // what was seen, with numbers
  std::string advice = {};    // the next step; empty where all is well
  // Set if the finding is a status::Problem.
  std::string kind = {};
  std::string subject = {};
  std::string application = {};
  std::string host = {};
};

// Every check's verdict, the worst first.
std::vector<Finding> Diagnose(const std::vector<MemberFacts>& members,
                              const std::vector<client::Alarm>& alarms);

// Shows a finding for a cluster that cannot be reached, if the output is for a program.
void ShowUnreachable(const ParsedFlags& flags, const std::string& evidence,
                     const std::string& advice, Writer& writer);

// `more` adds the findings of other layers. It runs only if the store has a majority.
ExitCode RunDoctor(Invocation& invocation, std::vector<Finding> (*more)(Invocation&));
Command DoctorCommand(ExitCode (*run)(Invocation&));

}  // namespace keelson::kvctl
