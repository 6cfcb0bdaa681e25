// Names of images, and the logins to their registries.
#include "cluster/drivers/engine/logins.h"

#include <sys/stat.h>

#include <cstdlib>
#include <fstream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "base/json_value.h"
#include "cluster/drivers/engine/image_name.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson::engine {
namespace {

using ::testing::HasSubstr;

class LoginsTest : public ::testing::Test {
 protected:
  void Config(const std::string& json) { Write("config.json", json); }
  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(directory_.path() + "/" + name) << text;
  }
  // What the registry would be told.
  JsonValue LoginOf(const std::string& image) const {
    const auto header = LoginFor(directory_.path(), image);
    EXPECT_TRUE(header.ok()) << header.status();
    EXPECT_EQ(header->size() % 4, 0u) << "Docker needs the padding";
    std::string json;
    EXPECT_TRUE(
        absl::Base64Unescape(absl::StrReplaceAll(*header, {{"-", "+"}, {"_", "/"}}), &json));
    return json.empty() ? JsonValue() : *ParseJson(json);
  }

  const testing::TempDir directory_;
};

TEST(ImageNameTest, ARegistryIsToldFromAFolder) {
  const ImageName own = ReadImageName("10.0.0.1:5000/shop/web:2");
  EXPECT_EQ(own.registry, "10.0.0.1:5000");
  EXPECT_EQ(own.repository, "10.0.0.1:5000/shop/web");
  EXPECT_EQ(own.tag, "2");
  const ImageName hub = ReadImageName("grafana/grafana");
  EXPECT_EQ(hub.registry, "docker.io");
  EXPECT_EQ(hub.tag, "latest");
  EXPECT_EQ(ReadImageName("docker.io/library/nginx:1@sha256:12").repository, "nginx");
  EXPECT_EQ(ReadImageName("nginx:1@sha256:12").digest, "sha256:12");
}

TEST(ImageNameTest, NoNameLeadsOutOfARequestsPath) {
  EXPECT_TRUE(IsImageName("10.0.0.1:5000/shop/web_x:2@sha256:12"));
  for (const char* name : {"", "../containers/a", "a/../b", "a//b", "a?b", "a%2fb", "/a"}) {
    EXPECT_FALSE(IsImageName(name)) << name;
  }
}

TEST_F(LoginsTest, ALoginInTheFileIsForItsRegistryAlone) {
  Config(R"({"auths":{"https://reg.example/v2/":{"auth":"bWU6YTpi"},)"
         R"("https://index.docker.io/v1/":{"auth":"aHViOng="}}})");
  EXPECT_EQ(LoginOf("reg.example/web").TextOf("username"), "me");
  EXPECT_EQ(LoginOf("reg.example/web").TextOf("password"), "a:b");
  EXPECT_EQ(LoginOf("nginx").TextOf("username"), "hub");
  EXPECT_TRUE(LoginOf("other.example/web").is_null());
}

TEST_F(LoginsTest, AHelperIsAskedEachTime) {
  Write("docker-credential-mine",
        "#!/bin/sh\nread server\n"
        "[ $server = reg.example ] || { echo credentials not found; exit 1; }\n"
        "echo '{\"Username\":\"<token>\",\"Secret\":\"t1\"}'\n");
  chmod((directory_.path() + "/docker-credential-mine").c_str(), 0755);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const std::string path = std::getenv("PATH");
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
  setenv("PATH", (directory_.path() + ":" + path).c_str(), 1);
  Config(R"({"credHelpers":{"reg.example":"mine","other.example":"mine","gone.example":"gone"}})");
  EXPECT_EQ(LoginOf("reg.example/web").TextOf("identitytoken"), "t1");
  EXPECT_TRUE(LoginOf("other.example/web").is_null());
  EXPECT_THAT(LoginFor(directory_.path(), "gone.example/web").status().ToString(),
              HasSubstr("docker-credential-gone"));
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
  setenv("PATH", path.c_str(), 1);
}

TEST_F(LoginsTest, AFileThatIsBrokenIsNamed) {
  EXPECT_TRUE(LoginOf("nginx").is_null());
  Config("{");
  EXPECT_THAT(LoginFor(directory_.path(), "nginx").status().ToString(), HasSubstr("config.json"));
}

}  // namespace
}  // namespace keelson::engine
