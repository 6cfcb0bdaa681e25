#include "cluster/net/process/control_core.h"

#include "base/check.h"
#include "cluster/net/process/hand_over.h"

namespace keelson::net {

ControlSteps ControlCore::OnLine(ControlClient client, std::string line) {
  ControlSteps steps;
  if (line.empty() && client != 0) {
    steps.answers.emplace_back(client, last_answer_);
  } else if (line == kWho) {
    steps.answers.emplace_back(client, self_);
  } else if (line == kEnd) {
    steps.end = true;
  } else if (line == kTakeOver) {
    if (phase_ != Phase::kServing) return steps;  // one successor at a time
    phase_ = Phase::kOffering;
    successor_ = client;
    steps.give_sockets = client;
  } else if (line == kTaken) {
    if (phase_ != Phase::kOffering || client != successor_) return steps;
    phase_ = Phase::kLeaving;
    steps.leave = true;
  } else if (applying_) {
    waiting_.push_back(client);
    next_ = std::move(line);
  } else {
    asked_ = {client};
    Begin(std::move(line), steps);
  }
  return steps;
}

ControlSteps ControlCore::OnApplied(const std::string& answer) {
  KEELSON_CHECK(applying_, "only one state is applied at a time");
  ControlSteps steps;
  if (!answer.empty()) last_answer_ = answer;
  for (const ControlClient client : asked_) {
    if (client != 0) steps.answers.emplace_back(client, answer);
  }
  asked_ = std::exchange(waiting_, {});
  applying_ = false;
  if (!asked_.empty()) Begin(std::exchange(next_, {}), steps);
  return steps;
}

void ControlCore::Begin(std::string state, ControlSteps& steps) {
  applying_ = true;
  steps.begins = true;
  steps.is_new = asked_.front() != 0;
  steps.apply = std::move(state);
}

ControlSteps ControlCore::OnGone(ControlClient client) {
  if (phase_ == Phase::kOffering && client == successor_) phase_ = Phase::kServing;
  return {};
}

}  // namespace keelson::net
