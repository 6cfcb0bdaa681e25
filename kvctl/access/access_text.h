// How users, roles and rights are printed: etcdctl's lines and JSON.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/keelson/access.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// What became of a change; `line` says which it was.
ExitCode ShowChange(const Invocation& invocation,
                    const absl::StatusOr<client::AccessChange>& change, const std::string& line);

// `what` is "users" or "roles".
Answer NamesAnswer(const client::AccessNames& names, const std::string& what);

// "Role r", "KV Read:", the ranges, "KV Write:", the ranges
std::string RoleLines(const std::string& role, const std::vector<client::Permission>& permissions);
std::string PermissionsJson(const std::vector<client::Permission>& permissions);
// The exceptions of each confined application.
using ConfinedApps = std::map<std::string, std::set<std::string>>;
Answer RoleAnswer(const std::string& role, const client::RoleResult& result,
                  const ConfinedApps& confined);

// "key a", "range [a, b)" or "range [a, <open ended>"
std::string RevokedRange(const client::KeyRange& range);

}  // namespace keelson::kvctl
