// Maps the permissions of the agent's API to those of the store.
#pragma once

#include "client/keelson/client.h"
#include "cluster/api/authorizer.h"

namespace keelson::agent {

// The check asks the store on each call. `client` outlives it.
api::PermissionCheck StorePermissionCheck(const client::Client& client);

}  // namespace keelson::agent
