#include "cluster/drivers/haproxy/frontend.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace keelson::haproxy {
namespace {

// If a container closes its connection without a response, HAProxy tells the client to repeat the
// request, unless the request was the first of an HTTP/1.1 connection. So a request that may have
// an effect passes through such a connection, and its client gets 502.
constexpr char kToRelay[] = R"(  option http-server-close
  http-request set-header x-forwarded-route %[var(req.route)]
  server relay /relay send-proxy-v2
)";
constexpr char kRelay[] = R"(frontend relay
  bind @DIR@/empty/relay accept-proxy user haproxy mode 600
  http-request set-var(req.route) req.fhdr(x-forwarded-route)
  http-request del-header x-forwarded-route
  http-request disable-l7-retry
@AUTHORITY@  use_backend %[var(req.route)]
  default_backend unknown
)";

// HAProxy sends `:authority` to an HTTP/2 server only if the request's target has one, and that of
// an HTTP/1.1 client or of the relay has none. An upgrade gets it anyway, or stays with HTTP/1.1.
// A `Host` with other characters could change the path after the route has been chosen.
constexpr char kAuthority[] =
    R"(  acl http2_servers var(req.route),map(@DIR@/http2.map) -m found
  acl bare url -m beg /
  acl plain req.fhdr(host) -m reg '^[-_.A-Za-z0-9]+(:[0-9]+)?$'
  acl upgrade req.fhdr(upgrade) -m found
  http-request set-uri https://%[req.fhdr(host)]%[pathq] if http2_servers bare plain !upgrade
)";

// The proxy responds to these itself, before any redirect, login or `allow`. A CA follows a
// redirect to HTTPS (RFC 8555, 8.3), so both ports respond to its challenges.
constexpr char kOwnResponses[] =
    "  http-request return status 200 content-type text/plain string \"ok\\n\""
    " hdr cache-control no-store if { path /.keelson/health }\n"
    "  http-request set-var(txn.host) req.fhdr(host),field(1,:),lower,rtrim(.)\n"
    "  acl challenge path_reg '^/[.]well-known/acme-challenge/[-_A-Za-z0-9]{22,128}$'\n"
    "  http-request set-var(req.thumbprint) var(txn.host),map(@DIR@/acme.map) if challenge\n"
    "  http-request return status 200 content-type text/plain"
    " lf-string %[path,field(4,/)].%[var(req.thumbprint)] if { var(req.thumbprint) -m found }\n"
    "  http-request set-var(txn.scheme) str(@SCHEME@)\n";

constexpr char kTrusted[] = "  acl trusted src,map_ip(@DIR@/trusted.map) -m str yes\n";

// A balancer that ends TLS itself and then connects to port 80 names 443 as the destination.
constexpr char kSchemeByDestination[] =
    "  http-request set-var(txn.scheme) str(https) if { fc_rcvd_proxy } { dst_port 443 }\n";

constexpr char kForwardedScheme[] =
    R"(  http-request set-var(txn.scheme) str(https) if trusted { req.hdr(x-forwarded-proto,-1) -i https wss }
  http-request set-var(txn.scheme) str(http) if trusted { req.hdr(x-forwarded-proto,-1) -i http ws }
)";

// Some balancers append the client's port, and `hdr_ip` does not read an IPv6 address in brackets.
constexpr char kWithoutBrackets[] =
    R"(  http-request replace-value @HEADER@ '^\[([0-9A-Fa-f:.]+)\](:[0-9]+)?$' '\1' if trusted
)";

// Each hop changes `src`, so the first address that is not trusted ends the walk from the right. An
// entry that is no address must end it too, because the client may have written the next one.
constexpr char kHop[] =
    R"(  http-request deny status 400 if trusted { req.hdr(@HEADER@,-@N@) -m found } !{ req.hdr_ip(@HEADER@,-@N@) -m found }
  http-request set-src req.hdr_ip(@HEADER@,-@N@) if trusted
)";

// The route is chosen by the path as an application would decode it, so that another spelling does
// not get past the login of a route. A wildcard serves only the names without a route of their own.
constexpr char kRouteKey[] = R"(  http-request set-var(req.path) path,url_dec,concat(/)
  acl ambiguous var(req.path) -m sub /../ /./
  acl ambiguous var(txn.host) -m sub /
  http-request deny status 400 if ambiguous || !{ var(req.path) -m beg / }
  http-request set-var(req.path) var(req.path),regsub(//+,/,g) if { path,url_dec -m sub // }
  http-request set-var(txn.key) var(txn.host),concat(,req.path)
  acl named var(txn.key),map_beg(@DIR@/https.map) -m found
  http-request set-var(txn.key) 'var(txn.key),regsub("^[-_a-z0-9]+[.]","*.")' unless named
)";

// The query, the referrer and the other headers may have secrets. A line of at most PIPE_BUF bytes
// is written at once, and dropped if the pipe is full.
constexpr char kAccessLog[] =
    "  log fd@3 len 2048 format raw local0\n"
    "  option dontlognull\n"
    "  http-request set-var(txn.agent) req.fhdr(user-agent),bytes(0,256)\n"
    "  http-request set-var(txn.owner) var(txn.key),map_beg(@DIR@/owners.map)\n"
    "  log-format '%[var(txn.owner)] %[date(0,us)] %ci %ST %B %Ta %HM"
    " %[var(txn.scheme)]://%[var(txn.host)]%HPO %HV %{+Q,+E}[var(txn.agent)]'\n";

