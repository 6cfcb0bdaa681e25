#include "kvctl/tune/databases.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/compose/template.h"
#include "cluster/schedule/eligible.h"

namespace keelson::kvctl {
namespace {

constexpr int64_t kMebibyte = 1 << 20;

// The server's program, by the name of the image.
std::optional<std::string> ServerOf(const model::ServiceSpec& spec) {
  static const std::map<std::string, std::string> servers = {
      {"postgres", "postgres"}, {"postgresql", "postgres"},  {"postgis", "postgres"},
      {"pgvector", "postgres"}, {"timescaledb", "postgres"}, {"mysql", "mysqld"},
      {"mariadb", "mariadbd"},  {"redis", "redis-server"},   {"valkey", "valkey-server"}};
  const std::string name = spec.image.substr(spec.image.rfind('/') + 1);
  const auto found = servers.find(name.substr(0, name.find_first_of(":@")));
  if (found == servers.end() || spec.schedule || spec.create_only) return std::nullopt;
  return found->second;
}

struct Budget {
  int64_t mebibytes = 0;
  std::string basis = {};
};

// The service's host, or else the smallest one that it may get.
absl::StatusOr<Budget> ShareOfHost(const model::ApplicationSpec& application,
                                   const std::string& name, const model::ClusterView& view) {
  std::set<std::pair<int64_t, std::string>> hosts, own;
  std::set<model::ServiceId> databases;
  const schedule::Service service = schedule::ServiceOf(name, application.services.at(name));
  for (const auto& [host, facts] : view.hosts()) {
    if (schedule::IneligibleBecause(host, facts, service).empty())
      hosts.emplace(facts.info->memory, host);
    for (const auto* const task : view.TasksOn(host)) {
      const model::SlotId* const slot = task->second.slot();
      if (facts.info && slot != nullptr &&
          slot->service == model::ServiceId{application.name, name})
        own.emplace(facts.info->memory, host);
    }
  }
  if (!own.empty()) hosts = own;
  if (hosts.empty())
    return absl::FailedPreconditionError("no host can run " + name +
                                         "; give it a mem_reservation to tune it for that size");
  const auto& [memory, host] = *hosts.begin();
  for (const auto& [other, spec] : application.services) {
    if (ServerOf(*spec)) databases.insert({application.name, other});
  }
  for (const auto* const task : view.TasksOn(host)) {
    const auto& allocation = task->second.allocation;
    if (allocation && ServerOf(*allocation->spec)) databases.insert(allocation->slot.service);
  }
  return Budget{memory / 2 / std::ssize(databases) / kMebibyte,
                absl::StrCat("half of the memory of ", host,
                             databases.size() > 1
                                 ? absl::StrCat(", divided among ", databases.size(), " databases")
                                 : "")};
}

class DatabaseTuner {
 public:
  DatabaseTuner(const model::ServiceSpec& spec, int64_t mebibytes, DatabaseTuning& result)
      : spec_(spec), memory_(mebibytes), result_(result) {}

  void Tune(const std::string& server) {
    ChooseCommand(server);
    if (result_.command.empty()) return;
    if (server == "postgres") {
      TunePostgres();
    } else if (server.ends_with("-server")) {
      Argument(
          "maxmemory", absl::StrCat(" ", memory_ / 2, "mb"),
          "half, since a background save can double the use; beyond it, maxmemory-policy decides");
    } else {
      const int64_t pool = memory_ < 1024 ? memory_ / 4 : memory_ * 6 / 10 / 128 * 128;
      Argument(
          "innodb-buffer-pool-size",
          absl::StrCat("=", pool >= 2048 ? pool / 1024 * 1024 : std::min<int64_t>(pool, 1024), "M"),
          "up to 60 %, in whole chunks; connections and the server need the rest");
    }
    if (!spec_.limits.mem_reservation)
      Key("mem_reservation", memory_, "keeps other reservations off this memory");
    if (!spec_.limits.mem_limit)
      Key("mem_limit", memory_ * 3 / 2, "leaves room for peaks, and protects the host");
  }

 private:
  // The images' entry points put the server's name before a command that begins with a dash.
  void ChooseCommand(const std::string& server) {
    std::vector<std::string> command = spec_.process.command.value_or(std::vector<std::string>());
    if (command.empty() || command[0].starts_with('-')) command.insert(command.begin(), server);
    const bool is_server = command[0].ends_with(server) || command[0] == "mysqld";
    if (!is_server || spec_.process.entrypoint || absl::StrContains(spec_.image, "bitnami") ||
        absl::c_linear_search(command, "--sentinel")) {
      result_.remarks.push_back("It is not tuned, because its command does not start " + server +
                                " directly.");
      return;
    }
    if (const auto reason = OwnSizing(command)) {
      result_.remarks.push_back("It is not tuned, because " + *reason + ".");
      return;
    }
    result_.command = command;
  }

