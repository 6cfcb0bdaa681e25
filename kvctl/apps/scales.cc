#include "kvctl/apps/scales.h"

#include <ostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::kvctl {

absl::StatusOr<std::map<std::string, int64_t>> ParseScales(const std::vector<std::string>& words) {
  std::map<std::string, int64_t> scale;
  for (const std::string& word : words) {
    const size_t equals = word.find('=');
    int64_t number = 0;
    if (equals == std::string::npos || !absl::SimpleAtoi(word.substr(equals + 1), &number) ||
        number < 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"", word, "\" is not of the form SERVICE=NUMBER"));
    }
    scale[word.substr(0, equals)] = number;
  }
  return scale;
}

bool WarnOfSharedData(const Session& session, const model::AppId& app,
                      const std::map<std::string, int64_t>& replicas,
                      const model::ApplicationSpec* next) {
  const auto view = control::ReadAppView(session.context(), app).Get();
  const model::Release* const release = view.ok() ? control::DesiredRelease(*view, app) : nullptr;
  const model::ApplicationSpec none;
  const model::ApplicationSpec& deployed = release != nullptr ? release->application : none;
  bool warned = false;
  for (const auto& [name, spec] : (next != nullptr ? *next : deployed).services) {
    if (!replicas.contains(name) || replicas.at(name) <= 1 || !WriteToSameData(*spec, *spec))
      continue;
    const auto before = deployed.services.find(name);
    const bool shared_before = before != deployed.services.end() &&
                               ReplicasOf(*before->second) > 1 &&
                               WriteToSameData(*before->second, *spec);
    if (shared_before) continue;
    session.invocation().err()
        << "Warning: all replicas of " << name
        << " write to the same volume. That corrupts a database such as PostgreSQL.\n";
    warned = true;
  }
  return warned;
}

}  // namespace keelson::kvctl