// Only requests without an effect are repeated. HAProxy 2.6 loses a response of the relay that
// arrives while it still sends the request, and then tells the client to repeat that. So a short
// request is sent in one piece, and a long one is refused before it reaches the relay.
constexpr char kForwarding[] = R"(  http-request del-header x-forwarded -m beg
  http-request del-header x_forwarded -m beg
  http-request del-header x_real_ip
  http-request del-header forwarded
  acl secure var(txn.scheme) -m str https
  http-request set-header x-real-ip %[src]
  http-request add-header x-forwarded-proto %[var(txn.scheme)]
  http-request add-header x-forwarded-host %[req.fhdr(host)]
  http-request add-header x-forwarded-port 443 if secure
  http-request add-header x-forwarded-port 80 if !secure
  http-request disable-l7-retry unless METH_GET
  option forwardfor
  acl repeatable method GET HEAD OPTIONS
  acl grpc req.fhdr(content-type) -m beg application/grpc
  acl short req.hdr_val(content-length) le 32768
  http-request wait-for-body time 1h if !repeatable !grpc short
  http-request set-var(req.route) var(txn.key),map_beg(@DIR@/https.map) if secure
  http-request set-var(req.route) var(txn.key),map_beg(@DIR@/http.map) if !secure
@AUTHORITY@  acl has_servers var(req.route),nbsrv gt 0
  acl has_rules var(req.route) -m beg route_
  use_backend to_%[var(req.route)] if !repeatable !grpc has_servers has_rules !short
  use_backend to_relay if !repeatable !grpc has_servers
  use_backend %[var(req.route)]
  default_backend unknown
)";

// A failed gRPC call has the status 200, so HAProxy's own counters miss it. These codes stand for
// 5xx. HAProxy cannot read a code that follows the response's headers as a trailer.
constexpr char kGrpcFailureTable[] =
    "backend grpc_failures\n  stick-table type string len 96 size 100k expire 1h store conn_cnt\n";
constexpr char kCountGrpcFailures[] =
    R"(  acl grpc_failed res.hdr(grpc-status) -m str 2 4 12 13 14 15
  http-response set-var-fmt(res.server) %[be_name]/%[srv_name] if grpc_failed
  http-response track-sc0 var(res.server) table grpc_failures if grpc_failed { status 200 }
)";

std::string ConnectionRules(const model::ProxySetting& setting) {
  if (setting.trusted_proxies.empty()) return "";
  return absl::StrCat(kTrusted, setting.proxy_protocol
                                    ? "  tcp-request connection expect-proxy layer4 if trusted\n"
                                    : "");
}

std::string ClientRules(const model::ProxySetting& setting) {
  constexpr int kMaxHops = 8;
  if (setting.trusted_proxies.empty()) return "";
  if (setting.proxy_protocol) return kSchemeByDestination;
  const std::string header = absl::AsciiStrToLower(setting.client_header);
  std::string text =
      kForwardedScheme + absl::StrReplaceAll(kWithoutBrackets, {{"@HEADER@", header}});
  for (int hop = 1; hop <= kMaxHops; ++hop)
    text += absl::StrReplaceAll(kHop, {{"@HEADER@", header}, {"@N@", absl::StrCat(hop)}});
  // An application may read this header itself, and many read `_` as `-`.
  return absl::StrCat(text, "  http-request del-header ", absl::StrReplaceAll(header, {{"-", "_"}}),
                      "\n  http-request set-header ", header, " %[src]\n");
}

std::string Frontend(const std::string& scheme, const model::ProxySetting& setting,
                     const Site& site) {
  const bool tls = scheme == "https";
  const std::string port = tls ? "443" : "80";
  const char* const options = tls ? " ssl crt-list @DIR@/certificates alpn h2,http/1.1\n" : "\n";
  std::string text = absl::StrCat("frontend ", scheme, "\n  bind 0.0.0.0:", port, options);
  if (site.ipv6) absl::StrAppend(&text, "  bind :::", port, " v6only", options);
  const std::string own = absl::StrReplaceAll(kOwnResponses, {{"@SCHEME@", scheme}});
  return absl::StrCat(text, ConnectionRules(setting), own, ClientRules(setting), kRouteKey,
                      setting.access_log ? kAccessLog : "", kCountGrpcFailures, kForwarding);
}

}  // namespace

std::string RelayBackendText(const std::string& name, const std::string& rules) {
  return absl::StrCat("backend to_", name, "\n", rules, kToRelay);
}

std::string FrontendsText(const model::ProxySetting& setting, const Site& site) {
  return absl::StrReplaceAll(
      absl::StrCat(RelayBackendText("relay", ""), kRelay, kGrpcFailureTable,
                   Frontend("http", setting, site), Frontend("https", setting, site)),
      {{"@AUTHORITY@", kAuthority}});
}

}  // namespace keelson::haproxy
