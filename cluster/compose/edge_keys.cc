#include "cluster/compose/edge_keys.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cluster/compose/units.h"
#include "cluster/model/codec.h"
#include "cluster/model/cron.h"

namespace keelson::compose {
namespace {

// NAME[/PATH]:PORT[/PROTOCOL] as a mapping.
std::optional<JsonValue> LongRoute(const std::string& text) {
  const std::vector<std::string> sides = absl::StrSplit(absl::StripAsciiWhitespace(text), ':');
  if (sides.size() != 2) return std::nullopt;
  const size_t slash = std::min(sides[0].find('/'), sides[0].size());
  const std::vector<std::string> inner = absl::StrSplit(sides[1], absl::MaxSplits('/', 1));
  if (inner[0].empty()) return std::nullopt;
  return JsonValue::Object({{"host", JsonValue::Text(sides[0].substr(0, slash))},
                            {"path", JsonValue::Text(sides[0].substr(slash))},
                            {"port", JsonValue::Text(inner[0])},
                            {"protocol", JsonValue::Text(inner.size() == 2 ? inner[1] : "https")}});
}

class EdgeKeyReader {
 public:
  EdgeKeyReader(const Project& project, std::string service, std::vector<std::string>* problems)
      : project_(project), service_(std::move(service)), problems_(*problems) {}

  void Read(const JsonValue& services, JsonValue* spec, Package* package) {
    if (const auto value = Take("x-ports", spec)) {
      std::vector<model::RouteSpec> routes;
      for (const JsonValue& item : value->is_array() ? value->items : std::vector{*value})
        ReadRoute(item, &routes);
      if (!routes.empty()) spec->Set("routes", model::Encode(routes));
    }
    if (const auto value = Take("x-canary", spec); value && value->text != "false")
      spec->Set("canary", model::Encode(ReadCanary(*value)));
    if (const auto value = Take("x-schedule", spec)) {
      spec->Set("schedule", model::Encode(ReadSchedule(*value)));
      MakeJob(services, spec, package);
    }
  }

 private:
  std::optional<JsonValue> Take(const char* key, JsonValue* spec) {
    path_ = absl::StrCat("services.", service_, ".", key);
    const JsonValue* const found = spec->Find(key);
    auto value = found != nullptr && !found->is_null() ? std::optional(*found) : std::nullopt;
    spec->Remove(key);
    return value;
  }

  void Wrong(const std::string& text) {
    problems_.push_back(absl::StrCat(project_.Where(path_), path_, ": ", text));
  }

  void RefuseOtherKeys(const JsonValue& value, const std::vector<std::string>& known) {
    for (const auto& [key, member] : value.members) {
      if (std::ranges::count(known, key) == 0)
        Wrong(absl::StrCat(key, " is not one of the keys ", absl::StrJoin(known, ", ")));
    }
  }

  static std::string ScalarOf(const JsonValue& value, const char* key,
                              const std::string& fallback = "") {
    const JsonValue* const member = value.Find(key);
    return member != nullptr ? member->text : fallback;
  }

  // An empty list, as from a variable that is not set, must not open a route to everybody.
  std::vector<std::string> ListOf(const JsonValue& value, const char* key) {
    const JsonValue* const member = value.Find(key);
    if (member == nullptr) return {};
    std::string text = member->text;
    for (const JsonValue& item : member->items)
      absl::StrAppend(&text, " ", item.text.empty() ? "?" : item.text);
    std::vector<std::string> list =
        absl::StrSplit(text, absl::ByAnyChar(", \r\n"), absl::SkipEmpty());
    if (list.empty()) Wrong(absl::StrCat(key, " must list at least one entry"));
    return list;
  }

  void ReadDuration(const JsonValue& value, const char* key, absl::Duration* duration) {
    if (value.Find(key) != nullptr)
      *duration = absl::Nanoseconds(ParseTime(ScalarOf(value, key)).value_or(0));
    if (*duration < absl::Seconds(5))
      Wrong(absl::StrCat(key, " must be a duration of at least 5s, such as 10m"));
  }

