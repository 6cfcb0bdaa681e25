#include "cluster/ingress/labels.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/ingress/routes.h"

namespace keelson::ingress {
namespace {

using model::RouteSpec;
using model::StringMap;
using Protocol = RouteSpec::Protocol;
using Routes = std::vector<RouteSpec>;
using Groups =
    std::map<std::string, StringMap>;  // By the name of a router, a service or a middleware.

absl::Status Unsupported(const std::string& what) {
  return absl::FailedPreconditionError(what + " is not supported");
}

std::vector<std::string> ListIn(const std::string& text) {
  return absl::StrSplit(text, absl::ByAnyChar(", \n"), absl::SkipEmpty());
}

std::string LocalName(const std::string& reference) {
  return absl::AsciiStrToLower(absl::StripSuffix(reference, "@docker"));
}

// Traefik's labels are not case-sensitive.
Groups GroupsOf(const StringMap& labels, const std::string& prefix) {
  Groups groups;
  for (const auto& [label, value] : labels) {
    if (!absl::StartsWithIgnoreCase(label, prefix)) continue;
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(absl::AsciiStrToLower(label.substr(prefix.size())), absl::MaxSplits('.', 1));
    groups[parts.first][parts.second] = value;
  }
  return groups;
}

// Returns 0 unless the compose file names exactly one.
int64_t OnlyPortOf(const model::ServiceSpec& spec) {
  std::set<int64_t> ports;
  for (const model::PortSpec& port : spec.ports) ports.insert(port.target);
  for (const std::string& text : spec.expose)
    ports.insert(model::PortId::Parse(text).value_or(model::PortId()).number);
  return ports.size() == 1 ? *ports.begin() : 0;
}

// Reads alternatives of Host(...), each with an optional PathPrefix(...).
absl::StatusOr<Routes> ReadRule(const std::string& rule) {
  const std::string text =
      absl::StrReplaceAll(rule, {{" ", ""}, {"\n", ""}, {"`", ""}, {"\"", ""}});
  Routes routes;
  for (absl::string_view term : absl::StrSplit(text, "||")) {
    if (absl::StartsWith(term, "(") && absl::EndsWith(term, "))"))
      term = term.substr(1, term.size() - 2);
    std::map<std::string, std::vector<std::string>> calls;
    for (absl::string_view call : absl::StrSplit(term, "&&")) {
      const bool closed = absl::ConsumeSuffix(&call, ")") && !absl::StrContains(call, ')');
      const std::vector<std::string> parts = absl::StrSplit(call, '(');
      const bool known =
          closed && parts.size() == 2 && (parts[0] == "Host" || parts[0] == "PathPrefix");
      if (!known || parts[1].empty() || !calls.emplace(parts[0], ListIn(parts[1])).second)
        return Unsupported("the rule " + rule);
    }
    if (!calls.contains("Host")) return Unsupported("a rule without Host");
    for (const std::string& host : calls["Host"]) {
      for (const std::string& path : calls.try_emplace("PathPrefix", 1, "/").first->second) {
        Normalize(&routes.emplace_back(RouteSpec{host, path + "*"}));
      }
    }
  }
  return routes;
}

absl::Status ApplyMiddleware(const std::string& name, const Groups& middlewares, RouteSpec* route) {
  const auto found = middlewares.find(LocalName(name));
  if (found == middlewares.end())
    return Unsupported("the middleware " + name + ", which no label of the application defines,");
  for (const auto& [key, value] : found->second) {
    const std::vector<std::string> list = ListIn(value);
    const bool limits = key == "ipallowlist.sourcerange" || key == "ipwhitelist.sourcerange";
    if (key == "basicauth.users" && route->users.empty() && !list.empty()) {
      route->users = list;
    } else if (limits && route->allow.empty() && !list.empty()) {
      route->allow = list;
    } else if (key == "stripprefix.prefixes" &&
               absl::StripSuffix(value, "/") == absl::StripSuffix(route->path, "*")) {
      route->strip_path = true;
    } else if (key == "stripprefix.prefixes") {
      return absl::FailedPreconditionError(absl::StrCat("the middleware ", name, " strips ", value,
                                                        ", which is not the router's PathPrefix"));
    } else if (!key.starts_with("redirectscheme.")) {
      return Unsupported(absl::StrCat("the setting ", key, " of the middleware ", name));
    }
  }
  return absl::OkStatus();
}

absl::Status ApplyService(const std::string& name, const model::ServiceSpec& spec,
                          RouteSpec* route) {
  const Groups services = GroupsOf(spec.labels, "traefik.http.services.");
  route->port = OnlyPortOf(spec);
  const auto found =
      name.empty() && services.size() == 1 ? services.begin() : services.find(LocalName(name));
  if (found == services.end() && !name.empty()) return Unsupported("the foreign service " + name);
  for (const auto& [key, value] : found != services.end() ? found->second : StringMap()) {
    if (key == "loadbalancer.server.port" && absl::SimpleAtoi(value, &route->port)) continue;
    if (key == "loadbalancer.server.scheme" && value == "h2c" && route->uses_tls()) {
      route->protocol = Protocol::kGrpc;
    } else if ((key != "loadbalancer.server.scheme" || value != "http") &&
               (key != "loadbalancer.passhostheader" || value != "true")) {
      return Unsupported(absl::StrCat(key, "=", value));
    }
  }
  if (route->port != 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the port is missing: set traefik.http.services.NAME.loadbalancer.server.port");
}

// An entry point with another name may be one that only a private network reaches.
absl::StatusOr<Protocol> ProtocolOfRouter(StringMap router) {
  const std::set<std::string> known = {"rule",    "entrypoints", "middlewares",
                                       "service", "tls",         "tls.certresolver"};
  for (const auto& [key, value] : router) {
    if (!known.contains(key) && !key.starts_with("tls.domains"))
      return Unsupported("the setting " + key);
  }
  bool tls = router["entrypoints"].empty() || router["tls"] == "true" ||
             router.contains("tls.certresolver");
  for (const std::string& name : ListIn(absl::AsciiStrToLower(router["entrypoints"]))) {
    const bool secure = name == "websecure" || name == "web-secure" || name == "https";
    if (!secure && name != "web" && name != "http") return Unsupported("the entry point " + name);
    tls |= secure;
  }
  return tls ? Protocol::kHttps : Protocol::kHttp;
}

bool Redirects(StringMap router, const Groups& middlewares) {
  return std::ranges::any_of(ListIn(router["middlewares"]), [&](const std::string& name) {
    const auto found = middlewares.find(LocalName(name));
    return found != middlewares.end() && found->second.contains("redirectscheme.scheme");
  });
}

absl::StatusOr<Routes> RoutesOfTraefik(const model::ServiceSpec& spec, const Groups& middlewares) {
  Groups top = GroupsOf(spec.labels, "traefik.");
  if (bool enabled = true; absl::SimpleAtob(top["enable"][""], &enabled) && !enabled)
    return Routes();
  for (const std::string kind : {"tcp", "udp", "frontend"}) {
    if (!top.contains(kind)) continue;
    return Unsupported(absl::StrCat("the label traefik.", kind, ".", top[kind].begin()->first,
                                    kind == "frontend" ? " of Traefik 1" : ""));
  }
  Routes routes;
  for (auto [name, router] : GroupsOf(spec.labels, "traefik.http.routers.")) {
    KEELSON_TRY_VALUE(protocol, ProtocolOfRouter(router));
    if (router["rule"].empty())
      return absl::FailedPreconditionError("the router " + name + " has no rule");
    KEELSON_TRY_VALUE(matched, ReadRule(router["rule"]));
    // Every route with TLS redirects, and such a router lacks the login of the one beside it.
    if (protocol == Protocol::kHttp && Redirects(router, middlewares)) continue;
    for (RouteSpec& route : matched) {
      route.protocol = protocol;
      KEELSON_TRY(ApplyService(router["service"], spec, &route));
      for (const std::string& one : ListIn(router["middlewares"]))
        KEELSON_TRY(ApplyMiddleware(one, middlewares, &route));
      routes.push_back(std::move(route));
    }
  }
  std::erase_if(routes, [all = routes](const RouteSpec& route) {
    return !route.uses_tls() && std::ranges::any_of(all, [&](const auto& one) {
      return one.uses_tls() && one.name() == route.name();
    });
  });
  return routes;
}

absl::StatusOr<Routes> RoutesOfVariables(const model::ServiceSpec& spec) {
  StringMap variables = spec.process.environment;
  if (!variables["VIRTUAL_HOST_MULTIPORTS"].empty()) return Unsupported("VIRTUAL_HOST_MULTIPORTS");
  Routes routes;
  for (const std::string& host : ListIn(variables["VIRTUAL_HOST"])) {
    for (const auto& [name, usual] : {std::pair("VIRTUAL_PROTO", "http"),
                                      {"VIRTUAL_DEST", "/"},
                                      {"NETWORK_ACCESS", "external"},
                                      {"HTTPS_METHOD", "redirect"}}) {
      if (!variables[name].empty() && variables[name] != usual)
        return Unsupported(absl::StrCat(name, "=", variables[name]));
    }
    const std::string& path = variables["VIRTUAL_PATH"];
    RouteSpec route{host, path.empty() ? "" : path + "*",
                    OnlyPortOf(spec) != 0 ? OnlyPortOf(spec) : 80};
    if (!variables["VIRTUAL_PORT"].empty() &&
        !absl::SimpleAtoi(variables["VIRTUAL_PORT"], &route.port))
      route.port = 0;
    Normalize(&route);
    route.strip_path = !route.path.empty() && variables["VIRTUAL_DEST"] == "/";
    routes.push_back(std::move(route));
  }
  return routes;
}

absl::StatusOr<Routes> RoutesOfLabels(const model::ServiceSpec& spec, const Groups& middlewares) {
  auto routes = RoutesOfTraefik(spec, middlewares);
  if (routes.ok() && routes->empty()) routes = RoutesOfVariables(spec);
  for (const RouteSpec& route : routes.value_or(Routes())) {
    if (const auto fault = model::FaultOf(route)) return absl::FailedPreconditionError(*fault);
  }
  return routes;
}

}  // namespace

bool BringsOwnProxy(const model::ApplicationSpec& application) {
  return PublishesWebPort(application) ||
         std::ranges::any_of(application.services, [](const auto& service) {
           std::string name = service.second->image.substr(service.second->image.rfind('/') + 1);
           name = name.substr(0, name.find_first_of(":@"));
           return name == "traefik" || name == "nginx-proxy" || name == "docker-gen";
         });
}

absl::Status AddRoutesOfLabels(model::ApplicationSpec* application) {
  Groups middlewares;
  for (const auto& [name, spec] : application->services) {
    for (const auto& [middleware, settings] : GroupsOf(spec->labels, "traefik.http.middlewares.")) {
      if (middlewares.try_emplace(middleware, settings).first->second == settings) continue;
      return absl::FailedPreconditionError("two services define the middleware " + middleware +
                                           " differently");
    }
  }
  for (auto& [name, shared] : application->services) {
    if (!shared->routes.empty() || shared->schedule) continue;
    auto routes = RoutesOfLabels(*shared, middlewares);
    if (!routes.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the labels or variables of ", name, " ask for a route, but ", routes.status().message(),
          ". Correct them, or give the service x-ports, which take precedence"));
    }
    if (routes->empty()) continue;
    model::ServiceSpec spec = *shared;
    spec.routes = *std::move(routes);
    shared = std::move(spec);
  }
  return absl::OkStatus();
}

}  // namespace keelson::ingress
