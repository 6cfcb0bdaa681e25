// Access to one application as permissions of a role.
#include "cluster/control/access/app_permissions.h"

#include <gtest/gtest.h>

namespace keelson::control {
namespace {

using client::KeyRange;
using client::Permission;
using client::Right;
using Permissions = std::vector<Permission>;

// Returns `role` after a grant.
Permissions With(Permissions role, const std::string& app, AppAccess access) {
  for (const Permission& one : PermissionsToGrant(role, model::AppId(app), access)) {
    std::erase_if(role, [&one](const Permission& old) { return old.range == one.range; });
    role.push_back(one);
  }
  return role;
}

Right RightTo(const Permissions& role, const KeyRange& range) {
  for (const Permission& one : role) {
    if (one.range == range) return one.right;
  }
  ADD_FAILURE() << "no right to " << range.begin();
  return Right::kRead;
}

TEST(AppPermissionsTest, AFurtherGrantTakesNothingAway) {
  const Permissions both = With(With({}, "shop", AppAccess::kDeploy), "shop", AppAccess::kExec);
  EXPECT_EQ(RightTo(both, KeyRange::Prefix("/keelson/apps/shop/")), Right::kReadWrite);
  EXPECT_EQ(RightTo(both, KeyRange::Key("/keelson/exec/shop")), Right::kWrite);
  EXPECT_TRUE(PermissionsToGrant(both, model::AppId("shop"), AppAccess::kView).empty());
}

TEST(AppPermissionsTest, WhatOtherApplicationsNeedStaysUntilTheLastGoes) {
  const Permissions two = With(With({}, "shop", AppAccess::kDeploy), "blog", AppAccess::kView);
  const Permissions taken = PermissionsToRevoke(two, model::AppId("shop"));
  ASSERT_EQ(taken.size(), 2u);
  EXPECT_EQ(taken[0].range, KeyRange::Prefix("/keelson/apps/shop/"));
  EXPECT_EQ(taken[1].range, KeyRange::Prefix("/keelson/files/_/events/shop/"));
  const Permissions one = With({}, "shop", AppAccess::kExec);
  EXPECT_EQ(PermissionsToRevoke(one, model::AppId("shop")).size(), one.size());
}

}  // namespace
}  // namespace keelson::control
