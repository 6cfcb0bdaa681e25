// What is said of compose files that are wrong: file, line, and what to do.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/compose/memory_files.h"

namespace keelson::compose {
namespace {

std::string Wrong(const std::string& text) { return WrongInShop({{"compose.yaml", text}}); }

// Of a service that has `line` besides its image, which is in line 3.
std::string WrongWith(const std::string& lines) {
  return Wrong(absl::StrCat("services:\n  web:\n    image: a\n", lines));
}

TEST(ComposeErrorsTest, AnUnknownKeyIsToldWithTheNearest) {
  EXPECT_EQ(WrongWith("    prots: ['80']\n"),
            "compose.yaml:4: services.web has no key \"prots\"; did you mean ports?");
  EXPECT_EQ(Wrong("service:\n  web: {image: a}\n"),
            "compose.yaml:1: a compose file has no key \"service\"; did you mean services?");
  EXPECT_EQ(WrongWith("    deploy:\n      resources:\n        limits: {cpu: 1}\n"),
            "compose.yaml:6: services.web.deploy.resources.limits has no key \"cpu\"; did you mean "
            "cpus?");
}

TEST(ComposeErrorsTest, AWrongValueIsToldWithWhatWasExpected) {
  const std::pair<const char*, const char*> expected[] = {
      {"    ports: {80: 80}\n", "services.web.ports must be a list, not a map"},
      {"    privileged: maybe\n", "services.web.privileged must be true or false, not \"maybe\""},
      {"    x-exclusive: maybe\n", "services.web.x-exclusive must be true or false, not \"maybe\""},
      {"    mem_limit: lots\n",
       "services.web.mem_limit must be a size such as 512m or 2g, not \"lots\""},
      {"    stop_grace_period: 30\n",
       "services.web.stop_grace_period must be a time with its unit, such as 30s or 1m30s, not "
       "\"30\""},
      {"    restart: false\n",
       "services.web.restart must be a text, so put it in quotes, not \"false\""},
      {"    healthcheck: x\n", "services.web.healthcheck must be a map"},
      {"    ports: [web]\n",
       "services.web.ports: \"web\" must be [[ADDRESS:]HOST_PORT:]CONTAINER_PORT[/PROTOCOL]"},
      {"    environment: [A: 1]\n",
       "services.web.environment: \"A: 1\" has a space after the colon; put it in quotes"},
      {"    cgroup: mine\n", "services.web.cgroup is \"mine\"; there are host, private"},
      {"    scale: many\n", "services.web.scale must be a whole number, not \"many\""},
      {"    command: a 'b\n", "services.web.command has no closing '"},
      {"    volumes: [{type: volume}]\n", "services.web.volumes.0 needs target"},
  };
  for (const auto& [lines, what] : expected) {
    EXPECT_EQ(WrongWith(lines), absl::StrCat("compose.yaml:4: ", what)) << lines;
  }
}

TEST(ComposeErrorsTest, AllMistakesAreToldAtOnce) {
  EXPECT_EQ(WrongWith("    imagee: b\n    tty: 5\n"),
            "compose.yaml:4: services.web has no key \"imagee\"; did you mean image?\n"
            "compose.yaml:5: services.web.tty must be true or false, not \"5\"");
}

TEST(ComposeErrorsTest, WhatDoesNotFitTogetherIsRefused) {
  const std::pair<const char*, const char*> expected[] = {
      {"    networks: [back]\n",
       "there is no network \"back\"; name it below `networks:` at the top level"},
      {"    volumes: ['data:/data']\n",
       "there is no volume \"data\"; name it below `volumes:` at the top level"},
      {"    secrets: [key]\n",
       "there is no secret \"key\"; name it below `secrets:` at the top level"},
      {"    depends_on: [db]\n", "it depends on \"db\", and there is no such service"},
      {"    tmpfs: [/a]\n    volumes: ['/a']\n",
       "there are two mounts at /a; the other is in line 4"},
      {"    healthcheck: {test: [curl]}\n",
       "the list healthcheck.test begins with CMD, CMD-SHELL or NONE"},
      {"    container_name: one\n    scale: 2\n",
       "with a container_name there can be only one replica"},
      {"    scale: 2\n    deploy: {replicas: 3}\n",
       "scale and deploy.replicas say different things"},
      {"    network_mode: host\n    networks: [default]\n",
       "networks and network_mode exclude each other"},
  };
  for (const auto& [lines, what] : expected) {
    const std::string wrong = WrongWith(lines);
    EXPECT_NE(wrong.find(absl::StrCat("services.web: ", what)), std::string::npos) << wrong;
    EXPECT_EQ(wrong.substr(0, 13), "compose.yaml:") << wrong;
  }
  EXPECT_EQ(Wrong("services: {web: {restart: always}}"),
            "compose.yaml:1: services.web: the service has neither `image` nor `build`");
}

TEST(ComposeErrorsTest, ServicesThatWaitForOneAnotherAreNamed) {
  EXPECT_EQ(Wrong("services:\n  a: {image: x, depends_on: [b]}\n  b: {image: x, links: [c]}\n"
                  "  c: {image: x, network_mode: 'service:a'}\n"),
            "compose.yaml:4: the dependencies of services form a cycle: a -> b -> c -> a");
}

TEST(ComposeErrorsTest, AServiceThatIsOffButNeededNamesItsProfile) {
  EXPECT_EQ(
      Wrong("services:\n  a: {image: x, depends_on: [b]}\n  b: {image: x, profiles: [p]}\n"),
      "compose.yaml:2: services.a: it depends on \"b\", which is off; --profile p enables it");
}

TEST(ComposeErrorsTest, FilesThatLeadInACircleAreRefused) {
  const std::string included =
      WrongInShop({{"compose.yaml", "include: [a.yaml]"}, {"a.yaml", "include: [compose.yaml]"}});
  EXPECT_NE(included.find("a.yaml:1: files include one another in a cycle: "), std::string::npos)
      << included;
  EXPECT_EQ(Wrong("services:\n  a: {extends: b}\n  b: {extends: a}\n"),
            "compose.yaml:2: services extend one another in a cycle: a extends b extends a");
  EXPECT_EQ(Wrong("services:\n  a: {extends: b}\n"),
            "compose.yaml:2: there is no service \"b\" to extend");
}

TEST(ComposeErrorsTest, FilesThatAreMissingOrUnreadableAreNamed) {
  EXPECT_EQ(WrongInShop({}), "there is no compose.yaml in /shop or above; name one with -f");
  EXPECT_EQ(Wrong("# nothing yet\n"), "compose.yaml is empty: it has no services");
  EXPECT_EQ(WrongInShop({}, {.files = {"x.yml"}}), "x.yml: No such file or directory");
  EXPECT_EQ(WrongInShop({{"compose.yaml", "a"}, {".env", "A=1\nB C=2\n"}}),
            ".env:2: \"B C\" is not a valid name, because it contains a space");
  EXPECT_EQ(Wrong("services:\n\tweb:\n"),
            "compose.yaml:2: a tab in the indentation; YAML requires spaces");
  EXPECT_EQ(WrongWith("    command: ${X:?tell X}\n"),
            "compose.yaml:4: the variable X has to be set: tell X");
}

TEST(ComposeErrorsTest, ManyInclusionsOfEachOtherComeToAnEnd) {
  std::map<std::string, std::string> files = {{"compose.yaml", "include: [0.yaml, 0.yaml]"}};
  for (int i = 0; i < 30; ++i) {
    files[absl::StrCat(i, ".yaml")] =
        absl::StrCat("include:\n  - path: ", i + 1, ".yaml\n  - path: ", i + 1, ".yaml\n");
  }
  files["30.yaml"] = "services: {a: {image: b}}";
  EXPECT_NE(WrongInShop(files).find("the project is too large"), std::string::npos);
}

}  // namespace
}  // namespace keelson::compose
