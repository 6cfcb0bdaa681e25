#include "cluster/model/spec_hash.h"
#include "tests/discovery/packed_file.h"

namespace keelson::edge {
namespace {

TEST(DiscoveryKeysTest, AListingOrALinkDoesNotReplaceAContainer) {
  const auto hash = [](const model::ApplicationSpec& app) {
    return ContainerHash(*app.services.at("web"), app);
  };
  EXPECT_EQ(hash(*Packed("")), hash(*Packed("x-service: {tags: a}, x-external-links: pg:db")));
}

TEST(DiscoveryKeysTest, AMistakeIsRefusedWithItsLine) {
  for (const char* keys :
       {"x-service: a.b", "x-service: {tag: a}", "x-service: {tags: [leader]}",
        "x-service: {port: x}", "x-external-links: [a:web]", "x-external-links: {a: b}",
        "x-placement: {with: typo}", "x-placement: {with: web}", "x-placement: [a]",
        "x-link-variables: true", "x-create-only: true, ports: [80]"}) {
    EXPECT_THAT(Packed(keys).status().ToString(), HasSubstr("compose.yaml:2: services.web.x-"))
        << keys;
  }
}

TEST(DiscoveryKeysTest, LinkVariablesLeadToTheAliasAndYieldToTheServicesOwn) {
  const auto app = PackedFile(R"(services:
  db: {image: i, expose: [5432], environment: {USER: ann}}
  web: {image: i, links: ["db:my-db"], x-link-variables: true, environment: {MY_DB_NAME: mine}})");
  const model::StringMap expected = {{"MY_DB_ENV_USER", "ann"},
                                     {"MY_DB_NAME", "mine"},
                                     {"MY_DB_PORT", "tcp://my-db:5432"},
                                     {"MY_DB_PORT_5432_TCP", "tcp://my-db:5432"},
                                     {"MY_DB_PORT_5432_TCP_ADDR", "my-db"},
                                     {"MY_DB_PORT_5432_TCP_PORT", "5432"},
                                     {"MY_DB_PORT_5432_TCP_PROTO", "tcp"}};
  EXPECT_EQ(app->services.at("web")->process.environment, expected);
}

TEST(DiscoveryKeysTest, ATemplateKeepsItsModeAndCannotReplaceAFileInAVolume) {
  const std::string file = R"(configs: {site: {content: x, x-template: {signal: HUP}}}
services:
  web:
    image: i
    configs: [{source: site, target: /etc/site/a.conf, mode: 0440, uid: "7"}]
)";
  const model::TemplateSpec expected{"site", "/etc/site/a.conf", "x", 0440, 7, 0, {}, {}, "HUP"};
  EXPECT_THAT(PackedFile(file)->services.at("web")->templates, ElementsAre(expected));
  EXPECT_THAT(PackedFile(file + "    volumes: [/etc/site/]").status().ToString(),
              HasSubstr("use the target /keelson/configs/site"));
}

}  // namespace
}  // namespace keelson::edge
