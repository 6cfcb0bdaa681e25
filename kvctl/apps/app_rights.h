// What people may do with one application, as ordinary permissions of a role.
#pragma once

#include <string>
#include <vector>

#include "client/keelson/access.h"

namespace keelson::kvctl {

// `level`: "look", "deploy" or "exec"; each of the others has what "look" has.
std::vector<client::Permission> AppRights(const std::string& app, const std::string& level);

// What a role with `present` has to be given so that it has `wanted`, too: never less than before.
std::vector<client::Permission> MissingRights(const std::vector<client::Permission>& present,
                                              const std::vector<client::Permission>& wanted);

// What of `present` is for `app` alone; with the last application all that AppRights gives.
std::vector<client::Permission> RightsToTake(const std::vector<client::Permission>& present,
                                             const std::string& app);

}  // namespace keelson::kvctl
