#include "kvctl/apps/app_rights.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"

namespace keelson::kvctl {
namespace {

using client::KeyRange;
using client::Permission;
using client::Right;

// Who may write there may run commands in the containers of the application of that name. Nothing
// is stored: agents ask whether somebody might.
constexpr char kExec[] = "/keelson/exec/";
constexpr char kPlaces[] = "/keelson/places/";

std::string KeysOf(const std::string& app) { return absl::StrCat(model::kApps, app, "/"); }

bool IsOf(const Permission& permission, const std::string& app) {
  const std::string& begin = permission.range.begin();
  return begin == KeysOf(app) || begin == kExec + app;
}

bool IsOfSomeApp(const Permission& permission) {
  const std::string& begin = permission.range.begin();
  return absl::StartsWith(begin, model::kApps) || absl::StartsWith(begin, kExec);
}

const Permission* Find(const std::vector<Permission>& permissions, const KeyRange& range) {
  const auto found = std::find_if(permissions.begin(), permissions.end(),
                                  [&range](const Permission& one) { return one.range == range; });
  return found == permissions.end() ? nullptr : &*found;
}

}  // namespace

std::vector<Permission> AppRights(const std::string& app, const std::string& level) {
  const bool deploys = level == "deploy";
  std::vector<Permission> rights = {
      {deploys ? Right::kReadWrite : Right::kRead, KeyRange::Prefix(KeysOf(app))},
      {Right::kRead, KeyRange::Key(model::kElection)}};
  for (const char* shared : {model::kHosts, model::kSettings, model::kSubnets, kPlaces}) {
    rights.push_back({Right::kRead, KeyRange::Prefix(shared)});
  }
  if (deploys) rights.push_back({Right::kWrite, KeyRange::Prefix(model::kFiles)});
  if (level == "exec") rights.push_back({Right::kWrite, KeyRange::Key(kExec + app)});
  return rights;
}

std::vector<Permission> MissingRights(const std::vector<Permission>& present,
                                      const std::vector<Permission>& wanted) {
  std::vector<Permission> missing;
  for (Permission one : wanted) {
    const Permission* const there = Find(present, one.range);
    if (there != nullptr) {
      if (there->right == one.right || there->right == Right::kReadWrite) continue;
      one.right = Right::kReadWrite;
    }
    missing.push_back(one);
  }
  return missing;
}

std::vector<Permission> RightsToTake(const std::vector<Permission>& present,
                                     const std::string& app) {
  const bool last = std::none_of(present.begin(), present.end(), [&app](const Permission& one) {
    return IsOfSomeApp(one) && !IsOf(one, app);
  });
  std::vector<Permission> shared = AppRights(app, "deploy");
  std::vector<Permission> taken;
  for (const Permission& one : present) {
    if (IsOf(one, app) || (last && Find(shared, one.range) != nullptr)) taken.push_back(one);
  }
  return taken;
}

}  // namespace keelson::kvctl
