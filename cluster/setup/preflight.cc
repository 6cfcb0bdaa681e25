#include "cluster/setup/preflight.h"

#include <algorithm>
#include <mutex>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/setup/capabilities.h"
#include "cluster/setup/firewall.h"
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

struct ProbedPath {
  const Machine* to;
  Port port;

  std::string target() const { return absl::StrCat(to->place.address.Text(), "/", port.number); }
};

// For each machine, the names of those whose datagrams have arrived there.
using Senders = std::map<const Machine*, std::set<std::string>>;

// Returns the paths from a machine that begin or end at a new one.
std::vector<ProbedPath> PathsFrom(const Machine& from, const Fleet& fleet) {
  std::vector<ProbedPath> paths;
  for (const Machine& to : fleet) {
    if (&to == &from || !from.ssh || !to.ssh || to.behind_nat || (!IsNew(from) && !IsNew(to)))
      continue;
    for (const Port& port : ClusterPorts()) {
      if (from.behind_nat && port.number == 2380) continue;  // Only members call this port.
      // A tunnel records no datagram. The agents probe it once they run.
      if (port.protocol == "udp" && to.facts.listeners.contains(port)) continue;
      paths.push_back({&to, port});
    }
  }
  return paths;
}

absl::StatusOr<Senders> ExchangeDatagrams(Fleet& fleet) {
  const auto send_all = [&fleet](const Machine& from) {
    std::vector<std::string> words = {"send_datagrams", from.label()};
    for (const ProbedPath& path : PathsFrom(from, fleet)) {
      if (path.port.protocol == "udp") words.push_back(path.target());
    }
    return words.size() > 2 ? from.Run(words) : absl::OkStatus();
  };
  KEELSON_TRY(ForEach(fleet, send_all));
  Senders senders;
  for (const Machine& to : fleet) {
    if (!to.ssh) continue;
    KEELSON_TRY_VALUE(output, to.Call({"senders"}));
    senders[&to] = absl::StrSplit(output, '\n');
  }
  return senders;
}

absl::Status ProbeFrom(const Machine& from, const Fleet& fleet, const Senders& senders) {
  const std::vector<ProbedPath> paths = PathsFrom(from, fleet);
  if (paths.empty()) return absl::OkStatus();
  std::vector<std::string> words = {"probe"};
  for (const ProbedPath& path : paths) {
    if (path.port.protocol == "tcp") words.push_back(path.target());
  }
  KEELSON_TRY_VALUE(output, from.Call(words));
  const std::set<std::string> silent = absl::StrSplit(output, '\n', absl::SkipEmpty());

  std::map<std::string, std::string> ports;
  for (const ProbedPath& path : paths) {
    const auto& [to, port] = path;
    const bool is_open = port.protocol == "tcp" ? !silent.contains(path.target())
                                                : senders.at(to).contains(from.label());
    if (is_open) continue;
    std::string& list = ports[absl::StrCat(to->label(), " (", to->place.address.Text(), ")")];
    absl::StrAppend(&list, list.empty() ? "" : ", ", absl::AsciiStrToUpper(port.protocol), " ",
                    port.number);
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

void CheckPaths(Fleet& fleet, const JoinSettings& settings, Findings* findings) {
  absl::Status listening =
      settings.open_firewall ? OpenFirewallsForProbes(fleet) : absl::OkStatus();
  if (listening.ok()) listening = ForEach(fleet, ListenOnFreePorts);
  const absl::StatusOr<Senders> senders = listening.ok() ? ExchangeDatagrams(fleet) : listening;
  AddErrors(senders.status(), findings);
  if (senders.ok()) {
    AddErrors(ForEach(fleet, [&](Machine& from) { return ProbeFrom(from, fleet, *senders); }),
              findings);
    AddErrors(ForEach(fleet, ProbeFromHere), findings);
  }
  const auto stop = [](Machine& one) {
    return one.ssh ? one.Run({"stop_listening"}) : absl::OkStatus();
  };
  AddErrors(ForEach(fleet, stop), findings);
}

void CheckNewMachine(const Machine& machine, const JoinSettings& settings, Findings* findings) {
  CheckFacts(machine, settings, findings);
  if (!settings.skipped.contains(Check::kSystem)) {
    const auto report = machine.Call({"capabilities"});
    AddErrors(report.status(), findings);
    if (report.ok()) CheckCapabilities(machine, *report, findings);
  }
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
                       const Progress& progress, const std::function<absl::Status()>& last_check) {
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
  if (findings.problems.empty()) KEELSON_TRY(last_check());

  // The firewalls open only if all other checks have passed. Until then, the probes would fail.
  const bool opens = settings.open_firewall && findings.problems.empty();
  const bool probes = settings.open_firewall ? opens : placed;
  if (opens) AddErrors(OpenFirewalls(fleet, progress), &findings);
  if (probes && !opens) WarnOfFirewalls(fleet, progress);
  if (probes && !settings.skipped.contains(Check::kPorts) && std::ranges::any_of(fleet, IsNew)) {
    CheckPaths(fleet, settings, &findings);
  }
  for (const std::string& warning : findings.warnings) progress("Warning: " + warning);
  if (findings.problems.empty()) return absl::OkStatus();
  const bool keeps_rules = opens && std::ranges::any_of(fleet, [](const Machine& one) {
                             return one.named && !IsNew(one);
                           });
  return absl::FailedPreconditionError(absl::StrCat("the checks failed, and no machine was changed",
                                                    keeps_rules ? " except for its firewall" : "",
                                                    ":\n  ",
                                                    absl::StrJoin(findings.problems, "\n  ")));
}

}  // namespace keelson::setup
