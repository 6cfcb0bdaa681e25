// How the responses of different engines and registries about images are read.
#include "cluster/drivers/engine/image_api.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/proxy_login.h"
#include "cluster/drivers/engine/registry.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::engine {
namespace {

using ::testing::ElementsAre;
using LookupOutcome = RegistryLookup::Outcome;

std::string FingerprintWith(const std::string& config, const std::string& layer = "sha256:a",
                            const std::string& id = "sha256:1") {
  const std::string json =
      absl::StrCat(R"({"Id":")", id, R"(","Os":"linux","Architecture":"amd64","Config":)", config,
                   R"(,"RootFS":{"Layers":[")", layer, R"("]}})");
  return ReadImage(ParseJson(json).value()).fingerprint;
}

LookupOutcome OutcomeOfLookup(int status, const std::string& message) {
  const JsonValue body = JsonValue::Object({{"message", JsonValue::Text(message)}});
  return LookUpInRegistry("web", "").read({status, ToJson(body)}).value().outcome;
}

TEST(ImageApiTest, AnImageHasOneFingerprintOnOldAndNewEngines) {
  EXPECT_EQ(FingerprintWith(R"({"Hostname":"","Tty":false,"User":"","Env":["A=1"],"Cmd":null,)"
                            R"("Image":"sha256:0","Volumes":null,"Labels":{"a":"1","b":"2"}})"),
            FingerprintWith(R"({"Labels":{"b":"2","a":"1"},"Env":["A=1"]})", "sha256:a", "other"));
}

TEST(ImageApiTest, AnotherLayerOrSettingChangesTheFingerprint) {
  EXPECT_NE(FingerprintWith("{}"), FingerprintWith("{}", "sha256:b"));
  for (const char* config :
       {R"({"Env":["A=1"]})", R"({"Cmd":["a"]})", R"({"Entrypoint":["a"]})", R"({"User":"a"})",
        R"({"WorkingDir":"/a"})", R"({"Labels":{"a":""}})", R"({"Volumes":{"/a":{}}})",
        R"({"ExposedPorts":{"80/tcp":{}}})", R"({"Healthcheck":{"Retries":2}})",
        R"({"StopSignal":"INT"})", R"({"Shell":["bash"]})"}) {
    EXPECT_NE(FingerprintWith("{}"), FingerprintWith(config)) << config;
  }
}

TEST(ImageApiTest, ARateLimitIsNotARefusalAlthoughItAdvisesALogin) {
  const std::string advice = "toomanyrequests: raise your limit by authenticating";
  EXPECT_EQ(OutcomeOfLookup(429, advice), LookupOutcome::kUnreachable);
  EXPECT_EQ(OutcomeOfLookup(500, advice), LookupOutcome::kUnreachable);
}

TEST(ImageApiTest, AnOutageOfTheTokenServerIsNotARefusal) {
  EXPECT_EQ(OutcomeOfLookup(500, "Get \"https://auth.example/token\": net/http: request canceled"),
            LookupOutcome::kUnreachable);
  EXPECT_EQ(OutcomeOfLookup(500, "Head \"https://example/v2/\": no basic auth credentials"),
            LookupOutcome::kRefused);
  EXPECT_EQ(OutcomeOfLookup(404, "manifest unknown"), LookupOutcome::kRefused);
}

TEST(ImageApiTest, AttestationsAreNotAmongThePlatformsOfAnIndex) {
  const auto lookup = LookUpInRegistry("web", "").read(
      {200, R"({"Descriptor":{"digest":"sha256:a"},"Platforms":[)"
            R"({"os":"linux","architecture":"arm","variant":"v6"},)"
            R"({"os":"unknown","architecture":"unknown"},)"
            R"({"os":"linux","architecture":"arm","variant":"v7"},)"
            R"({"os":"linux","architecture":"amd64"}]})"});
  EXPECT_THAT(lookup.value().platforms, ElementsAre("linux/amd64", "linux/arm"));
}

TEST(ImageApiTest, APullFailsIfOnlyTheDetailReportsAnError) {
  const auto pull = PullImage("web", {}, nullptr);
  pull.request.take(R"({"errorDetail":{"message":"no space left"}})");
  EXPECT_EQ(pull.read({200, ""}).status(), absl::UnknownError("no space left"));
}

TEST(ImageApiTest, ALayerThatAnOldEngineCannotUnpackNamesTheVersionThatCan) {
  const auto pull = PullImage("web", {}, nullptr);
  pull.request.take(R"({"error":"failed to register layer: archive/tar: invalid tar header"})");
  EXPECT_THAT(pull.read({200, ""}).status().ToString(), ::testing::HasSubstr("needs Docker 23"));
}

TEST(ImageApiTest, TheMaskedLoginOfAProxyComesFromTheEnginesSettings) {
  const std::string masked = "http://xxxxx:xxxxx@proxy:3128";
  const std::string variables = std::string("A=1") + '\0' + "https_proxy=http://a:b@proxy:3128";
  EXPECT_TRUE(HasMaskedLogin(masked));
  EXPECT_EQ(UnmaskedProxy(masked, {"", variables}), "http://a:b@proxy:3128");
  EXPECT_EQ(
      UnmaskedProxy(masked, {R"({"proxies":{"https-proxy":"http://c:d@proxy:3128"}})", variables}),
      "http://c:d@proxy:3128");
  EXPECT_EQ(UnmaskedProxy(masked, {"", "HTTPS_PROXY=http://a:b@other:3128"}), masked);
}

TEST(ImageApiTest, ARegistryIsInsecureOnlyIfTheEngineSaysSo) {
  const auto is_insecure = [](const std::string& registry) {
    const Reply info{200, R"({"RegistryConfig":{"InsecureRegistryCIDRs":["127.0.0.0/8"],)"
                          R"("IndexConfigs":{"docker.io":{"Secure":true},)"
                          R"("own:5000":{"Secure":false}}}})"};
    return InspectRegistryAccess(registry).read(info).value().insecure;
  };
  for (const char* name : {"own:5000", "127.0.0.2:5000", "localhost"}) {
    EXPECT_TRUE(is_insecure(name)) << name;
  }
  for (const char* name : {"docker.io", "own", "128.0.0.1"})
    EXPECT_FALSE(is_insecure(name)) << name;
}

}  // namespace
}  // namespace keelson::engine
