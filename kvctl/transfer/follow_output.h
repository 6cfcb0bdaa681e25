// What the commands of `kvctl follow` print.
#pragma once

#include <string>

#include "kvctl/cli/command.h"
#include "kvctl/follow/compare.h"
#include "kvctl/follow/forced_switch.h"
#include "kvctl/follow/switch.h"

namespace keelson::kvctl {

// `is_full`: the target has the alarm NOSPACE.
Answer FollowStatusAnswer(const v1::FollowStatus& status, bool is_full);
// etcd keeps no record, so its status is a comparison with the source's.
Answer EtcdFollowStatusAnswer(const v1::FollowStatus& target, const v1::FollowStatus& source,
                              const follow::Side& source_side, bool is_fed, bool is_full);
Answer ComparisonAnswer(const follow::Comparison& comparison);
Answer SwitchAnswer(const follow::SwitchResult& result);
Answer ForcedSwitchAnswer(const follow::ForcedSwitch& result);

// Says which side accepts writes after a failed switch, and what to do.
std::string AdviceAfterSwitch(const follow::SwitchResult& result);

}  // namespace keelson::kvctl
