#include <map>
#include <optional>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/compose/words.h"
#include "kvctl/convert/docker_run.h"
#include "kvctl/convert/sources.h"
#include "kvctl/convert/unit_file.h"

namespace keelson::kvctl {
namespace {

using WordList = std::vector<std::string>;
using WordSet = std::set<std::string>;

std::string ServiceOfUnit(const std::string& unit) {
  const size_t end = absl::EndsWithIgnoreCase(unit, ".service") ? unit.rfind('.') : unit.size();
  return absl::StrReplaceAll(unit.substr(0, end), {{"@", "-"}, {".", "-"}, {":", "-"}});
}

// The words after `docker`, also inside `sh -c`. Empty for any other command.
compose::Words DockerWordsOf(const std::string& command) {
  compose::Words split = compose::SplitCommand(command).value_or(compose::Words());
  WordList& words = split.words;
  if (words.size() == 3 && words[0].ends_with("sh") && words[1].ends_with('c'))
    return DockerWordsOf(words[2]);
  if (!words.empty() && (words[0] == "exec" || words[0].ends_with("/env")))
    words.erase(words.begin());
  if (words.size() < 2 || !words[0].ends_with("docker")) return {};
  words.erase(words.begin());
  return split;
}

// Each unit had the port on its own machine, and several units may use the same number.
JsonValue HostPortOf(const std::string& text) {
  const std::pair<std::string, std::string> sides = absl::StrSplit(text, '/');
  const WordList parts = absl::StrSplit(sides.first, ':');
  int64_t target = 0;
  if (parts.size() > 3 || !absl::SimpleAtoi(parts.back(), &target)) return JsonValue::Text(text);
  JsonValue port =
      JsonValue::Object({{"target", JsonValue::Int(target)}, {"mode", JsonValue::Text("host")}});
  if (parts.size() > 1 && !parts[parts.size() - 2].empty())
    port.Set("published", JsonValue::Text(parts[parts.size() - 2]));
  if (parts.size() > 2) port.Set("host_ip", JsonValue::Text(parts[0]));
  if (!sides.second.empty()) port.Set("protocol", JsonValue::Text(sides.second));
  return port;
}

class UnitConverter {
 public:
  UnitConverter(std::string path, Conversion& conversion)
      : path_(std::move(path)), conversion_(conversion) {}

