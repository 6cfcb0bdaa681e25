#include "cluster/drivers/haproxy/config.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "cluster/model/digest.h"

namespace keelson::haproxy {
namespace {

// Without `noreuseport`, HAProxy could share the ports with another program unnoticed.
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
defaults
  mode http
  balance roundrobin
  option redispatch 1
  option idle-close-on-response
  retries 3
  retry-on conn-failure empty-response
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

// If a container closes its connection without a response, HAProxy tells the client to repeat the
// request, unless the request was the first of an HTTP/1.1 connection. So a request that may have
// an effect passes through such a connection, and its client gets 502.
constexpr char kRelay[] = R"(backend to_relay
  option http-server-close
  http-request set-header x-forwarded-route %[var(req.route)]
  server relay /relay send-proxy-v2
frontend relay
  bind @DIR@/empty/relay accept-proxy user haproxy mode 600
  http-request set-var(req.route) req.fhdr(x-forwarded-route)
  http-request del-header x-forwarded-route
  http-request disable-l7-retry
  use_backend %[var(req.route)]
  default_backend unknown
)";

// The route is chosen by the path as an application would decode it, so that another spelling does
// not get past the login of a route. Only requests without an effect are repeated.
constexpr char kRouting[] =
    R"(  http-request set-var(req.host) req.fhdr(host),field(1,:),lower,rtrim(.)
  http-request set-var(req.path) path,url_dec,concat(/)
  acl ambiguous var(req.path) -m sub /../ /./
  acl ambiguous var(req.host) -m sub /
  http-request deny status 400 if ambiguous || !{ var(req.path) -m beg / }
  http-request set-var(req.path) var(req.path),regsub(//+,/,g) if { path,url_dec -m sub // }
  http-request del-header x-forwarded -m beg
  http-request del-header x_forwarded -m beg
  http-request del-header x_real_ip
  http-request del-header forwarded
  http-request set-header x-real-ip %[src]
  http-request add-header x-forwarded-proto @SCHEME@
  http-request add-header x-forwarded-host %[req.fhdr(host)]
  http-request add-header x-forwarded-port @PORT@
  http-request disable-l7-retry unless METH_GET
@CHALLENGES@  option forwardfor
  http-request set-var(req.route) var(req.host),concat(,req.path),map_beg(@DIR@/@SCHEME@.map)
  acl repeatable method GET HEAD OPTIONS
  acl grpc req.fhdr(content-type) -m beg application/grpc
  use_backend to_relay if !repeatable !grpc !{ var(req.route) -m str redirect }
  use_backend %[var(req.route)]
  default_backend unknown
)";

constexpr char kChallenges[] =
    "  acl challenge path_reg '^/[.]well-known/acme-challenge/[-_A-Za-z0-9]{22,128}$'\n"
    "  http-request set-var(req.thumbprint) var(req.host),map(@DIR@/acme.map) if challenge\n"
    "  http-request return status 200 content-type text/plain"
    " lf-string %[path,field(4,/)].%[var(req.thumbprint)] if { var(req.thumbprint) -m found }\n";

std::string ShortDigest(const std::string& text) { return model::HexDigest(text, 12); }

// The longest key that begins the name and the path of a request wins.
std::string MapKey(const model::RouteSpec& route) {
  const std::string name = route.name();
  return name.ends_with('*') ? name.substr(0, name.size() - 1) : name + "/";
}

bool HasRules(const Backend& backend) {
  return backend.needs_login || backend.route.strip_path || !backend.route.allow.empty();
}

std::string Frontend(const std::string& scheme, const Site& site) {
  const bool tls = scheme == "https";
  const std::string port = tls ? "443" : "80";
  const char* const options =
      tls ? " ssl crt-list @DIR@/certificates strict-sni alpn h2,http/1.1\n" : "\n";
  std::string text = absl::StrCat("frontend ", scheme, "\n  bind 0.0.0.0:", port, options);
  if (site.ipv6) absl::StrAppend(&text, "  bind :::", port, " v6only", options);
  return text + absl::StrReplaceAll(kRouting, {{"@SCHEME@", scheme},
                                               {"@PORT@", port},
                                               {"@CHALLENGES@", tls ? "" : kChallenges}});
}

std::string BackendHead(const std::string& name, const Backend& backend) {
  const model::RouteSpec& route = backend.route;
  std::string text = route.users.empty() ? "" : "userlist " + name + "\n";
  for (const std::string& user : route.users) {
    absl::StrAppend(&text, "  user '", absl::StrReplaceAll(user, {{":", "' password '"}}), "'\n");
  }
  absl::StrAppend(&text, "backend ", name, "\n");
  for (const std::string& range : route.allow)
    absl::StrAppend(&text, "  acl allowed src -n ", range, "\n");
  if (!route.allow.empty()) text += "  http-request deny unless allowed\n";
  if (backend.needs_login && route.users.empty()) text += "  http-request deny status 503\n";
  if (!route.users.empty()) {
    absl::StrAppend(&text, "  http-request auth realm ", route.host, " unless { http_auth(", name,
                    ") }\n");
  }
  if (!route.strip_path) return text;
  const absl::string_view prefix = absl::StripSuffix(route.path, "*");
  // Another spelling of the prefix has chosen this route, too, but would not be removed.
  absl::StrAppend(&text, "  http-request deny status 400 unless { path -m beg ", prefix, " }\n");
  return absl::StrCat(text, "  http-request add-header x-forwarded-prefix ", prefix,
                      "\n  http-request replace-path '^", prefix, "/?(.*)' '/\\1'\n");
}

enum class Servers { kLeftOut, kListed };

std::string Text(const Layout& layout, const Site& site, const std::string& id, Servers servers) {
  std::string text = absl::StrReplaceAll(
      absl::StrCat(kGlobal, kRelay, Frontend("http", site), Frontend("https", site)),
      {{"@ID@", id}, {"@DIR@", site.directory}});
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

std::string Server::name() const { return absl::StrCat(address, "_", port, http2 ? "_h2" : ""); }

std::string Server::Settings() const {
  // A server from `add server` lacks the defaults of the pool, and would reuse no connection.
  return absl::StrCat(address, ":", port, " weight ", weight, http2 ? " proto h2" : "",
                      " pool-max-conn -1 pool-purge-delay 5s");
}

Layout LayOut(const Desired& desired, const Map& assigned, size_t spares) {
  Layout layout;
  // A backend that loses its route now may still have requests, so it is not used again at once.
  std::set<std::string> taken;
  for (const auto& [key, name] : assigned) taken.insert(name);
  size_t next = 0;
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
    layout.maps["http.map"][key] = backend.route.uses_tls() ? "redirect" : name;
  }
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
