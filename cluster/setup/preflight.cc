#include "cluster/setup/preflight.h"

#include <algorithm>
#include <mutex>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/setup/reachability.h"
#include "cluster/targets/recovery_file.h"

namespace keelson::setup {
namespace {

bool IsNew(const Machine& machine) { return machine.ssh != nullptr && !machine.facts.enrolment; }

absl::Status ListenOnFreePorts(const Machine& machine) {
  std::vector<std::string> words = {"listen", machine.place.address.Text()};
  for (const Port& port : ClusterPorts()) {
    if (machine.facts.listeners.contains(port)) continue;
    words.push_back(absl::StrCat(port.protocol, "/", port.number));
  }
  return machine.ssh != nullptr && words.size() > 2 ? machine.Run(words) : absl::OkStatus();
}

// Probes the paths from a machine that begin or end at a new one.
absl::Status ProbeFrom(const Machine& from, const Fleet& fleet) {
  std::vector<std::string> words = {"probe"};
  std::map<std::string, std::pair<std::string, std::string>>
      labels;  // Of the machine and the port.
  for (const Machine& to : fleet) {
    if (&to == &from || !from.ssh || !to.ssh || to.behind_nat || (!IsNew(from) && !IsNew(to)))
      continue;
    const std::string address = to.place.address.Text();
    for (const Port& port : ClusterPorts()) {
      if (from.behind_nat && port.number == 2380) continue;  // Only members call this port.
      // A tunnel does not respond. The agents probe it once they run.
      if (port.protocol == "udp" && to.facts.listeners.contains(port)) continue;
      words.push_back(absl::StrCat(address, "/", port.protocol, "/", port.number));
      labels[words.back()] = {absl::StrCat(to.label(), " (", address, ")"),
                              absl::StrCat(absl::AsciiStrToUpper(port.protocol), " ", port.number)};
    }
  }
  if (labels.empty()) return absl::OkStatus();
  KEELSON_TRY_VALUE(output, from.Call(words));
  const std::set<std::string> silent = absl::StrSplit(output, '\n', absl::SkipEmpty());
  std::map<std::string, std::string> ports;
  for (const auto& [target, label] : labels) {
    if (!silent.contains(target)) continue;
    std::string& list = ports[label.first];
    absl::StrAppend(&list, list.empty() ? "" : ", ", label.second);
  }
  if (ports.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      from.label(), " cannot reach ", absl::StrJoin(ports, ", nor ", absl::PairFormatter(" on ")),
      "; open the ports in the firewalls, choose other addresses with --address-range, or use "
      "`kvctl node add --behind-nat`"));
}

void AddErrors(const absl::Status& status, Findings* findings) {
  for (const absl::string_view line : absl::StrSplit(status.message(), '\n', absl::SkipEmpty())) {
    findings->problems.emplace_back(line);
  }
}

void CheckPaths(Fleet& fleet, Findings* findings) {
  const absl::Status listening = ForEach(fleet, ListenOnFreePorts);
  AddErrors(listening, findings);
  if (listening.ok()) {
    AddErrors(ForEach(fleet, [&](Machine& from) { return ProbeFrom(from, fleet); }), findings);
    AddErrors(ForEach(fleet, ProbeFromHere), findings);
  }
  const auto stop = [](Machine& one) {
    return one.ssh ? one.Run({"stop_listening"}) : absl::OkStatus();
  };
  AddErrors(ForEach(fleet, stop), findings);
}

void CheckNewMachine(const Machine& machine, const JoinSettings& settings, Findings* findings) {
  CheckFacts(machine, settings, findings);
  if (!settings.skipped.contains(Check::kClock))
    CheckClock(machine, machine.ssh->clock_ahead(), findings);
  if (settings.skipped.contains(Check::kDisk)) return;
  const auto output = machine.Call({"measure_disk"});
  AddErrors(output.status(), findings);
  if (int64_t micros = 0; output.ok() && absl::SimpleAtoi(*output, &micros)) {
    CheckSyncTime(machine, absl::Microseconds(micros), findings);
  }
}

// Only `kvctl upgrade` replaces the programs of a machine that serves.
absl::Status CheckVersion(const Machine& machine, const Packages& packages) {
  for (const auto& [name, version] : machine.facts.packages) {
    if (!machine.facts.has_identity || name == kClientPackage || version == packages.version)
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the machine has version ", version, ", and the packages have ", packages.version,
        "; pass --packages with the cluster's version, or run `kvctl upgrade` first"));
  }
  return machine.named ? packages.CheckFor(machine.facts) : absl::OkStatus();
}

}  // namespace

absl::Status Preflight(Fleet& fleet, const JoinSettings& settings, const Packages& packages,
                       const Progress& progress) {
  progress("Checking the machines");
  Findings findings;
  AssignPlaces(fleet, settings, targets::NewPassword().substr(0, 16), &findings);
  const bool placed = findings.problems.empty();
  for (const Machine& machine : fleet) {
    const absl::Status status = machine.ssh ? CheckVersion(machine, packages) : machine.error;
    if (!status.ok() && (machine.named || machine.ssh)) {
      findings.problems.push_back(absl::StrCat(machine.destination.ssh, ": ", status.message()));
    }
    if (IsNew(machine)) CheckNewMachine(machine, settings, &findings);
  }
  if (placed && !settings.skipped.contains(Check::kPorts) && std::ranges::any_of(fleet, IsNew)) {
    CheckPaths(fleet, &findings);
  }
  for (const std::string& warning : findings.warnings) progress("Warning: " + warning);
  if (findings.problems.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("the checks failed, and no machine was changed:\n  " +
                                       absl::StrJoin(findings.problems, "\n  "));
}

}  // namespace keelson::setup