  // Returns nothing if the unit runs no container.
  std::optional<JsonValue> Convert(const std::vector<Directive>& directives) {
    for (const Directive& one : directives) {
      if (one.key != "Environment") continue;
      for (const std::string& word : WordsIn(one))
        variables_[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
    }
    for (const Directive& one : directives) {
      if (one.key == "ExecStart" && service_.Find("image") == nullptr) ReadStart(one);
    }
    if (service_.Find("image") == nullptr) return std::nullopt;
    for (const Directive& one : directives) {
      if (one.line != start_line_ &&
          !(one.section == "X-Fleet" ? ReadPlacement(one) : ReadOther(one)))
        Note(one, one.key + " is not carried over");
    }
    for (const auto& [label, values] : metadata_) {
      if (values.size() == 1) {
        Constrain(absl::StrCat("node.labels.", label, " == ", *values.begin()));
        continue;
      }
      const std::string either = absl::StrCat(label, "-", absl::StrJoin(values, "-or-"));
      Constrain("node.labels." + either + " == true");
      conversion_.Note(path_, "a constraint has no alternatives, so give those hosts the label " +
                                  either + "=true");
    }
    return service_;
  }

 private:
  void Note(const Directive& at, const std::string& text) {
    conversion_.Note(absl::StrCat(path_, ":", at.line), text);
  }

  WordList WordsIn(const Directive& directive) {
    const auto split = compose::SplitCommand(directive.value);
    if (!split.ok() || !split->rest.empty())
      Note(directive, directive.key + " is carried over only in part; put its values in quotes");
    return split.ok() ? split->words : WordList();
  }

  void Constrain(const std::string& constraint) {
    AddToList(MappingAt(MappingAt(service_, "deploy"), "placement"), "constraints", constraint);
  }

  // An unknown ${NAME} is left for the compose file. A $NAME inside a word is for the container.
  std::string Expand(const Directive& at, const std::string& word, bool is_shell) {
    std::string result;
    for (size_t next = 0; next < word.size();) {
      if (word[next++] != '$') {
        result += word[next - 1];
        continue;
      }
      const size_t braces = word[next] == '{' ? 1 : 0;
      size_t end = next + braces;
      while (absl::ascii_isalnum(word[end]) || word[end] == '_') ++end;
      const std::string name = word.substr(next + braces, end - next - braces);
      if (name.empty() || (braces == 1 ? word[end] != '}' : !is_shell && word != "$" + name)) {
        result += "$$";
        next += word[next] == '$' ? 1 : 0;
        continue;
      }
      if (!variables_.contains(name))
        Note(at, "the variable " + name + " came from the machine; set it in .env, or remove it");
      result += variables_.contains(name) ? absl::StrReplaceAll(variables_[name], {{"$", "$$"}})
                                          : "${" + name + "}";
      next = end + braces;
    }
    return result;
  }

  void ReadStart(const Directive& start) {
    const compose::Words docker = DockerWordsOf(start.value);
    if (docker.words.empty() || docker.words[0] != "run") return;
    const bool is_shell = start.value.substr(0, start.value.find(' ')).ends_with("sh");
    WordList words;
    for (size_t index = 1; index < docker.words.size(); ++index) {
      const std::string& word = docker.words[index];
      const std::string expanded = Expand(start, word, is_shell);
      const bool is_split = word.starts_with('$') && variables_.contains(word.substr(1));
      absl::c_copy(is_split ? WordList(absl::StrSplit(expanded, ' ', absl::SkipEmpty()))
                            : WordList{expanded},
                   std::back_inserter(words));
    }
    for (const std::string& option : ApplyRunCommand(words, service_))
      Note(start, "the option " + option + " is not carried over");
    if (JsonValue* const environment = service_.Find("environment")) {
      // `-e NAME` passes on the unit's own variable.
      for (JsonValue& one : environment->items) {
        if (!absl::StrContains(one.text, '='))
          one.text += "=" + Expand(start, "${" + one.text + "}", false);
      }
    }
    if (JsonValue* const ports = service_.Find("ports")) {
      for (JsonValue& port : ports->items) port = HostPortOf(port.text);
    }
    const auto has = [&start](const char* text) { return absl::StrContains(start.value, text); };
    if (!docker.rest.empty() || has("%H") || has("%m") || (is_shell && (has("`") || has("$("))))
      Note(start,
           "the command needs the shell or the name of its machine; correct the service by hand");
    if (has("SERVICE_"))
      Note(start, "SERVICE_* variables do not register a service of a compose file; use x-service");
    start_line_ = start.line;
  }

  bool ReadPlacement(const Directive& one) {
    const std::string key(absl::StripPrefix(absl::StripPrefix(one.key, "X-"), "Condition"));
    for (const std::string& word : WordsIn(one)) {
      if (key == "MachineOf" || key == "Conflicts") {
        AddToList(MappingAt(service_, "x-placement"), key == "MachineOf" ? "with" : "apart",
                  ServiceOfUnit(word));
      } else if (key == "MachineMetadata" && absl::StrContains(word, '=')) {
        metadata_[word.substr(0, word.find('='))].insert(word.substr(word.find('=') + 1));
      } else if (key == "MachineID") {
        Constrain("node.labels.machine-id == " + word);
        Note(one, "give that machine the label machine-id=" + word);
      } else if (bool is_on = false; key != "Global" || !absl::SimpleAtob(word, &is_on)) {
        return false;
      } else if (is_on) {
        MappingAt(service_, "deploy").Set("mode", JsonValue::Text("global"));
      }
    }
    return true;
  }

  bool ReadOther(const Directive& one) {
    if (one.key == "Restart" && WordSet{"always", "on-failure", "no"}.contains(one.value))
      return ApplyRunOption("restart", one.value, service_);
    if (one.key.starts_with("Exec")) {
      const compose::Words docker = DockerWordsOf(one.value);
      const bool is_routine =
          !docker.words.empty() && WordSet{"kill", "rm", "pull", "stop"}.contains(docker.words[0]);
      return is_routine && docker.rest.empty() && one.key != "ExecReload" &&
             (docker.words[0] != "stop" || docker.words.size() == 2);
    }
    if (!WordSet{"After", "Requires", "Wants"}.contains(one.key))
      return WordSet{"Description", "Documentation",   "Environment",
                     "WantedBy",    "TimeoutStartSec", "KillMode"}
          .contains(one.key);
    for (const std::string& unit : WordsIn(one)) {
      const std::string other = ServiceOfUnit(unit);
      if (unit.ends_with(".target") ||
          WordSet{"docker", "etcd", "etcd2", "fleet", "flanneld"}.contains(other))
        continue;
      // Only After orders the starts. The other two often point back from a sidekick.
      if (one.key == "After") AddToList(service_, "depends_on", other);
      if (one.key != "After")
        Note(one, absl::StrCat(one.key, "=", unit,
                               " is not carried over; `kvctl up` starts all services"));
    }
    return true;
  }

  const std::string path_;
  Conversion& conversion_;
  JsonValue service_ = JsonValue::Object();
  std::map<std::string, std::string> variables_;
  std::map<std::string, WordSet> metadata_;
  int start_line_ = 0;
};

}  // namespace

absl::Status ConvertFleetUnit(const std::string& path, const std::string& text,
                              Conversion& conversion) {
  std::string unit = path.substr(path.rfind('/') + 1);
  if (absl::StrReplaceAll({{"@.", "@1."}}, &unit) > 0)
    conversion.Note(path, "only instance 1 is converted; name each instance, such as " + unit);
  KEELSON_TRY_VALUE(directives, ReadUnitFile(unit, text));
  const std::optional<JsonValue> service = UnitConverter(path, conversion).Convert(directives);
  if (!service) {
    conversion.Note(path,
                    "the unit is left out, because ExecStart is no plain `docker run`; the "
                    "registry replaces units that announce a service");
    return absl::OkStatus();
  }
  JsonValue& target = conversion.Service(ServiceOfUnit(unit));
  if (!target.members.empty() && target != *service)
    return absl::InvalidArgumentError("another file also makes the service " + ServiceOfUnit(unit));
  target = *service;
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