  // A limit below the user's own size would evict keys, or get the server killed.
  std::optional<std::string> OwnSizing(const std::vector<std::string>& command) const {
    const std::string text =
        absl::AsciiStrToLower(absl::StrReplaceAll(absl::StrJoin(command, " "), {{"-", "_"}}));
    const auto mentions = [&text](const char* word) { return absl::StrContains(text, word); };
    const auto is_configuration = [](const auto& mount) {
      return absl::StrContains(mount.target, "conf") || mount.target.ends_with(".cnf") ||
             mount.target.starts_with("/etc/mysql");
    };
    if ((command.size() > 1 && !command[1].starts_with('-')) || mentions("config_file") ||
        mentions("__defaults_") || mentions("__include") ||
        absl::c_any_of(spec_.mounts, is_configuration))
      return "its configuration file may set its memory";
    if (mentions("maxmemory") || mentions("shared_buffers") || mentions("buffer_pool_size") ||
        absl::c_any_of(command, [](const std::string& word) { return word.starts_with("-B"); }))
      return "its command has a memory size or an eviction policy";
    return std::nullopt;
  }

  std::string CommandText() const {
    return absl::StrReplaceAll(absl::StrJoin(result_.command, " "), {{"-", "_"}});
  }

  void TunePostgres() {
    const auto set = [this](const char* name, int64_t mebibytes, const std::string& reason) {
      Argument(name, absl::StrCat("=", mebibytes, "MB"), reason);
    };
    const std::vector<std::string> given = absl::StrSplit(CommandText(), "max_connections=");
    const int64_t connections =
        given.size() > 1 ? std::max<int64_t>(std::strtoll(given.back().c_str(), nullptr, 10), 1)
                         : 100;
    const int64_t maintenance = std::clamp<int64_t>(memory_ / 16, 16, 2048);
    set("shared_buffers", memory_ / 4, "a quarter; PostgreSQL also relies on the kernel's cache");
    set("effective_cache_size", memory_ * 3 / 4, "tells the planner the size of both caches");
    set("work_mem", std::max<int64_t>(memory_ / 4 / connections, 1),
        absl::StrCat("a quarter, divided among ", connections, " connections, but at least 1 MB"));
    set("maintenance_work_mem", maintenance,
        "a sixteenth, up to 2 GB, for VACUUM and CREATE INDEX");
    if (memory_ > 2048)
      set("max_wal_size", std::min<int64_t>(memory_ / 2, 4096),
          "fewer checkpoints; the volume needs this much free space");
    if (!spec_.limits.shm_size)
      Key("shm_size", std::max<int64_t>(memory_ / 4, 128),
          "parallel queries and VACUUM exceed Docker's 64 MB");
  }

  void Argument(const std::string& name, const std::string& value, const std::string& reason) {
    for (const absl::string_view word : absl::StrSplit(CommandText(), absl::ByAnyChar(" ="))) {
      const std::string plain = absl::StrReplaceAll(name, {{"-", "_"}});
      if (word != plain && word != "__" + plain && word != "_c" + plain) continue;
      return result_.remarks.push_back(name + " stays as the command sets it.");
    }
    result_.settings.push_back({"command", absl::StrCat("--", name, value), reason});
  }

  void Key(const char* key, int64_t mebibytes, const char* reason) {
    result_.settings.push_back({key, absl::StrCat(mebibytes, "m"), reason});
  }

