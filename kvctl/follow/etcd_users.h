// Changes the users and roles of etcd through its API.
#pragma once

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// Makes the changes that lead from `present` to `wanted`. After an error, read `present` again.
// Unless etcd `takes_hashes`, which it does from 3.5 on, a new password is an error.
absl::Status ChangeEtcdUsers(Side& etcd, const v1::FollowUsers& present,
                             const v1::FollowUsers& wanted, bool takes_hashes);

}  // namespace keelson::kvctl::follow
