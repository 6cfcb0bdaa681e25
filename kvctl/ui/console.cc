#include "kvctl/ui/console.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "kvctl/ui/pages.h"

namespace keelson::kvctl::ui {
namespace {

constexpr std::pair<std::string_view, Result (*)(Call&)> kCalls[] = {
    {"identity", IdentityCall},
    {"cluster", ClusterCall},
    {"host-loss", HostLossCall},
    {"app", AppCall},
    {"release", ReleaseCall},
    {"logs", LogsCall},
    {"usage", UsageCall},
    {"scale", ScaleCall},
    {"restart", RestartCall},
    {"downgrades", DowngradesCall},
    {"roll-back", RollBackCall},
    {"table", TableCall},
    {"keys", KeysCall},
    {"key", KeyCall},
    {"versions", VersionsCall},
    {"put", PutCall},
    {"delete", DeleteCall},
    {"members", MembersCall},
    {"leases", LeasesCall},
    {"lease", LeaseCall},
    {"revoke", RevokeCall},
    {"terminal-input", TerminalInputCall},
    {"events", EventsCall},
    {"alerts", AlertsCall},
    {"host-usage", HostUsageCall},
    {"volume-sizes", VolumeSizesCall},
    {"permitted", PermittedCall}};

constexpr std::pair<std::string_view, absl::StatusOr<Stream> (*)(Call&)> kStreams[] = {
    {"watch", WatchStream}, {"terminal", TerminalStream}, {"command", CommandStream}};

// Trusted Types make the browser refuse every assignment of a string as markup.
constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

std::string NewSecret() {
  constexpr int kBytes = 16;
  unsigned char bytes[kBytes];
  KEELSON_CHECK(RAND_bytes(bytes, kBytes) == 1, "the system provides random numbers");
  return absl::BytesToHexString({reinterpret_cast<const char*>(bytes), kBytes});
}

std::string HeaderOf(const HttpRequest& request, const std::string& name) {
  const auto found = request.headers.find(name);
  return found == request.headers.end() ? "" : found->second;
}

bool Carries(const HttpRequest& request, const std::string& secret) {
  const std::string given = HeaderOf(request, "authorization");
  const std::string expected = "Bearer " + secret;
  return given.size() == expected.size() &&
         CRYPTO_memcmp(given.data(), expected.data(), given.size()) == 0;
}

// Any port is accepted, because an SSH tunnel may have another one.
bool IsLoopback(const std::string& host) {
  const std::string name = host.substr(0, host.rfind(':'));
  return name == "127.0.0.1" || name == "localhost";
}

HttpResponse Rejected(unsigned status, const char* reason) {
  return {.status = status, .body = JsonObject().Text("error", reason).Done()};
}

HttpResponse PageAt(const std::string& path) {
  const auto content = FindPage(path);
  if (!content) return Rejected(404, "The console has no such page.");
  const std::string type = path.ends_with(".js")    ? "text/javascript"
                           : path.ends_with(".css") ? "text/css"
                           : path.ends_with(".svg") ? "image/svg+xml"
                                                    : "text/html";
  return {.headers = {{"Content-Type", type + "; charset=utf-8"}}, .body = std::string(*content)};
}

std::string AgeJson(const client::Freshness& freshness) {
  JsonObject object;
  if (freshness.age) object.Int("age_ms", absl::ToInt64Milliseconds(*freshness.age));
  return object.Done();
}

}  // namespace

Console::Console(const Backend& backend)
    : backend_(backend), token_(NewSecret()), secret_(NewSecret()) {}

HttpResponse Console::Handle(const HttpRequest& request) {
  HttpResponse response = Route(request);
  response.headers.insert({{"Content-Type", "application/json"},
                           {"Content-Security-Policy", kPolicy},
                           {"X-Content-Type-Options", "nosniff"},
                           {"Cross-Origin-Opener-Policy", "same-origin"},
                           {"Cross-Origin-Resource-Policy", "same-origin"},
                           {"Referrer-Policy", "same-origin"},
                           {"Cache-Control", "no-store"}});
  return response;
}

HttpResponse Console::Route(const HttpRequest& request) {
  constexpr std::string_view kApi = "/api/";
  const std::string host = HeaderOf(request, "host");
  if (!IsLoopback(host)) return Rejected(403, "The Host header must name 127.0.0.1 or localhost.");
  const bool is_call = request.path.starts_with(kApi);
  if (request.method != (is_call ? "POST" : "GET"))
    return Rejected(405, "Pages need GET, and calls need POST.");
  if (!is_call) return PageAt(request.path == "/" ? "/index.html" : request.path);
  if (HeaderOf(request, "origin") != "http://" + host)
    return Rejected(403, "The Origin header must name the console itself.");
  const std::string name = request.path.substr(kApi.size());
  if (name == "sign-in") return SignIn(request);
  if (!Carries(request, secret_))
    return Rejected(401, "This browser is not signed in. Open the address that `kvctl ui` prints.");
  if (request.body_too_large)
    return Rejected(413, "The request exceeds 4 MiB. Store the value with `kvctl put`.");
  auto arguments = ParseJson(request.body);
  if (!arguments.ok() || !arguments->is_object())
    return Rejected(400, "The body must be a JSON object.");
  Call call(backend_, *std::move(arguments));
  return Dispatch(name, call);
}

HttpResponse Console::SignIn(const HttpRequest& request) {
  if (!Carries(request, token_) || token_used_.exchange(true)) {
    return Rejected(401,
                    "The token is wrong or has been used. Restart `kvctl ui` to get a new one.");
  }
  return {.body = JsonObject().Text("secret", secret_).Done()};
}

HttpResponse Console::Dispatch(const std::string& name, Call& call) {
  // A browser opens six connections to a server at most, and the other calls need some of them.
  constexpr int kMaxStreams = 4;
  for (const auto& [known, function] : kCalls) {
    if (known != name) continue;
    Result result = function(call);
    if (!result.ok()) return Failed(result.status());
    if (call.stale()) result->Raw("stale", AgeJson(*call.stale()));
    return {.body = result->Done()};
  }
  for (const auto& [known, function] : kStreams) {
    if (known != name) continue;
    if (streams_.use_count() > kMaxStreams)
      return Rejected(429,
                      "Four terminals, watches or commands are open. Close one of them first.");
    auto stream = function(call);
    if (!stream.ok()) return Failed(stream.status());
    return {.stream = [counted = streams_, next = *std::move(stream)] { return next(); }};
  }
  return Rejected(404, "The console has no such call.");
}

HttpResponse Console::Failed(const absl::Status& status) const {
  return {.status = 422, .body = ErrorJson(backend_.session.invocation(), status).Done()};
}

}  // namespace keelson::kvctl::ui
