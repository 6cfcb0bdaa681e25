#include "cluster/drivers/haproxy/config.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "cluster/drivers/haproxy/frontend.h"
#include "cluster/model/digest.h"

namespace keelson::haproxy {
namespace {

// Without `noreuseport`, HAProxy could share the ports with another program unnoticed.
// A buffer must hold all headers of a message. Before 3.1, HAProxy has a fixed window for uploads
// over HTTP/2. The keep-alives end the connections to a vanished host that have nothing to send;
// net/ports/silence_watch.h covers the others.
constexpr char kGlobal[] = R"(global
  description @ID@
  user haproxy
  group haproxy
  chroot @DIR@/empty
  stats socket @DIR@/socket mode 600 level admin expose-fd listeners
  noreuseport
  hard-stop-after 24h
  ssl-default-bind-options ssl-min-ver TLSv1.2
  ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20
  tune.bufsize 40960
  tune.http.maxhdr 500
@HEADER_NAMES@.if version_before(3.1)
  tune.h2.initial-window-size 1048576
.endif
defaults
  mode http
  balance roundrobin
  option h1-case-adjust-bogus-server
  option redispatch 1
  option idle-close-on-response
  retries 3
  retry-on conn-failure empty-response
  option srvtcpka
  srvtcpka-idle 5s
  srvtcpka-intvl 1s
  srvtcpka-cnt 5
  timeout connect 2s
  timeout http-request 30s
  timeout http-keep-alive 75s
  timeout client 1h
  timeout server 1h
  timeout client-fin 30s
  timeout tunnel 24h
backend redirect
  http-request redirect scheme https code 308
backend unknown
  http-request return status 404 content-type text/plain string "No route has this name and path.\n"
)";

// HAProxy writes header names in lower case, and some small servers know only the usual spelling.
std::string HeaderNameRules() {
  std::string text;
  for (const char* const name : {"Accept",
                                 "Accept-Encoding",
                                 "Authorization",
                                 "Connection",
                                 "Content-Length",
                                 "Content-Type",
                                 "Cookie",
                                 "Expect",
                                 "Host",
                                 "If-Modified-Since",
                                 "If-None-Match",
                                 "Origin",
                                 "Range",
                                 "Referer",
                                 "Sec-WebSocket-Key",
                                 "Sec-WebSocket-Protocol",
                                 "Sec-WebSocket-Version",
                                 "Transfer-Encoding",
                                 "Upgrade",
                                 "User-Agent",
                                 "X-Forwarded-For",
                                 "X-Forwarded-Host",
                                 "X-Forwarded-Proto",
                                 "X-Real-IP"})
    absl::StrAppend(&text, "  h1-case-adjust ", absl::AsciiStrToLower(name), " ", name, "\n");
  return text;
}

constexpr char kHttpMap[] = "http.map";

std::string ShortDigest(const std::string& text) { return model::HexDigest(text, 12); }

// The longest key that begins the name and the path of a request wins.
std::string MapKey(const model::RouteSpec& route) {
  const std::string name = route.name();
  return name.ends_with('*') ? name.substr(0, name.size() - 1) : name + "/";
}

bool HasRules(const Backend& backend) {
  const model::RouteSpec& route = backend.route;
  return backend.needs_login || route.strip_path || !route.allow.empty() || route.redirect;
}

std::string StripRules(const model::RouteSpec& route) {
  const absl::string_view prefix = absl::StripSuffix(route.path, "*");
  // Another spelling of the prefix has chosen this route, too, but would not be removed.
  return absl::StrCat("  http-request deny status 400 unless { path -m beg ", prefix,
                      " }\n  http-request add-header x-forwarded-prefix ", prefix,
                      "\n  http-request replace-path '^", prefix, "/?(.*)' '/\\1'\n");
}

std::string AccessRules(const std::string& name, const Backend& backend) {
  const model::RouteSpec& route = backend.route;
  std::string text;
  for (const std::string& range : route.allow)
    absl::StrAppend(&text, "  acl allowed src -n ", range, "\n");
  if (!route.allow.empty()) text += "  http-request deny unless allowed\n";
  if (backend.needs_login && route.users.empty()) text += "  http-request deny status 503\n";
  if (!route.users.empty()) {
    absl::StrAppend(&text, "  http-request auth realm ", route.host, " unless { http_auth(", name,
                    ") }\n");
  }
  return text;
}

std::string BackendHead(const std::string& name, const Backend& backend) {
  const model::RouteSpec& route = backend.route;
  std::string text = route.users.empty() ? "" : "userlist " + name + "\n";
  for (const std::string& user : route.users) {
    absl::StrAppend(&text, "  user '", absl::StrReplaceAll(user, {{":", "' password '"}}), "'\n");
  }
  const std::string access = AccessRules(name, backend);
  if (HasRules(backend)) text += RelayBackendText(name, access);
  absl::StrAppend(&text, "backend ", name, "\n", access);
  if (route.strip_path) text += StripRules(route);
  if (route.redirect)
    absl::StrAppend(&text, "  http-request redirect prefix ", *route.redirect, " code 308\n");
  return text;
}

// Another application may own the wildcard, so it gets no path of a name that has a route.
void CloseNamesToWildcards(const Desired& desired, Layout* layout) {
  std::set<std::string> hosts;
  for (const Backend& backend : desired.backends) hosts.insert(backend.route.host);
  for (const std::string& host : hosts) {
    if (!hosts.contains(model::WildcardOver(host))) continue;
    for (const char* const file : {kHttpMap, kHttpsMap})
      layout->maps[file].try_emplace(host + "/", "unknown");
  }
}

// The longest prefix decides. A range that only happens to include the cluster's own addresses must
// not let its containers name any client.
Map TrustedMap(const Desired& desired) {
  Map map;
  for (const std::string& address : desired.own_addresses) map[address] = "no";
  for (const std::string& range : desired.setting.trusted_proxies) {
    const bool is_ipv4 = range.find(':') == std::string::npos;
    map[is_ipv4 ? std::string(absl::StripSuffix(range, "/32")) : range] = "yes";
  }
  return map;
}

enum class Servers { kLeftOut, kListed };

std::string Text(const Layout& layout, const Site& site, const std::string& id, Servers servers) {
  std::string text = absl::StrReplaceAll(
      absl::StrCat(kGlobal, FrontendsText(layout.setting, site)),
      {{"@ID@", id}, {"@HEADER_NAMES@", HeaderNameRules()}, {"@DIR@", site.directory}});
  for (const auto& [name, backend] : layout.backends) {
    text += BackendHead(name, backend != nullptr ? *backend : Backend());
    if (backend == nullptr || servers == Servers::kLeftOut) continue;
    for (const Server& server : backend->servers) {
      absl::StrAppend(&text, "  server ", server.name(), " ", server.Settings(), "\n");
    }
  }
  return text;
}

}  // namespace

