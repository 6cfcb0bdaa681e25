#include "kvctl/cli/settings.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "client/keelson/identity.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/discovery.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

constexpr char kDefaultProfile[] = "default";
constexpr char kContext[] = "context";
constexpr char kProfile[] = "profile";
constexpr char kUser[] = "user";
constexpr char kPassword[] = "password";

// The text of `flag` in the environment, or null.
const std::string* InEnvironment(const FlagSpec& flag, const Environment& environment) {
  const std::string variable =
      "KVCTL_" + absl::AsciiStrToUpper(absl::StrReplaceAll(flag.name, {{"-", "_"}}));
  const auto found = environment.variables.find(variable);
  return found == environment.variables.end() ? nullptr : &found->second;
}

// The global flags with the profile's and the environment's values as their fallbacks.
absl::StatusOr<std::vector<FlagSpec>> GlobalFlagsWith(const Settings& profile,
                                                      const Environment& environment) {
  std::vector<FlagSpec> flags = GlobalFlags();
  const bool has_endpoints = environment.variables.count("KVCTL_ENDPOINTS") > 0;
  for (FlagSpec& flag : flags) {
    // Endpoints and discovery are two ways to say the same.
    const bool outdone = has_endpoints && flag.name == "discovery-srv";
    const auto set = profile.find(flag.name);
    if (set != profile.end() && !outdone) flag.fallback = set->second;
    const std::string* variable = InEnvironment(flag, environment);
    if (variable == nullptr) continue;
    const auto checked = ParseFlags({flag}, {"--" + flag.name + "=" + *variable});
    if (!variable->empty() && !checked.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("in the environment: ", checked.status().message()));
    }
    flag.fallback = *variable;
  }
  return flags;
}

// The settings of the profile that is asked for; none where nobody asks and there is no default.
absl::StatusOr<Settings> ChosenProfile(const std::string& asked, const Environment& environment) {
  KEELSON_TRY_VALUE(profiles, LoadProfiles(environment));
  const auto found = profiles.named.find(asked.empty() ? kDefaultProfile : asked);
  if (found != profiles.named.end()) return found->second;
  if (asked.empty()) return Settings{};
  std::vector<std::string> names;
  names.reserve(profiles.named.size());
  for (const auto& [name, settings] : profiles.named) names.push_back(name);
  return absl::NotFoundError(
      absl::StrCat("there is no profile \"", asked, "\" in ",
                   profiles.path.empty() ? "any file ($HOME is not set)" : profiles.path,
                   names.empty() ? "" : "; there are: ", absl::StrJoin(names, ", ")));
}

// Returns the name of the profile that the command line or else the environment asks for, or "".
absl::StatusOr<std::string> AskedProfile(const Command& command, const ParsedFlags& flags,
                                         const Environment& environment) {
  const std::string older = NameOfGlobal(command, kProfile);
  const std::string& context = flags.String(kContext);
  if (flags.Given(kContext)) {
    // An unset variable of a script must not select the default cluster.
    if (context.empty()) return absl::InvalidArgumentError("--context is empty; name a cluster");
    if (!flags.Given(older) || flags.String(older) == context) return context;
    return absl::InvalidArgumentError("--context and --profile name different clusters");
  }
  if (flags.Given(older) || context.empty()) return flags.String(older);
  for (const char* rival : {"KVCTL_PROFILE", "KVCTL_ENDPOINTS", "KVCTL_DISCOVERY_SRV"}) {
    const auto found = environment.variables.find(rival);
    if (found == environment.variables.end() || found->second.empty() || found->second == context)
      continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "KVCTL_CONTEXT and ", rival, " both name a cluster; unset one of them, or pass --context"));
  }
  return context;
}

// Variables that are left over from another cluster must not redirect --context.
void DropOtherCluster(const Settings& profile, Environment* environment) {
  for (const char* name :
       {"KVCTL_ENDPOINTS", "KVCTL_DISCOVERY_SRV", "KVCTL_DISCOVERY_SRV_NAME", "KVCTL_VIA"})
    environment->variables.erase(name);
  if (profile.contains("identity")) environment->variables.erase("KVCTL_IDENTITY");
}

