#include "kvctl/members/doctor_protocols.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace keelson::kvctl {

std::vector<Finding> DiagnoseProtocols(const std::vector<MemberFacts>& members) {
  const auto first_with = [&members](const char* metric) {
    return std::find_if(members.begin(), members.end(), [metric](const MemberFacts& one) {
      return one.metrics && one.metrics->Sum(metric) == 1;
    });
  };
  std::vector<Finding> findings;
  for (const OptionalProtocol& protocol : kOptionalProtocols) {
    const auto serving = first_with(protocol.metric);
    if (serving == members.end()) continue;
    for (const MemberFacts& one : members) {
      if (!one.metrics || one.metrics->Sum(protocol.metric) != 0) continue;
      findings.push_back(
          {Finding::Level::kWarning, "protocols", one.name(),
           absl::StrCat("it does not serve ", protocol.name, ", but ", serving->name(), " does"),
           absl::StrCat("Restart it with ", protocol.flag, ".")});
    }
  }
  if (first_with("keelson_zookeeper_prefix_in_use") != members.end()) {
    findings.push_back(
        {Finding::Level::kFailure, "protocols", "",
         "the ZooKeeper port opens no session, because other keys have the prefix of its tree",
         "Move the keys that `kvctl get /zookeeper/ --prefix --keys-only` lists."});
  }
  return findings;
}

}  // namespace keelson::kvctl