std::string Server::name() const {
  return absl::StrCat(address, "_", port, http2 ? "_h2" : "",
                      http1_websockets ? kHttp1WebSocketsSuffix : "");
}

std::string Server::Settings() const {
  // A server from `add server` lacks the defaults of the pool, and would reuse no connection.
  return absl::StrCat(address, ":", port, " weight ", weight, http2 ? " proto h2" : "",
                      http1_websockets ? " ws h1" : "", " pool-max-conn -1 pool-purge-delay 5s");
}

Layout LayOut(const Desired& desired, const Map& assigned, size_t spares) {
  KEELSON_CHECK(!model::FaultOf(desired.setting), "a setting stays text in the configuration");
  Layout layout{.setting = desired.setting};
  // A backend that loses its route now may still have requests, so it is not used again at once.
  std::set<std::string> taken;
  for (const auto& [key, name] : assigned) taken.insert(name);
  size_t next = 0;
  Map& http2_backends = layout.maps["http2.map"];
  for (const Backend& backend : desired.backends) {
    KEELSON_CHECK(!model::FaultOf(backend.route), "a route stays text in the configuration");
    const std::string key = MapKey(backend.route);
    std::string name = "route_" + ShortDigest(key);
    if (!HasRules(backend) && assigned.contains(key)) name = assigned.at(key);
    while (!HasRules(backend) && !name.starts_with("spare_")) {
      if (std::string spare = absl::StrCat("spare_", next++); !taken.contains(spare)) name = spare;
    }
    layout.backends[name] = &backend;
    layout.maps[kHttpsMap][key] = name;
    layout.maps[kHttpMap][key] = backend.route.uses_tls() ? "redirect" : name;
    if (!backend.servers.empty() && std::ranges::all_of(backend.servers, &Server::http2))
      http2_backends[name] = "yes";
    if (desired.setting.access_log) layout.maps["owners.map"][key] = backend.owner;
  }
  CloseNamesToWildcards(desired, &layout);
  if (!desired.setting.trusted_proxies.empty()) layout.maps["trusted.map"] = TrustedMap(desired);
  for (spares = std::max<size_t>(spares, 64); spares < next;) spares *= 2;
  for (size_t i = 0; i < spares; ++i) layout.backends.try_emplace(absl::StrCat("spare_", i));
  layout.maps["acme.map"] = desired.thumbprints;
  for (const auto& [name, pem] : desired.certificates)
    layout.certificates[ShortDigest(name + pem) + ".pem"] = name;
  return layout;
}

std::string FrameId(const Layout& layout, const Site& site) {
  return ShortDigest(Text(layout, site, "", Servers::kLeftOut));
}

std::string ConfigText(const Layout& layout, const Site& site) {
  return Text(layout, site, absl::StrCat(FrameId(layout, site), " ", site.program),
              Servers::kListed);
}

}  // namespace keelson::haproxy
