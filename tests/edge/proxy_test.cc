// Wildcards, redirects and trusted proxies. The lab runs them through the real HAProxy.
#include "cluster/ingress/host_plan.h"
#include "cluster/ingress/routes.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

using ::testing::Pair;

std::string RefusalOf(const std::string& routes, const View& view = {}) {
  const auto application = Packed("x-ports: [" + routes + "]");
  return std::string(ingress::CheckRoutes(view, application.value()).message());
}

TEST(RedirectTest, ACircleIsRefused) {
  for (const char* routes :
       {"{host: a.example, redirect: a.example}", "{host: a.example, redirect: a.example/new}",
        "{host: a.example, redirect: b.example}, {host: b.example, redirect: a.example}",
        "{host: '*.a.example', redirect: www.a.example}",
        "{host: a.example, path: /old, redirect: a.example}, a.example:80"})
    EXPECT_THAT(RefusalOf(routes), HasSubstr("leads in a circle")) << routes;
}

TEST(RedirectTest, AChainThatEndsIsAccepted) {
  for (const char* routes :
       {"{host: www.a.example, redirect: a.example}",
        "{host: a.example, redirect: a.example/app}, a.example/app:80",
        "{host: '*.a.example', redirect: www.a.example}, www.a.example:80",
        "{host: a.example, path: /old, strip_path: true, redirect: a.example}, a.example:80"})
    EXPECT_EQ(RefusalOf(routes), "") << routes;
}

TEST(RedirectTest, ACircleThroughAnotherApplicationIsRefused) {
  View view;
  view.Store({"b.example"}, model::Route{model::AppId("blog"),
                                         "web",
                                         {.host = "b.example", .redirect = "https://a.example"}});
  EXPECT_THAT(RefusalOf("{host: a.example, redirect: b.example}", view), HasSubstr("circle"));
}

TEST(WildcardTest, ItGetsNoPathOfANameThatHasARoute) {
  const haproxy::Desired desired{
      .backends = {{{"*.a.example", "", 80}}, {{"b.a.example", "/api", 80}}}};
  EXPECT_THAT(LayOut(desired, {}, 0).maps.at(haproxy::kHttpsMap),
              ElementsAre(Pair("*.a.example/", "spare_0"), Pair("b.a.example/", "unknown"),
                          Pair("b.a.example/api/", "spare_1")));
}

TEST(WildcardTest, ItsCertificateServesTheRoutesBelowItOnceItIsIssued) {
  View view;
  view.Store({"*.a.example"}, model::Certificate());
  EXPECT_EQ(CertificateNameFor(view, "b.a.example"), "b.a.example");
  EXPECT_EQ(CertificateNameFor(view, "*.a.example"), "*.a.example");
  view.Store({"*.a.example"}, model::Certificate{.for_hosts = model::SealedValue()});
  EXPECT_EQ(CertificateNameFor(view, "b.a.example"), "*.a.example");
  EXPECT_EQ(CertificateNameFor(view, "*.b.a.example"), "*.b.a.example");
}

TEST(TrustedProxiesTest, ARangeCoversNoHostThatIsNotListedItself) {
  const haproxy::Desired desired{.setting = {.trusted_proxies = {"10.0.0.0/8", "10.0.0.2/32"}},
                                 .own_addresses = {"10.0.0.1", "10.0.0.2", "10.210.0.0/16"}};
  EXPECT_THAT(LayOut(desired, {}, 0).maps.at("trusted.map"),
              ElementsAre(Pair("10.0.0.0/8", "yes"), Pair("10.0.0.1", "no"),
                          Pair("10.0.0.2", "yes"), Pair("10.210.0.0/16", "no")));
}

TEST(TrustedProxiesTest, TextThatHaproxyWouldInterpretIsAFault) {
  for (const char* text : {"", "a b", "a,-1)", "%[src]", "-f", "a\nb", "Forwarded"}) {
    EXPECT_TRUE(FaultOf(model::ProxySetting{.trusted_proxies = {text}})) << text;
    EXPECT_TRUE(FaultOf(model::ProxySetting{.client_header = text})) << text;
  }
  EXPECT_FALSE(FaultOf(model::ProxySetting{{"2001:db8::/32", "10.0.0.1"}, "CF-Connecting-IP"}));
}

TEST(TrustedProxiesTest, TheyLastOverARestartWithoutTheStore) {
  const ingress::HostPlan plan{.setting = {.trusted_proxies = {"10.0.0.0/8"}, .access_log = false},
                               .own_addresses = {"10.0.0.1"}};
  EXPECT_EQ(ingress::ReadHostPlan(ToJson(plan)).value(), plan);
}

}  // namespace
}  // namespace keelson::edge