// The environment wins over --profile, but may only choose among the members of that cluster.
absl::Status CheckNotRedirected(const std::string& name, const Settings& profile,
                                const Environment& environment) {
  std::vector<std::string> known;
  for (const char* setting : {"endpoints", "discovery-srv"}) {
    if (!profile.contains(setting)) continue;
    for (const auto one : absl::StrSplit(profile.at(setting), ',')) known.emplace_back(one);
  }
  for (const char* rival : {"KVCTL_ENDPOINTS", "KVCTL_DISCOVERY_SRV"}) {
    const auto found = environment.variables.find(rival);
    if (known.empty() || found == environment.variables.end() || found->second.empty()) continue;
    const std::vector<std::string> named = absl::StrSplit(found->second, ',');
    if (std::ranges::find_first_of(named, known) != named.end()) continue;
    return absl::InvalidArgumentError(absl::StrCat("--profile ", name, " and ", rival,
                                                   " name different members; use --context ", name,
                                                   ", or pass --endpoints"));
  }
  return absl::OkStatus();
}

FlagSpec ContextFlag() {
  return {.name = kContext,
          .kind = Kind::kString,
          .value_name = "NAME",
          .help = "use the cluster [NAME] of ~/.config/keelson/kvctl.conf"};
}

// The former name of --context. SpellOutLeadingFlags gives it the last alias.
FlagSpec ProfileFlag() {
  return {.name = kProfile,
          .kind = Kind::kString,
          .aliases = {"cluster-profile", "leading-profile"},
          .hidden = true};
}

FlagSpec ViaFlag() {
  return {.name = "via",
          .kind = Kind::kString,
          .value_name = "MACHINE,...",
          .help = "connect through SSH to the first [USER@]HOST that responds, or `none`"};
}

FlagSpec UserFlag() {
  return {.name = kUser,
          .kind = Kind::kString,
          .value_name = kUserValue,
          .help = "user name, if authentication is enabled; prompts for a missing password",
          .aliases = {"cluster-user"},
          .secret = true};
}

FlagSpec PasswordFlag() {
  return {.name = kPassword,
          .kind = Kind::kString,
          .value_name = "PASSWORD",
          .help = "password; KVCTL_PASSWORD or a profile hides it from other local users",
          .secret = true};
}

// The password of a profile is that of its user, and goes to nobody else.
void KeepPasswordForItsUser(const std::string& user, Settings* profile) {
  const auto own = profile->find(kUser);
  if (!user.empty() && own != profile->end() && own->second != user) profile->erase(kPassword);
}

absl::StatusOr<ParsedFlags> ParseWith(const Command& command, std::vector<FlagSpec> globals,
                                      const std::vector<std::string>& words) {
  for (FlagSpec& flag : globals) {
    flag.name = NameOfGlobal(command, flag.name);
  }
  std::vector<FlagSpec> flags = command.flags;
  flags.insert(flags.end(), globals.begin(), globals.end());
  flags.insert(flags.end(), EtcdctlFlags().begin(), EtcdctlFlags().end());
  const bool runs_program = (absl::StrContains(command.arguments, " PROGRAM") &&
                             !absl::StrContains(command.arguments, "-- PROGRAM")) ||
                            absl::StrContains(command.arguments, " [PROGRAM");
  if (!runs_program) return ParseFlags(flags, words);
  // Flags behind SERVICE are the program's own: `kvctl exec web ls -l`.
  std::vector<std::string> separated = words;
  const size_t program = FirstArgument(flags, words) + 1;
  if (program < words.size() && words[program] != "--") {
    separated.insert(separated.begin() + static_cast<ptrdiff_t>(program), "--");
  }
  return ParseFlags(flags, separated);
}

