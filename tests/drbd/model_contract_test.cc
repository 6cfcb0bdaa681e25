// Runs the scripts of contract/ on the model. tests/machines/pair.py runs them on the real DRBD.
#include <algorithm>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "cluster/drivers/drbd/system.h"
#include "gtest/gtest.h"
#include "tests/drbd/verbs.h"
#include "tests/mirror/drbd_model.h"

namespace keelson::drbd {
namespace {

using Words = std::vector<std::string>;

constexpr char kContract[] = "tests/drbd/contract/";

// The name of a host, a or b, is also its address.
class ScriptedHost {
 public:
  ScriptedHost(testing::DrbdModel& model, const std::string& name)
      : model_(model), host_(model.HostAt(name)), name_(name) {
    host_.handler_of_promote = [this](const std::string& /*resource*/) {
      asked_ = true;
      return agrees_;
    };
    host_.handler = [this](const std::string& resource, const testing::ModelDevice::Done& respond) {
      respond(host_.handler_of_promote(resource));
    };
  }

  bool Act(Words words) {
    const std::string verb = words.at(0);
    const Words rest(words.begin() + 1, words.end());
    if (verb == "expect") return Await(rest);
    if (verb == "fails") return !RunVerb(host_, rest).ok();
    if (verb == "reads") return Reads(std::stoll(rest.at(0)));
    if (verb == "handler") {
      agrees_ = rest.at(0) == "agree";
      asked_ = false;
    } else if (verb == "write") {
      write_ = "waiting";
      host_.Write(ContractDevice().name, std::stoll(rest.at(0)),
                  [this](bool acknowledged) { write_ = acknowledged ? "acknowledged" : "failed"; });
    } else if (verb == "cut") {
      model_.Cut(name_);
    } else if (verb == "heal") {
      model_.Heal(name_);
    } else if (verb == "power-off") {
      host_.LosePower();
    } else if (verb == "power-on") {
      asked_ = false;
    } else {
      if (verb == "connect") words.insert(words.begin() + 1, {name_, name_ == "a" ? "b" : "a"});
      return RunVerb(host_, words).ok();
    }
    return true;
  }

  std::set<std::string> Facts() {
    Words facts = FactsOf(host_.Observe(ContractDevice()).value());
    facts.insert(facts.end(), {asked_ ? "asked" : "not-asked", "write=" + write_});
    return {facts.begin(), facts.end()};
  }

 private:
  bool Await(const Words& wanted) {
    const auto holds = [this](const std::string& fact) { return Facts().contains(fact); };
    for (int tick = 0; tick < 100; ++tick) {
      if (std::all_of(wanted.begin(), wanted.end(), holds)) return true;
      model_.Tick();
    }
    return false;
  }

  bool Reads(int64_t number) {
    const testing::ModelDevice& device = host_.devices()[ContractDevice().name];
    return device.state.mounted && !device.image.data.empty() && device.image.data.back() == number;
  }

  testing::DrbdModel& model_;
  testing::ModelHost& host_;
  const std::string name_;
  bool agrees_ = true;
  bool asked_ = false;
  std::string write_ = "none";
};

std::vector<Words> StepsOf(const std::string& file) {
  std::vector<Words> steps;
  const std::string script = ReadFileContent(kContract + file).value();
  for (const auto line : absl::StrSplit(script, '\n', absl::SkipEmpty())) {
    if (line[0] != '#') steps.push_back(absl::StrSplit(line, ' '));
  }
  return steps;
}

void PlayOnModel(const std::string& file) {
  testing::DrbdModel model;
  ScriptedHost a(model, "a");
  ScriptedHost b(model, "b");
  for (const Words& line : StepsOf(file)) {
    for (const Words& step :
         line[0] == "include" ? StepsOf(line[1] + ".steps") : std::vector(1, line)) {
      for (const auto name : absl::StrSplit(step[0], ',')) {
        ScriptedHost& host = name == "a" ? a : b;
        ASSERT_TRUE(host.Act({step.begin() + 1, step.end()}))
            << file << ": " << absl::StrJoin(step, " ") << "\n"
            << name << " has: " << absl::StrJoin(host.Facts(), " ");
      }
    }
  }
}

TEST(DrbdContract, TheModelPassesEveryScript) {
  const Words files = ListNames(kContract);
  ASSERT_FALSE(files.empty()) << "run the test in the root of the repository";
  for (const std::string& file : files) PlayOnModel(file);
}

}  // namespace
}  // namespace keelson::drbd
