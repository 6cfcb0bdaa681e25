#include "cluster/compose/backups.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/keys.h"
#include "cluster/compose/units.h"
#include "cluster/model/backup_policy.h"
#include "cluster/model/codec.h"
#include "cluster/model/volume.h"

namespace keelson::compose {
namespace {

using model::BackupMethod;
using model::BackupRule;

constexpr char kBackupKey[] = "x-backup";

// Runs the script in $0 so that any failure counts. Otherwise `pg_dump | gzip` always succeeds.
constexpr char kStrictShell[] = R"sh(for shell in /bin/sh bash; do
  "$shell" -o pipefail -c : 2> /dev/null && exec "$shell" -e -o pipefail -c "$0"
done
case $0 in *[!\|]\|[!\|]*) echo "a pipe needs bash, or a shell with pipefail" >&2; exit 2; esac
exec /bin/sh -e -c "$0")sh";

// Compose files also use the key as the anchor of a service, or of its variables or labels.
bool IsBackupAnchor(const JsonValue& value) {
  if (value.is_array()) return true;
  if (value.Find("target") != nullptr || value.Find("schedule") != nullptr) return false;
  return absl::c_any_of(value.members, [](const auto& member) {
    const std::string& key = member.first;
    if (key == "volumes") return member.second.is_array();
    const bool is_variable_or_label =
        key.find_first_not_of("abcdefghijklmnopqrstuvwxyz_-") != std::string::npos;
    return is_variable_or_label ||
           (!key.starts_with("x-") && RowOf(ItemOf(*RowOf(FileKey(), "services")), key) != nullptr);
  });
}

class BackupReader {
 public:
  BackupReader(const Project& project, const JsonValue& document, Package* package)
      : project_(project), document_(document), package_(*package) {}

  model::BackupSpec Read() {
    if (const JsonValue* const top = project_.model.Find(kBackupKey)) ReadApplication(*top);
    for (const auto& [name, volume] : project_.model.MembersOf("volumes")) {
      if (const JsonValue* const value = volume.Find(kBackupKey))
        ReadVolume(absl::StrCat("volumes.", name, ".", kBackupKey), name, *value);
    }
    if (spec_.application && spec_.application->enabled) CoverUnmounted();
    const auto has_check = [](const auto& entry) { return !entry.second.check.empty(); };
    if (spec_.drill && absl::c_none_of(spec_.volumes, has_check))
      Wrong("x-backup.drill", "needs a volume with a `check` command");
    return spec_;
  }

  const std::vector<std::string>& problems() const { return problems_; }

 private:
  enum class Level { kApplication, kVolume };

  void Wrong(const std::string& path, const std::string& text) {
    problems_.push_back(absl::StrCat(project_.Where(path), path, " ", text));
  }
  void Remark(const std::string& path, const std::string& text) {
    package_.remarks.push_back(
        absl::StrCat(project_.Where(path), path, " makes no backups: ", text));
  }

  void ReadApplication(const JsonValue& value) {
    if (IsBackupAnchor(value)) return Remark(kBackupKey, "it looks like a part of a service");
    spec_.application = ReadRule(kBackupKey, value, Level::kApplication);
    if (spec_.application->method == BackupMethod::kDump)
      Wrong("x-backup.method", "can be dump only for a volume");
    for (const auto& [name, rule] : value.MembersOf("volumes"))
      ReadVolume("x-backup.volumes." + name, name, rule);
  }

  BackupRule ReadRule(const std::string& path, const JsonValue& value, Level level) {
    BackupRule rule{.enabled = value.text != "false"};
    if (!value.is_object() && value.text != "true" && value.text != "false")
      Wrong(path, "must be true, false or a mapping such as {target: NAME}");
    for (const auto& [key, member] : value.members) {
      const std::string below = absl::StrCat(path, ".", key);
      if (ReadCommonKey(below, key, member, &rule)) continue;
      if (level == Level::kVolume) {
        ReadVolumeKey(below, key, member, &rule);
      } else if (key == "drill") {
        spec_.drill = ReadSchedule(below, member);
      } else if (key != "volumes") {
        Wrong(below,
              "is not a key for an application; those are target, schedule, keep, method, "
              "max_pause, drill and volumes");
      } else if (!member.is_object()) {
        Wrong(below, "must map volumes to their settings");
      }
    }
    if (rule.max_pause && (rule.method == BackupMethod::kStop || !rule.dump.empty()))
      Wrong(path + ".max_pause", "applies only to the method snapshot");
    return rule;
  }