  void ReadRoute(const JsonValue& item, std::vector<model::RouteSpec>* routes) {
    const std::optional<JsonValue> value = item.is_object() ? item : LongRoute(item.text);
    if (!value)
      return Wrong("a route is NAME[/PATH]:PORT[/PROTOCOL], such as shop.example.com:8000/https");
    RefuseOtherKeys(*value, {"host", "path", "port", "protocol", "strip_path", "allow",
                             "basic_auth", "redirect"});
    model::RouteSpec route{.host = ScalarOf(*value, "host"),
                           .path = ScalarOf(*value, "path"),
                           .allow = ListOf(*value, "allow"),
                           .users = ListOf(*value, "basic_auth")};
    if (!ScalarOf(*value, "path", "/").starts_with('/') && item.is_object())
      return Wrong("the path must begin with /");
    if (!absl::SimpleAtoi(ScalarOf(*value, "port", "0"), &route.port)) route.port = -1;
    if (value->Find("redirect") != nullptr) route.redirect = ScalarOf(*value, "redirect");
    if (!absl::SimpleAtob(ScalarOf(*value, "strip_path", "false"), &route.strip_path))
      Wrong("strip_path must be true or false");
    const auto protocol = model::Decode<model::RouteSpec::Protocol>(
        JsonValue::Text(absl::AsciiStrToLower(ScalarOf(*value, "protocol", "https"))));
    if (!protocol.ok())
      return Wrong("the protocol must be https, http or grpc; `ports` publishes TCP and UDP");
    route.protocol = *protocol;
    Normalize(&route);
    if (const auto fault = model::FaultOf(route)) return Wrong(*fault);
    routes->push_back(std::move(route));
  }

  model::CanarySpec ReadCanary(const JsonValue& value) {
    model::CanarySpec canary;
    if (!value.is_object() && value.text != "true")
      Wrong("it must be true, or a mapping such as {share: 10%, duration: 1m}");
    RefuseOtherKeys(value, {"share", "duration", "tolerance"});
    ReadDuration(value, "duration", &canary.duration);
    for (const auto& [key, number] :
         {std::pair("share", &canary.share), {"tolerance", &canary.tolerance}}) {
      const int64_t least = number == &canary.share ? 1 : 0;
      const std::string text = ScalarOf(value, key, absl::StrCat(*number));
      if (absl::SimpleAtoi(absl::StripSuffix(text, "%"), number) && *number >= least &&
          *number < 100)
        continue;
      Wrong(absl::StrCat(key, " must be a whole percentage from ", least, " to 99"));
    }
    return canary;
  }

  model::ScheduleSpec ReadSchedule(const JsonValue& value) {
    RefuseOtherKeys(value, {"cron", "timezone", "timeout"});
    model::ScheduleSpec schedule{ScalarOf(value, "cron", value.text),
                                 ScalarOf(value, "timezone", "UTC")};
    absl::RemoveExtraAsciiWhitespace(&schedule.cron);
    ReadDuration(value, "timeout", &schedule.timeout);
    if (!model::Cron::Parse(schedule.cron))
      Wrong(absl::StrCat("'", schedule.cron, "' is not a schedule with a due time; give ",
                         model::Cron::kForms));
    if (absl::TimeZone zone;
        !model::IsZoneName(schedule.timezone) || !absl::LoadTimeZone(schedule.timezone, &zone)) {
      Wrong(absl::StrCat("the package tzdata of this computer has no time zone '",
                         schedule.timezone, "'; write it like Europe/Berlin"));
    }
    return schedule;
  }

  void MakeJob(const JsonValue& services, JsonValue* spec, Package* package) {
    if (spec->Find("deploy") == nullptr) spec->Set("deploy", JsonValue::Object());
    JsonValue& deploy = *spec->Find("deploy");
    if (deploy.IntOf("replicas") > 1 || deploy.TextOf("mode").starts_with("global"))
      Wrong("a job has one container for each run, and no replicas");
    deploy.Set("replicas", JsonValue::Int(0));
    if (!spec->ItemsOf("ports").empty() || spec->Find("routes") != nullptr)
      Wrong("a job cannot have ports or x-ports");
    for (const auto& [name, other] : services.members) {
      const JsonValue* const needs = other.Find("depends_on");
      if (needs != nullptr && needs->Find(service_) != nullptr)
        Wrong(name + " cannot depend on a job that runs on a schedule");
    }
    for (const char* const key : {"restart", "container_name", "healthcheck", "pre_start",
                                  "post_start", "pre_stop", "restart_policy"}) {
      const JsonValue* const value =
          spec->Find(key) != nullptr ? spec->Find(key) : deploy.Find(key);
      if (value == nullptr || value->text == "no" || value->TextOf("condition") == "none") continue;
      package->remarks.push_back(absl::StrCat(project_.Where(path_), key,
                                              " does not apply to the scheduled job ", service_));
    }
  }

  const Project& project_;
  const std::string service_;
  std::vector<std::string>& problems_;
  std::string path_;  // Of the key that is being read.
};

}  // namespace

std::vector<std::string> PackEdgeKeys(const Project& project, JsonValue* document,
                                      Package* package) {
  std::vector<std::string> problems;
  JsonValue& services = *document->Find("services");
  for (auto& [name, spec] : services.members)
    EdgeKeyReader(project, name, &problems).Read(services, &spec, package);
  return problems;
}

}  // namespace keelson::compose
