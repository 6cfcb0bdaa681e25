// x-ports, x-canary, x-schedule, and the labels of other proxies.
#include "absl/strings/str_join.h"
#include "cluster/ingress/labels.h"
#include "cluster/model/spec_hash.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

// The routes as JSON, or the error.
std::string RoutesOf(const std::string& keys) {
  auto application = Packed(keys);
  const absl::Status status =
      application.ok() ? ingress::AddRoutesOfLabels(&*application) : application.status();
  return status.ok() ? model::EncodeText(application->services["web"]->routes)
                     : std::string(status.message());
}

std::string RoutesOfTraefik(const std::vector<std::string>& labels) {
  return RoutesOf("expose: [81], labels: ['traefik.http." +
                  absl::StrJoin(labels, "', 'traefik.http.") + "']");
}

TEST(EdgeKeysTest, TheShortAndTheLongFormOfARouteAreEqual) {
  const char* const route = R"([{"host":"a.example","path":"/api","port":81,"protocol":"https"}])";
  EXPECT_EQ(RoutesOf("x-ports: [' A.Example./api/:81/HTTPS']"), route);
  EXPECT_EQ(RoutesOf("x-ports: [{host: a.example, path: /api, port: 81}]"), route);
}

TEST(EdgeKeysTest, TextThatHaproxyWouldInterpretIsRefusedWithItsLine) {
  for (const char* keys : {R"(path: "/a\n  bind :22")", "path: '/a;b'", "path: '/%[env(A)]'",
                           "path: /a/../b", "allow: [-f]", "allow: ['']", "basic_auth: ''",
                           "basic_auth: ['ann:plain']", "basic-auth: x", "protocol: tcp"}) {
    EXPECT_THAT(RoutesOf(std::string("x-ports: [{host: a.example, port: 81, ") + keys + "}]"),
                HasSubstr("compose.yaml:2: services.web.x-ports: "))
        << keys;
  }
  for (const char* host :
       {"a b.example", "*a.example", "a.*.example", "*.example", "10.0.0.1", "shop", ""}) {
    EXPECT_THAT(RoutesOf(std::string("x-ports: ['") + host + ":81']"), HasSubstr("is not a name"))
        << host;
  }
}

TEST(EdgeKeysTest, ARouteMayHaveAWildcard) {
  EXPECT_EQ(RoutesOf("x-ports: ['*.A.example:81']"),
            R"([{"host":"*.a.example","port":81,"protocol":"https"}])");
}

TEST(EdgeKeysTest, ARedirectHasTheSchemeOfItsRouteUnlessItNamesOne) {
  for (const auto& [keys, url] :
       {std::pair("redirect: A.example./", "https://a.example"),
        {"redirect: a.example/Shop/, protocol: http", "http://a.example/Shop"},
        {"redirect: 'http://a.example'", "http://a.example"}}) {
    EXPECT_THAT(RoutesOf(std::string("x-ports: [{host: www.a.example, ") + keys + "}]"),
                HasSubstr(std::string(R"("redirect":")") + url + "\""));
  }
}

TEST(EdgeKeysTest, AWrongRedirectIsRefused) {
  for (const char* value : {"''", "true", "'*.a.example'", "'ftp://a.example'", "'a.example:8443'",
                            "'a.example/?b'", "'a.example/%[src]'", "'a.example if TRUE'",
                            "a.example, port: 81", "a.example, protocol: grpc", "[a.example]"}) {
    EXPECT_THAT(RoutesOf(std::string("x-ports: [{host: www.a.example, redirect: ") + value + "}]"),
                HasSubstr("redirect "))
        << value;
  }
}

TEST(EdgeKeysTest, ARouteDoesNotReplaceAContainer) {
  const auto hash = [](const model::ApplicationSpec& app) {
    return ContainerHash(*app.services.at("web"), app);
  };
  EXPECT_EQ(hash(Packed("x-ports: [a.example:81], x-canary: true").value()),
            hash(Packed("").value()));
}

TEST(EdgeKeysTest, AJobHasNoReplicaThatAnOlderSchedulerWouldStart) {
  EXPECT_EQ(ReplicasOf(*Packed("x-schedule: '@daily'").value().services["web"]), 0);
}

TEST(EdgeKeysTest, AWrongScheduleIsRefused) {
  for (const char* keys :
       {"nightly", "{cron: '@daily', timezone: Mars/Base}",
        "{cron: '@daily', timezone: /etc/localtime}", "{cron: '@daily', timeout: 5}",
        "{cron: '@daily', tz: UTC}", "'@daily', scale: 2", "'@daily', ports: [80]"}) {
    EXPECT_THAT(RoutesOf(std::string("x-schedule: ") + keys),
                HasSubstr("services.web.x-schedule: "))
        << keys;
  }
}

TEST(EdgeKeysTest, TheUsualPairOfTraefikRoutersIsOneRoute) {
  EXPECT_EQ(
      RoutesOfTraefik({"routers.a.rule=Host(`a.example`)", "routers.a.entrypoints=web",
                       "routers.a.middlewares=up", "middlewares.up.redirectScheme.scheme=https",
                       "routers.b.rule=Host(`a.example`) && PathPrefix(`/api`)",
                       "routers.b.entryPoints=websecure", "routers.b.middlewares=lan@docker, cut",
                       "middlewares.lan.ipAllowList.sourceRange=10.0.0.0/8",
                       "middlewares.cut.stripprefix.prefixes=/api"}),
      R"([{"host":"a.example","path":"/api*","port":81,"protocol":"https","strip_path":true,"allow":["10.0.0.0/8"]}])");
}

TEST(EdgeKeysTest, ALabelThatMayKeepStrangersOutIsNeverIgnored) {
  for (const char* label :
       {"routers.a.middlewares=authelia@file", "routers.a.middlewares=sso",
        "routers.a.entrypoints=vpn", "routers.a.tls.options=mtls@file",
        "routers.b.rule=Host(`b.example`) && ClientIP(`10.0.0.1`)",
        "routers.b.rule=Host(`b.example`) && !PathPrefix(`/admin`)",
        "routers.b.rule=(Host(`b.example`) || Host(`c.example`)) && PathPrefix(`/public`)"}) {
    EXPECT_THAT(RoutesOfTraefik({"routers.a.rule=Host(`a.example`)",
                                 "middlewares.sso.forwardauth.address=x", label}),
                HasSubstr("is not supported"))
        << label;
  }
  EXPECT_THAT(RoutesOf("environment: [VIRTUAL_HOST=a.example, NETWORK_ACCESS=internal]"),
              HasSubstr("is not supported"));
  EXPECT_EQ(
      RoutesOf("labels: [traefik.enable=false, 'traefik.http.routers.a.rule=Host(`a.example`)']"),
      "[]");
}

TEST(EdgeKeysTest, VirtualHostLeadsToPort80) {
  EXPECT_EQ(RoutesOf("environment: [VIRTUAL_HOST=a.example]"),
            R"([{"host":"a.example","port":80,"protocol":"https"}])");
}

}  // namespace
}  // namespace keelson::edge
