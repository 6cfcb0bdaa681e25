// Decides what becomes of the lines on the control socket. Knows neither sockets nor threads.
//
// ```
//   serving --kTakeOver--> offering --kTaken--> leaving
//      ^                      |
//      '--that one is gone----'
// ```
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace keelson::net {

using ControlClient = uint64_t;  // 0: nobody

// What is to be done now.
struct ControlSteps {
  // Lines, and to whom each goes.
  std::vector<std::pair<ControlClient, std::string>> answers;
  bool begins = false;             // `apply` is to be applied; then OnApplied is called
  bool is_new = false;             // it came from an agent, and has to be kept
  std::string apply;               // a state, as it came
  ControlClient give_sockets = 0;  // to whom
  bool leave = false;              // listen no more, and end with the last connection
  bool end = false;                // at once
};

class ControlCore {
 public:
  enum class Phase { kServing, kOffering, kLeaving };

  // `self` answers kWho.
  explicit ControlCore(std::string self = "{}") : self_(std::move(self)) {}

  // `client` 0 is the state of the last run. An empty line asks for the last answer again.
  ControlSteps OnLine(ControlClient client, std::string line);

  // The state that a step gave is applied. Those whose state it was, or was overtaken by it, get
  // `answer` once for each of theirs.
  ControlSteps OnApplied(const std::string& answer);

  ControlSteps OnGone(ControlClient client);

  Phase phase() const { return phase_; }

 private:
  void Begin(std::string state, ControlSteps& steps);

  const std::string self_;
  Phase phase_ = Phase::kServing;
  ControlClient successor_ = 0;  // while offering
  bool applying_ = false;
  std::vector<ControlClient> asked_;    // the state that is being applied
  std::vector<ControlClient> waiting_;  // the next one
  std::string next_;
  std::string last_answer_ = "{}";
};

}  // namespace keelson::net