// Of other flags the last value counts, but an alias or a wrapper may hide the first --context.
absl::Status CheckOneContext(const Command& command, std::vector<FlagSpec> globals,
                             const std::vector<std::string>& words) {
  for (FlagSpec& flag : globals) {
    if (flag.name == kContext) flag.kind = Kind::kWords;
  }
  KEELSON_TRY_VALUE(flags, ParseWith(command, std::move(globals), words));
  const std::vector<std::string>& names = flags.List(kContext);
  for (const std::string& name : names) {
    if (name == names.front()) continue;
    return absl::InvalidArgumentError(absl::StrCat("--context ", names.front(), " and --context ",
                                                   name,
                                                   " name different clusters; pass only one"));
  }
  return absl::OkStatus();
}

FlagSpec OutputFlag() {
  return {.name = "output",
          .kind = Kind::kString,
          .value_name = "FORMAT",
          .help = "table, json, yaml, simple or fields; the default depends on the command",
          .short_name = "o",
          .aliases = {"write-out", "w"},
          .choices = {"table", "json", "yaml", "simple", "fields"}};
}

}  // namespace

std::string NameOfGlobal(const Command& command, const std::string& name) {
  const bool shared =
      std::find(std::begin(kSharedFlags), std::end(kSharedFlags), name) != std::end(kSharedFlags);
  const bool taken = std::any_of(command.flags.begin(), command.flags.end(),
                                 [&name](const FlagSpec& flag) { return flag.name == name; });
  return shared && taken ? kClusterPrefix + name : name;
}

const std::vector<FlagSpec>& GlobalFlags() {
  static const auto* flags = new std::vector<FlagSpec>{
      {.name = "endpoints",
       .kind = Kind::kList,
       .value_name = "HOST:PORT,...",
       .help = "addresses of members; the first that responds is used",
       .fallback = "127.0.0.1:2379"},
      {.name = "discovery-srv",
       .kind = Kind::kString,
       .value_name = "DOMAIN",
       .help = "find the members by the SRV records _etcd-client._tcp.DOMAIN instead",
       .short_name = "d"},
      {.name = "discovery-srv-name",
       .kind = Kind::kString,
       .value_name = "NAME",
       .help = "use the SRV records _etcd-client-NAME._tcp.DOMAIN"},
      {.name = "discovery-dns",
       .kind = Kind::kString,
       .value_name = "ADDRESS",
       .help = "ask this DNS server, such as an agent on this host; default /etc/resolv.conf's"},
      {.name = "cacert",
       .kind = Kind::kString,
       .value_name = "FILE",
       .help = "use TLS, and verify the members with the CA in FILE (PEM)"},
      {.name = "cert",
       .kind = Kind::kString,
       .value_name = "FILE",
       .help = "client certificate, if the members require one"},
      {.name = "key",
       .kind = Kind::kString,
       .value_name = "FILE",
       .help = "private key of that certificate"},
      {.name = "server-name",
       .kind = Kind::kString,
       .value_name = "NAME",
       .help = "name to verify in the members' certificates (default: the endpoint's host)"},
      {.name = "identity",
       .kind = Kind::kString,
       .value_name = "DIRECTORY",
       .help = "use the certificate that `kvctl login` saved in DIRECTORY"},
      ViaFlag(),
      UserFlag(),
      PasswordFlag(),
      {.name = "insecure-skip-tls-verify",
       .help = "use TLS without verifying the members; only for tests",
       .fallback = "false"},
      ContextFlag(),
      ProfileFlag(),
      OutputFlag(),
      {.name = "command-timeout",
       .kind = Kind::kDuration,
       .value_name = "TIME",
       .help = "timeout of a command",
       .fallback = "5s"},
      {.name = "dial-timeout",
       .kind = Kind::kDuration,
       .value_name = "TIME",
       .help = "timeout for connecting to a member",
       .fallback = "2s"},
      {.name = "hex",
       .help = "print keys and values as \\x66\\x6f\\x6f (simple and table)",
       .fallback = "false"}};
  return *flags;
}

const std::vector<FlagSpec>& EtcdctlFlags() {
  static const auto* flags = new std::vector<FlagSpec>{
      TakenFlag("debug", Kind::kBool, "false"), TakenFlag("keepalive-time", Kind::kDuration, "2s"),
      TakenFlag("keepalive-timeout", Kind::kDuration, "6s"),
      TakenFlag("insecure-discovery", Kind::kBool, "true"),
      TakenFlag("insecure-transport", Kind::kBool, "true")};
  return *flags;
}

