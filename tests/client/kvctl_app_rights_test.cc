// Rights to one application as permissions of a role.
#include <gtest/gtest.h>

#include "kvctl/apps/app_rights.h"

namespace keelson::kvctl {
namespace {

using client::KeyRange;
using client::Permission;
using client::Right;
using Permissions = std::vector<Permission>;

// `role` after a grant of `wanted`.
Permissions With(Permissions role, const Permissions& wanted) {
  for (const Permission& one : MissingRights(role, wanted)) {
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

TEST(AppRightsTest, AFurtherGrantTakesNothingAway) {
  const Permissions both = With(With({}, AppRights("shop", "deploy")), AppRights("shop", "exec"));
  EXPECT_EQ(RightTo(both, KeyRange::Prefix("/keelson/apps/shop/")), Right::kReadWrite);
  EXPECT_EQ(RightTo(both, KeyRange::Key("/keelson/exec/shop")), Right::kWrite);
  EXPECT_TRUE(MissingRights(both, AppRights("shop", "look")).empty());
}

TEST(AppRightsTest, WhatOtherApplicationsNeedStaysUntilTheLastGoes) {
  const Permissions two = With(With({}, AppRights("shop", "deploy")), AppRights("blog", "look"));
  const Permissions taken = RightsToTake(two, "shop");
  ASSERT_EQ(taken.size(), 1u);
  EXPECT_EQ(taken[0].range, KeyRange::Prefix("/keelson/apps/shop/"));
  const Permissions one = With({}, AppRights("shop", "exec"));
  EXPECT_EQ(RightsToTake(one, "shop").size(), one.size());
}

}  // namespace
}  // namespace keelson::kvctl
