// Every result must pass the compose loader.
#include "kvctl/convert/sources.h"
#include "kvctl/output/yaml.h"
#include "tests/discovery/packed_file.h"

namespace keelson::edge {
namespace {

constexpr char kWebUnit[] = R"([Unit]
After=docker.service db.service
[Service]
Environment="TAG=1.2"
ExecStartPre=-/usr/bin/docker rm %p%i
ExecStart=/usr/bin/docker run --rm -it --name %p%i -e TAG -p 8080:80 \
  # a comment
  -e "GREETING=hello there" -m=64m --link pg:db --blkio-weight 5 web:${TAG} sh -c 'echo $HOME'
ExecStartPost=/usr/bin/etcdctl set /web up
Restart=always
[X-Fleet]
X-Conflicts=web@*.service
MachineMetadata="disk=ssd" "zone=a"
MachineMetadata=zone=b
)";

model::ApplicationSpec Converted(kvctl::Conversion& conversion) {
  conversion.Complete();
  return PackedFile(ToYaml(conversion.file, kvctl::YamlStyle::kPlain)).value();
}

TEST(ConvertTest, UnitsBecomeServicesAndWhatIsLostIsNamed) {
  kvctl::Conversion conversion;
  for (const auto& [name, text] : std::map<std::string, std::string>{
           {"web@1.service", kWebUnit},
           {"web@2.service", kWebUnit},
           {"db.service", "[Service]\nExecStart=/bin/sh -c 'exec docker run -name pg pg'"},
           {"dump.service",
            "[Service]\nExecStart=/bin/docker run d\n[X-Fleet]\nMachineOf=db.service"},
           {"tell.service",
            "[Service]\nExecStart=/bin/sh -c 'while true; do etcdctl set a b; done'"}})
    ASSERT_EQ(ConvertFleetUnit(name, text, conversion), absl::OkStatus());
  const model::ApplicationSpec app = Converted(conversion);
  const model::ServiceSpec& web = *app.services.at("web-2");
  EXPECT_EQ(web.image, "web:1.2");
  EXPECT_THAT(*web.process.command, ElementsAre("sh", "-c", "echo $HOME"));
  EXPECT_EQ(web.process.environment.at("GREETING"), "hello there");
  EXPECT_EQ(web.process.environment.at("TAG"), "1.2");
  EXPECT_EQ(web.limits.mem_limit, 64 << 20);
  EXPECT_TRUE(IsHostPort(web.ports.at(0)) && web.process.tty && web.depends_on.contains("db"));
  EXPECT_THAT(web.neighbours.apart, ElementsAre("web-*"));
  EXPECT_THAT(web.deploy.placement.constraints,
              ElementsAre("node.labels.disk == ssd", "node.labels.zone-a-or-b == true"));
  EXPECT_THAT(app.services.at("dump")->neighbours.with, ElementsAre("db"));
  for (const char* lost : {":6: the option --blkio-weight", ":9: ExecStartPost", "zone-a-or-b=true",
                           "tell.service: the unit is left out"})
    EXPECT_THAT(conversion.notes, Contains(HasSubstr(lost)));
}

TEST(ConvertTest, TheSuffixOfAUnitMayBeInCapitals) {
  kvctl::Conversion conversion;
  ASSERT_EQ(ConvertFleetUnit("web.SERVICE", "[Service]\nExecStart=/bin/docker run w", conversion),
            absl::OkStatus());
  EXPECT_TRUE(Converted(conversion).services.contains("web"));
}

TEST(ConvertTest, AContainerWithoutAnImageIsReported) {
  kvctl::Conversion conversion;
  ASSERT_EQ(ConvertCraneFile("crane.yml", "containers: {app: {tty: true}}", conversion),
            absl::OkStatus());
  EXPECT_THAT(conversion.notes, ElementsAre(HasSubstr("app has no image")));
}

TEST(ConvertTest, CranesDefaultGroupStartsWithItsDependencies) {
  kvctl::Conversion conversion;
  ASSERT_EQ(ConvertCraneFile("crane.yml", R"(containers:
  data: {image: d, run: {volume: ["rows:/rows"]}}
  app: {image: a, run: {volumes-from: [data], env: {A: 1}, ulimit: ["nofile=5:9"], cmd: go now}}
  shell: {image: s, tty: true}
volumes: {rows: }
groups: {default: [app], tools: [shell]}
hooks: {app: {post-start: echo}})",
                             conversion),
            absl::OkStatus());
  const model::ApplicationSpec app = Converted(conversion);
  EXPECT_THAT(app.services, ElementsAre(::testing::Key("app"), ::testing::Key("data")));
  EXPECT_TRUE(app.volumes.contains("rows"));
  EXPECT_THAT(conversion.Service("shell").TextsOf("profiles"), ElementsAre("tools"));
  EXPECT_THAT(conversion.notes, Contains(HasSubstr("crane.yml:7: hooks is not carried over")));
}

}  // namespace
}  // namespace keelson::edge