  const model::ServiceSpec& spec_;
  const int64_t memory_;  // In MiB.
  DatabaseTuning& result_;
};

std::string CommandOverrideOf(const DatabaseTuning& tuning) {
  const JsonValue& written = tuning.written_command;
  std::string items, comments, line = written.text;
  for (const JsonValue& word : written.items)
    absl::StrAppend(&items, "      - ", ToJson(word), "\n");
  if (written.is_null()) {
    for (const std::string& word : tuning.command)
      absl::StrAppend(&items, "      - ", JsonString(absl::StrReplaceAll(word, {{"$", "$$"}})),
                      "\n");
  }
  for (const auto& [key, value, reason] : tuning.settings) {
    if (key != "command") continue;
    absl::StrAppend(&items, "      - ", absl::StrReplaceAll(value, {{" ", "\n      - "}}), "  # ",
                    reason, "\n");
    absl::StrAppend(&comments, "    # ", value, ": ", reason, "\n");
    absl::StrAppend(&line, " ", value);
  }
  if (comments.empty()) return "";
  // A text is split into words only after its variables have been filled in.
  return written.is_text() ? absl::StrCat(comments, "    command: ", JsonString(line), "\n")
                           : absl::StrCat("    command:\n", items);
}

std::string ServiceOverrideOf(const DatabaseTuning& tuning) {
  std::string text = CommandOverrideOf(tuning);
  for (const auto& [key, value, reason] : tuning.settings) {
    if (key != "command") absl::StrAppend(&text, "    ", key, ": ", value, "  # ", reason, "\n");
  }
  return text;
}

// An included project can have variables of its own, which the override file would not see.
bool YieldsCommand(const std::string& text, const compose::Variables& variables,
                   const std::vector<std::string>& command) {
  compose::Lookup lookup{.find =
                             [&variables](const std::string& name) {
                               const auto found = variables.find(name);
                               return found == variables.end() ? nullptr : &found->second;
                             },
                         .missing = [](const std::string&) {}};
  const auto unquoted = [](const std::string& words) {
    return absl::StrReplaceAll(words, {{"\"", ""}, {"'", ""}, {"\\", ""}});
  };
  const std::string filled = unquoted(compose::Interpolate(text, &lookup).value_or(""));
  return std::all_of(command.begin() + 1, command.end(), [&](const std::string& word) {
    return absl::StrContains(filled, unquoted(word));
  });
}

}  // namespace

absl::StatusOr<std::vector<DatabaseTuning>> TuneDatabases(const model::ApplicationSpec& application,
                                                          const model::ClusterView& view) {
  std::vector<DatabaseTuning> tunings;
  for (const auto& [name, spec] : application.services) {
    const std::optional<std::string> server = ServerOf(*spec);
    if (!server) continue;
    const model::LimitSpec& limits = spec->limits;
    const int64_t stated =
        limits.mem_reservation.value_or(limits.mem_limit.value_or(0)) / kMebibyte;
    KEELSON_TRY_VALUE(budget, stated > 0 ? Budget{stated, limits.mem_reservation ? "its reservation"
                                                                                 : "its limit"}
                                         : ShareOfHost(application, name, view));
    DatabaseTuning& tuning = tunings.emplace_back(
        DatabaseTuning{name, absl::StrCat(budget.mebibytes, " MiB, ", budget.basis)});
    if (const int64_t least = server->starts_with('m') ? 512 : 64; budget.mebibytes < least) {
      tuning.remarks.push_back(
          absl::StrCat("It is not tuned, because it has less than ", least, " MiB."));
    } else {
      DatabaseTuner(*spec, budget.mebibytes, tuning).Tune(*server);
    }
  }
  return tunings;
}

void KeepVariables(const compose::Project& written, std::vector<DatabaseTuning>* tunings) {
  const JsonValue* const services = written.model.Find("services");
  for (DatabaseTuning& tuning : *tunings) {
    if (tuning.command.size() < 2) continue;
    const JsonValue* const service = services ? services->Find(tuning.service) : nullptr;
    const JsonValue* const command = service ? service->Find("command") : nullptr;
    if (command != nullptr) {
      const std::string text =
          command->is_text() ? command->text : absl::StrJoin(service->TextsOf("command"), " ");
      if (compose::VariablesIn(text).empty()) continue;
      tuning.written_command = *command;
      if (YieldsCommand(text, written.variables, tuning.command)) continue;
    }
    tuning.settings.clear();
    tuning.remarks = {
        "It is not tuned, because its command may have variables that an override file does not "
        "see. Run this command on the file that defines the service."};
  }
}

std::string OverrideFileOf(const std::vector<DatabaseTuning>& tunings) {
  std::string text = "services:\n";
  for (const DatabaseTuning& tuning : tunings) {
    absl::StrAppend(&text, "  # ", tuning.service, " has ", tuning.basis, ".\n");
    for (const std::string& remark : tuning.remarks) absl::StrAppend(&text, "  # ", remark, "\n");
    absl::StrAppend(&text, "  ", tuning.service, tuning.settings.empty() ? ": {}\n" : ":\n",
                    ServiceOverrideOf(tuning));
  }
  return text;
}

}  // namespace keelson::kvctl