  bool ReadCommonKey(const std::string& path, const std::string& key, const JsonValue& value,
                     BackupRule* rule) {
    if (key == "target") {
      ReadTarget(path, value.text);
    } else if (key == "schedule") {
      rule->schedule = ReadSchedule(path, value);
    } else if (key == "keep") {
      rule->keep = ReadKeep(path, value);
    } else if (key == "method") {
      const auto method = model::Decode<BackupMethod>(value);
      if (!method.ok() || value.text.empty()) Wrong(path, "must be snapshot, dump or stop");
      rule->method = method.value_or(BackupMethod::kSnapshot);
    } else if (key == "max_pause") {
      rule->max_pause = absl::Nanoseconds(ParseTime(value.text).value_or(0));
      if (*rule->max_pause < absl::Seconds(1)) Wrong(path, "must be a duration of at least 1s");
    } else {
      return false;
    }
    return true;
  }

  void ReadVolumeKey(const std::string& path, const std::string& key, const JsonValue& value,
                     BackupRule* rule) {
    if (key == "service") {
      rule->service = value.text;
    } else if (key == "dump") {
      rule->dump = ReadCommand(path, value);
    } else if (key == "load") {
      rule->load = ReadCommand(path, value);
    } else if (key == "check") {
      rule->check = ReadCommand(path, value);
    } else {
      Wrong(path,
            "is not a key for a volume; those are target, schedule, keep, method, max_pause, "
            "service, dump, load and check");
    }
  }

  // No message quotes the value: an address may hold a password.
  void ReadTarget(const std::string& path, const std::string& name) {
    if (name.empty() || name.find_first_of("/:@ ") != std::string::npos)
      return Wrong(path, "must be the name of a target; `kvctl backup-target add` creates one");
    if (spec_.target.value_or(name) != name)
      Wrong(path, absl::StrCat("differs from ", *spec_.target, "; an application has one target"));
    spec_.target = name;
  }

  std::optional<model::BackupSchedule> ReadSchedule(const std::string& path,
                                                    const JsonValue& value) {
    auto schedule = model::BackupSchedule::Parse(value.text);
    if (!schedule) Wrong(path, absl::StrCat("must be ", model::BackupSchedule::kForms));
    return schedule;
  }

  model::Retention ReadKeep(const std::string& path, const JsonValue& value) {
    model::Retention keep;
    bool valid = value.is_object() || SetRetention("last", value.text, &keep);
    for (const auto& [period, count] : value.members)
      valid &= SetRetention(period, count.text, &keep);
    if (!valid || keep == model::Retention())
      Wrong(path,
            "must be a positive number, or a mapping of last, hourly, daily, weekly, monthly and "
            "yearly to numbers");
    return keep;
  }

  model::StringList ReadCommand(const std::string& path, const JsonValue& value) {
    if (value.is_text() && !value.text.empty()) return {"/bin/sh", "-c", kStrictShell, value.text};
    model::StringList words;
    for (const JsonValue& item : value.items) {
      if (item.is_text() || !item.text.empty()) words.push_back(item.text);
    }
    if (words.empty() || words.size() != value.items.size())
      Wrong(path, "must be a shell command, or a list of words");
    return words;
  }

