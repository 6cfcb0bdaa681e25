// kvctl config: compose files in, the project they make out.
#include <gtest/gtest.h>

#include "tests/client/golden.h"
#include "tests/client/kvctl_run.h"

namespace keelson::kvctl {
namespace {

constexpr char kShop[] = "tests/compose/golden/everyday/compose.yaml";

TEST(ConfigCommandTest, AProjectIsPrintedAsAFileForPeople) {
  const Ran ran = RunWith({"config", "-f", kShop});
  EXPECT_EQ(ran.code, kOk) << ran.err;
  keelson::testing::ExpectGolden("tests/compose/config.yaml", ran.out);
  EXPECT_NE(ran.err.find(std::string(kShop) + ":2: version is not applied here"), std::string::npos)
      << ran.err;
}

TEST(ConfigCommandTest, WhatIsPrintedIsInputAgain) {
  for (const char* format : {"yaml", "json"}) {
    const Ran first = RunWith({"config", "-f", kShop, "--format", format});
    const Ran second = RunWith({"config", "-f", "-", "--format", format}, first.out);
    EXPECT_EQ(second.out, first.out) << second.err;
  }
  EXPECT_EQ(RunWith({"config", "-f", kShop, "-o", "json"}).out.substr(0, 15),
            "{\"name\":\"shop\",");
}

TEST(ConfigCommandTest, ListsHaveOneNameALine) {
  EXPECT_EQ(RunWith({"config", "-f", kShop, "--services"}).out, "web\napi\nqueue\n");
  EXPECT_EQ(RunWith({"config", "-f", kShop, "--volumes"}).out, "logs\n");
  EXPECT_EQ(RunWith({"config", "-f", kShop, "--images"}).out, "nginx:1.25\nshop-api\nrabbitmq:3\n");
  EXPECT_EQ(RunWith({"config", "-f", kShop, "-q"}).out, "");
}

TEST(ConfigCommandTest, AProfileBehindTheCommandIsOneOfServices) {
  EXPECT_EQ(RunWith({"config", "-f", kShop, "--services", "--profile", "tools"}).out,
            "web\napi\nqueue\ntools\n");
  const Ran cluster = RunWith({"--profile", "prod", "config", "-f", kShop});
  EXPECT_EQ(cluster.code, kUsage);
  EXPECT_NE(cluster.err.find("there is no profile \"prod\""), std::string::npos) << cluster.err;
}

TEST(ConfigCommandTest, WhatIsWrongWithAFileIsToldWithItsLine) {
  const Ran ran = RunWith({"config", "-f", "-"}, "services:\n  web:\n    imgae: a\n");
  EXPECT_EQ(ran.code, kUsage);
  EXPECT_EQ(ran.out, "");
  EXPECT_EQ(ran.err,
            "kvctl: standard input:3: services.web has no key \"imgae\"; did you mean image?\n");
}

TEST(ConfigCommandTest, VariablesComeFromTheEnvironment) {
  std::istringstream in("services: {web: {image: '${IMAGE}'}}");
  std::ostringstream out;
  std::ostringstream err;
  kvctl::Run({"config", "-f", "-", "--images"},
             {.in = &in, .out = &out, .err = &err, .all_variables = {{"IMAGE", "nginx"}}});
  EXPECT_EQ(out.str(), "nginx\n") << err.str();
}

std::string WithKeys(const std::string& keys, const std::string& top = "") {
  return "name: a\nservices: {w: {image: a, " + keys + "}}\n" + top;
}

TEST(ConfigCommandTest, AProjectThatUpWouldRefuseFails) {
  for (const std::string& file :
       {WithKeys("x-ports: [nonsense]"), WithKeys("x-schedule: nightly"),
        WithKeys("x-canary: true"), WithKeys("", "x-backup: {keep: many}"),
        WithKeys("x-copies: 2")}) {
    EXPECT_EQ(RunWith({"config", "-f", "-", "-q"}, file).code, kUsage) << file;
    EXPECT_NE(RunWith({"compose", "-f", "-", "config"}, file).code, kOk) << file;
    EXPECT_EQ(RunWith({"config", "-f", "-", "--no-consistency"}, file).code, kOk) << file;
  }
}

TEST(ConfigCommandTest, ComposeOnlyWarnsOfASecretThatThisMachineLacks) {
  const std::string file = WithKeys("secrets: [s]", "secrets: {s: {environment: ABSENT}}");
  EXPECT_EQ(RunWith({"config", "-f", "-"}, file).code, kUsage);
  const Ran ran = RunWith({"compose", "-f", "-", "config"}, file);
  EXPECT_EQ(ran.code, kOk);
  EXPECT_NE(ran.err.find("ABSENT"), std::string::npos) << ran.err;
}

TEST(ConfigCommandTest, WithoutInterpolationTheOutputStillMeansTheSame) {
  const std::string file = WithKeys(
      "ports: ['${A:-1}:80', '${B:-2}:81', '3:82'], init: '${I:-true}', command: 'a $$b', "
      "volumes: ['${D:-/d}:/d'], environment: ['E=${E:-e}']");
  const Ran raw = RunWith({"compose", "-f", "-", "config", "--no-interpolate"}, file);
  EXPECT_NE(raw.out.find("- ${B:-2}:81"), std::string::npos) << raw.out << raw.err;
  EXPECT_EQ(RunWith({"compose", "-f", "-", "config"}, raw.out).out,
            RunWith({"compose", "-f", "-", "config"}, file).out);
}

TEST(ConfigCommandTest, VariablesAreListedWithTheirDefaults) {
  const std::string file = WithKeys("user: '${A:-${B:?}} $$C ${D:+d} $E'");
  EXPECT_EQ(RunWith({"config", "-f", "-", "--variables"}, file).out,
            "NAME  REQUIRED  DEFAULT VALUE  ALTERNATE VALUE\n"
            "A     false     ${B:?}\nB     true\nD     false                    d\nE     false\n");
}

TEST(ConfigCommandTest, DockersShellCompletionGetsVerbsFlagsAndServices) {
  EXPECT_EQ(RunWith({"compose", "__complete", "-f", kShop, "exec", ""}).out,
            "api\nqueue\ntools\nweb\n:4\n");
  EXPECT_NE(RunWith({"compose", "__complete", "-p", "up", "u"}).out.find("\nup\n"),
            std::string::npos);
  EXPECT_NE(RunWith({"compose", "__complete", "up", "--"}).out.find("--detach\n"),
            std::string::npos);
}

}  // namespace
}  // namespace keelson::kvctl
