#include "cluster/setup/firewall.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/setup/checks.h"

namespace keelson::setup {
namespace {

absl::StatusOr<std::vector<std::string>> MissingRules(const Machine& machine) {
  if (!machine.named || !machine.ssh) return std::vector<std::string>();
  std::vector<std::string> words = {"missing_rules", machine.place.address.Text()};
  if (!machine.behind_nat) {
    for (const Port& port : ClusterPorts()) {
      words.push_back(absl::StrCat(port.number, "/", port.protocol));
    }
    words.insert(words.end(), {"80/tcp", "443/tcp"});
  }
  KEELSON_TRY_VALUE(output, machine.Call(words));
  std::vector<std::string> rules = absl::StrSplit(output, '\n', absl::SkipEmpty());
  return rules;
}

}  // namespace

absl::Status WarnOfFirewall(const Machine& machine, const Progress& progress) {
  KEELSON_TRY_VALUE(rules, MissingRules(machine));
  if (rules.empty()) return absl::OkStatus();
  progress(absl::StrCat("Warning: ", machine.label(),
                        " has a firewall. Unless your own rules allow this traffic, pass "
                        "--open-firewall, or run there:"));
  for (const std::string& rule : rules) progress("  " + rule);
  return absl::OkStatus();
}

absl::Status OpenFirewall(const Machine& machine, const Progress& progress) {
  KEELSON_TRY_VALUE(rules, MissingRules(machine));
  if (rules.empty()) return absl::OkStatus();
  progress(absl::StrCat(machine.label(), ": ", absl::StrJoin(rules, "; ")));
  rules.insert(rules.begin(), "add_rules");
  return machine.Run(rules);
}

}  // namespace keelson::setup