  // Returns the stored name of the volume that the user calls `name`, and adds its services.
  std::optional<std::string> Resolve(const std::string& name, std::set<std::string>* users) const {
    std::optional<std::string> stored;
    for (const auto& [key, volume] : project_.model.MembersOf("volumes")) {
      if (key == name) stored = volume.TextOf("name", name);
    }
    const auto add = [&](const std::string& service, std::string_view target) {
      if (!stored) stored = service + ":" + std::string(model::WithoutTrailingSlash(target));
      users->insert(service);
    };
    const std::string source = stored.value_or(std::string(model::WithoutTrailingSlash(name)));
    for (const Mount& mount : package_.mounts) {
      if (mount.path == source && mount.is_writable) add(mount.service, mount.target);
    }
    for (const auto& [service, spec] : document_.MembersOf("services")) {
      if (name.starts_with(service + ":/")) add(service, name.substr(service.size() + 1));
      for (const JsonValue& mount : spec.ItemsOf("volumes")) {
        if (!source.empty() && model::WithoutTrailingSlash(mount.TextOf("source")) == source)
          add(service, mount.TextOf("target"));
      }
    }
    return stored;
  }

  // A release lacks the volumes that only `kvctl run` mounts.
  void CoverUnmounted() {
    for (const auto& [name, volume] : project_.model.MembersOf("volumes")) {
      std::set<std::string> users;
      const std::optional<std::string> stored = Resolve(name, &users);
      if (stored && users.empty() && IsPlainVolume(name) && !volume.BoolOf("x-ephemeral"))
        spec_.unmounted.try_emplace(*stored);
    }
  }

  bool IsPlainVolume(const std::string& name) const {
    return absl::c_any_of(project_.model.MembersOf("volumes"), [&name](const auto& entry) {
      const JsonValue& volume = entry.second;
      return entry.first == name && !volume.BoolOf("external") &&
             volume.TextOf("driver", "local") == "local" && volume.MembersOf("driver_opts").empty();
    });
  }

  void ReadVolume(const std::string& path, const std::string& name, const JsonValue& value) {
    BackupRule rule = ReadRule(path, value, Level::kVolume);
    std::set<std::string> users;
    const std::optional<std::string> stored = Resolve(name, &users);
    if (!stored && project_.disabled.empty())
      return Wrong(path, "is not a named volume, a writable path or SERVICE:TARGET");
    if (users.empty() && stored && IsPlainVolume(name)) {
      // Commands run only in a deployed service.
      const bool has_commands = rule.method == BackupMethod::kDump || !rule.dump.empty() ||
                                !rule.load.empty() || !rule.check.empty() || rule.service;
      spec_.unmounted[*stored] = has_commands ? BackupRule{.enabled = false} : rule;
      if (!has_commands) return;
    }
    if (users.empty()) return Remark(path, "no service mounts it");
    if (!rule.dump.empty() && !rule.method) rule.method = BackupMethod::kDump;
    const bool dumps = rule.method == BackupMethod::kDump;
    if (dumps == rule.dump.empty() || dumps == rule.load.empty())
      Wrong(path, "needs both `dump` and `load` for the method dump, and neither for another one");
    if (dumps || !rule.check.empty()) {
      if (!rule.service && users.size() == 1) rule.service = *users.begin();
      if (!users.contains(rule.service.value_or("")))
        Wrong(path + ".service",
              "must name the service that runs the commands: " + absl::StrJoin(users, " or "));
    } else if (rule.service) {
      Wrong(path + ".service", "applies only to the commands dump, load and check");
    }
    if (!spec_.volumes.emplace(*stored, std::move(rule)).second)
      Wrong(path, "is the second x-backup of that volume");
  }

  const Project& project_;
  const JsonValue& document_;
  Package& package_;
  model::BackupSpec spec_;
  std::vector<std::string> problems_;
};

}  // namespace

std::vector<std::string> PackBackups(const Project& project, JsonValue* document,
                                     Package* package) {
  BackupReader reader(project, *document, package);
  const model::BackupSpec spec = reader.Read();
  for (auto& [name, volume] : document->Find("volumes")->members) volume.Remove(kBackupKey);
  if (spec != model::BackupSpec()) document->Set(kBackupKey, model::Encode(spec));
  return reader.problems();
}

}  // namespace keelson::compose
