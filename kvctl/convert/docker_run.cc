#include "kvctl/convert/docker_run.h"

#include <deque>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "kvctl/convert/conversion.h"

namespace keelson::kvctl {
namespace {

struct RunOption {
  enum Form { kText, kList, kNetwork, kLimit, kPair, kSwitch, kImplied, kLostSwitch };
  const char* name;
  Form form = kText;
  const char* key = nullptr;  // A path with dots. The default is the name with underscores.
  char letter = 0;
};

constexpr RunOption kRunOptions[] = {
    {"add-host", RunOption::kList, "extra_hosts"},
    {"cap-add", RunOption::kList},
    {"cap-drop", RunOption::kList},
    {"cgroup-parent"},
    {"cpu-period"},
    {"cpu-quota"},
    {"cpu-shares", RunOption::kText, nullptr, 'c'},
    {"cpus"},
    {"cpuset-cpus", RunOption::kText, "cpuset"},
    {"detach", RunOption::kImplied, nullptr, 'd'},
    {"device", RunOption::kList, "devices"},
    {"disable-content-trust", RunOption::kImplied},
    {"dns", RunOption::kList},
    {"dns-opt", RunOption::kList},
    {"dns-search", RunOption::kList},
    {"entrypoint"},
    {"env", RunOption::kList, "environment", 'e'},
    {"env-file", RunOption::kList},
    {"expose", RunOption::kList},
    {"group-add", RunOption::kList},
    {"health-cmd", RunOption::kText, "healthcheck.test"},
    {"health-interval", RunOption::kText, "healthcheck.interval"},
    {"health-retries", RunOption::kText, "healthcheck.retries"},
    {"health-timeout", RunOption::kText, "healthcheck.timeout"},
    {"hostname", RunOption::kText, nullptr, 'h'},
    {"init", RunOption::kSwitch},
    {"interactive", RunOption::kSwitch, "stdin_open", 'i'},
    {"ipc"},
    {"label", RunOption::kList, "labels", 'l'},
    {"link", RunOption::kList, "links"},
    {"log-driver", RunOption::kText, "logging.driver"},
    {"log-opt", RunOption::kPair, "logging.options"},
    {"mac-address"},
    {"memory", RunOption::kText, "mem_limit", 'm'},
    {"memory-reservation", RunOption::kText, "mem_reservation"},
    {"memory-swap", RunOption::kText, "memswap_limit"},
    {"name", RunOption::kText, "container_name"},
    {"net", RunOption::kNetwork, "network_mode"},
    {"network", RunOption::kNetwork, "networks"},
    {"no-healthcheck", RunOption::kSwitch, "healthcheck.disable"},
    {"oom-kill-disable", RunOption::kSwitch},
    {"pid"},
    {"privileged", RunOption::kSwitch},
    {"publish", RunOption::kList, "ports", 'p'},
    {"publish-all", RunOption::kLostSwitch, nullptr, 'P'},
    {"quiet", RunOption::kImplied, nullptr, 'q'},
    {"read-only", RunOption::kSwitch},
    {"restart"},
    {"rm", RunOption::kImplied},
    {"security-opt", RunOption::kList},
    {"shm-size"},
    {"sig-proxy", RunOption::kImplied},
    {"stop-signal"},
    {"sysctl", RunOption::kList, "sysctls"},
    {"tmpfs", RunOption::kList},
    {"tty", RunOption::kSwitch, nullptr, 't'},
    {"ulimit", RunOption::kLimit, "ulimits"},
    {"user", RunOption::kText, nullptr, 'u'},
    {"volume", RunOption::kList, "volumes", 'v'},
    {"volumes-from", RunOption::kList},
    {"workdir", RunOption::kText, "working_dir", 'w'},
};

std::string KeyOfOption(const RunOption& option) {
  return option.key != nullptr ? option.key : absl::StrReplaceAll(option.name, {{"-", "_"}});
}

const RunOption* FindRunOption(const std::string& name) {
  const auto* const found = absl::c_find_if(kRunOptions, [&name](const RunOption& one) {
    return name == one.name || name == KeyOfOption(one) || name == std::string(1, one.letter);
  });
  return found != std::end(kRunOptions) ? found : nullptr;
}

void ApplyNetworkOption(const std::string& value, JsonValue& service) {
  if (value == "host" || value == "none" || value.find(':') != std::string::npos) {
    service.Set("network_mode", JsonValue::Text(value));
  } else if (value != "bridge") {
    AddToList(service, "networks", value);
  }
}

// Takes the first option from `words`. Docker once also accepted long names with a single dash.
std::pair<std::string, std::string> TakeRunOption(std::deque<std::string>& words) {
  std::string word = words.front().substr(1);
  words.pop_front();
  const bool is_long =
      word.starts_with('-') || FindRunOption(word.substr(0, word.find('='))) != nullptr;
  if (word.starts_with('-')) word.erase(0, 1);
  const std::string name = word.substr(0, is_long ? word.find('=') : 1),
                    rest = word.substr(name.size());
  const RunOption* const option = FindRunOption(name);
  if (rest.starts_with('=')) return {name, rest.substr(1)};
  if (option != nullptr && option->form >= RunOption::kSwitch) {
    if (!rest.empty()) words.push_front("-" + rest);
    return {name, "true"};
  }
  if (!rest.empty() || words.empty()) return {name, rest};
  const std::string value = words.front();
  words.pop_front();
  return {name, value};
}

}  // namespace

bool ApplyRunOption(const std::string& name, const std::string& value, JsonValue& service) {
  const RunOption* const option = FindRunOption(name);
  bool is_on = false;
  if (option == nullptr || (option->form >= RunOption::kSwitch && !absl::SimpleAtob(value, &is_on)))
    return false;
  const std::vector<std::string> path = absl::StrSplit(KeyOfOption(*option), '.');
  JsonValue& parent = path.size() == 2 ? MappingAt(service, path[0]) : service;
  const std::string& key = path.back();
  const std::pair<std::string, std::string> pair = absl::StrSplit(value, absl::MaxSplits('=', 1));
  const std::vector<std::string> limits = absl::StrSplit(pair.second, ':');
  if (option->form == RunOption::kText) parent.Set(key, JsonValue::Text(value));
  if (option->form == RunOption::kList) AddToList(parent, key, value);
  if (option->form == RunOption::kNetwork) ApplyNetworkOption(value, service);
  if (option->form == RunOption::kPair)
    MappingAt(parent, key).Set(pair.first, JsonValue::Text(pair.second));
  if (option->form == RunOption::kLimit) {
    MappingAt(parent, key)
        .Set(pair.first, JsonValue::Object({{"soft", JsonValue::Text(limits.front())},
                                            {"hard", JsonValue::Text(limits.back())}}));
  }
  if (option->form == RunOption::kSwitch) parent.Set(key, JsonValue::Bool(is_on));
  return option->form != RunOption::kLostSwitch || !is_on;
}

std::vector<std::string> ApplyRunCommand(std::vector<std::string> words, JsonValue& service) {
  std::vector<std::string> lost;
  std::deque<std::string> rest(words.begin(), words.end());
  while (!rest.empty() && rest.front().starts_with('-') && rest.front() != "--") {
    const auto [name, value] = TakeRunOption(rest);
    if (!ApplyRunOption(name, value, service))
      lost.push_back((name.size() == 1 ? "-" : "--") + name);
  }
  if (!rest.empty() && rest.front() == "--") rest.pop_front();
  if (!rest.empty())
    service.members.emplace(service.members.begin(), "image", JsonValue::Text(rest.front()));
  if (rest.size() > 1) service.Set("command", JsonValue::Texts({rest.begin() + 1, rest.end()}));
  return lost;
}

}  // namespace keelson::kvctl