absl::StatusOr<Profiles> LoadProfiles(const Environment& environment) {
  return ReadProfiles(ProfilesPath(environment.variables), GlobalFlags());
}

absl::StatusOr<ParsedFlags> ResolveFlags(const Command& command,
                                         const std::vector<std::string>& words,
                                         const Environment& environment) {
  auto globals = GlobalFlagsWith({}, environment);
  if (!globals.ok()) return globals.status();
  auto first = ParseWith(command, *globals, words);
  if (!first.ok()) return first;
  KEELSON_TRY(CheckOneContext(command, *globals, words));
  KEELSON_TRY_VALUE(asked, AskedProfile(command, *first, environment));
  auto profile = ChosenProfile(asked, environment);
  // Commands find the name under both flags.
  Environment resolved = environment;
  resolved.variables["KVCTL_CONTEXT"] = resolved.variables["KVCTL_PROFILE"] = asked;
  // These commands make the profile.
  const bool makes_it =
      (command.name == "login" || command.name == "init") && absl::IsNotFound(profile.status());
  if (!profile.ok() && !makes_it) return profile.status();
  if (profile.ok()) {
    KeepPasswordForItsUser(first->String(NameOfGlobal(command, kUser)), &*profile);
    if (first->Given(kContext)) DropOtherCluster(*profile, &resolved);
    if (command.asks_members && command.name != "login" &&
        first->Given(NameOfGlobal(command, kProfile)) && !first->Given("endpoints") &&
        !first->Given("discovery-srv")) {
      KEELSON_TRY(CheckNotRedirected(asked, *profile, resolved));
    }
  }
  globals = GlobalFlagsWith(makes_it ? Settings{} : *profile, resolved);
  if (!globals.ok()) return globals.status();
  return ParseWith(command, *globals, words);
}

std::string IdentityOf(const ParsedFlags& flags) {
  const bool other = !(flags.String("cacert") + flags.String("cert")).empty();
  return other && !flags.Given("identity") ? "" : flags.String("identity");
}

client::TlsOptions TlsOf(const ParsedFlags& flags, const std::string& prefix) {
  if (prefix.empty() && !IdentityOf(flags).empty()) {
    client::TlsOptions tls = client::TlsOfIdentity(IdentityOf(flags));
    if (!flags.String("server-name").empty()) tls.server_name = flags.String("server-name");
    tls.skip_verify = flags.Bool("insecure-skip-tls-verify");
    return tls;
  }
  return {.ca_file = flags.String(prefix + "cacert"),
          .cert_file = flags.String(prefix + "cert"),
          .key_file = flags.String(prefix + "key"),
          .server_name = prefix.empty() ? flags.String("server-name") : "",
          .skip_verify = prefix.empty() && flags.Bool("insecure-skip-tls-verify")};
}

absl::StatusOr<std::vector<std::string>> ResolveEndpoints(const ParsedFlags& flags) {
  const std::string& domain = flags.String("discovery-srv");
  if (flags.Given("endpoints") || domain.empty()) {
    auto endpoints = ReadEndpoints(flags.List("endpoints"));
    if (endpoints.ok() && endpoints->empty()) {
      return absl::InvalidArgumentError("--endpoints is empty; give HOST:PORT,...");
    }
    if (endpoints.ok() && !flags.Bool("insecure-transport")) {
      for (std::string& endpoint : *endpoints) {
        if (!absl::StrContains(endpoint, ":/")) endpoint.insert(0, "https://");
      }
    }
    if (!flags.Given("endpoints") || !flags.Given("discovery-srv")) return endpoints;
    return absl::InvalidArgumentError("--endpoints and --discovery-srv exclude each other");
  }
  return DiscoverEndpoints({.domain = domain,
                            .service_name = flags.String("discovery-srv-name"),
                            .server = flags.String("discovery-dns"),
                            .timeout = flags.Duration("dial-timeout")});
}

}  // namespace keelson::kvctl
