// What the compose files of a project say, all together.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/json_value.h"

namespace keelson::compose {

using Variables = std::map<std::string, std::string>;

// Where something stands.
struct Place {
  std::string file = {};
  int line = 0;  // 0: the whole file

  // "compose.yaml:12"
  std::string Text() const;
  friend auto operator<=>(const Place&, const Place&) = default;
};

// What its user has to know, although the project is good.
struct Notice {
  enum class Kind {
    kNotApplied,  // a key that has no effect here, and why
    kRefused,     // a key with which Pack fails, and why
    kRemark,      // anything else: a variable that is not set
  };
  Kind kind = Kind::kRemark;
  Place place = {};
  std::string key = {};  // "services.web.develop"; "" for a remark about something else
  std::string text = {};

  // "compose.yaml:12: services.web.develop is not applied here: ..."
  std::string Text() const;
};

// What became of the keys that the files have: each is in one of these.
struct Tally {
  int applied = 0;
  int not_applied = 0;
  int refused = 0;
};

struct Project {
  std::string name = {};
  std::string directory = {};  // absolute; relative paths in the model begin here

  // The canonical form: `name`, `services`, `networks`, `volumes`, `configs`, `secrets` and
  // extensions, in their long forms. Services whose profiles are off are not in it. Sizes and
  // durations are as they were written; Pack makes numbers of them.
  JsonValue model = {};

  std::vector<Notice> notices = {};
  Tally tally = {};
  std::vector<std::string> files = {};     // all that were read for it
  std::vector<std::string> profiles = {};  // all that its services name
  std::vector<std::string> disabled = {};  // the services whose profiles are off
  Variables variables = {};                // of the environment and of .env
  // What configs and secrets take from the environment: "secrets.token" and its text.
  Variables contents = {};
  // Where each key of the model stands: "services.web.ports.0".
  std::map<std::string, Place> places = {};

  // The problems with the `env_file` and `label_file` of each service, a line each.
  std::map<std::string, std::vector<std::string>> unreadable = {};
  // The services that a command names, and their dependencies. Without this set, it concerns all.
  // Pack ignores what the other services lack on this machine, so their specs must not be deployed.
  std::optional<std::set<std::string>> selected = {};
  bool underscore_names = false;  // COMPOSE_COMPATIBILITY is set.

  bool IsSelected(const std::string& service) const {
    return !selected || selected->contains(service);
  }
  // "compose.yaml:12: " for the key, or the nearest around it that stands somewhere; else "".
  std::string Where(std::string key) const;
};

}  // namespace keelson::compose
