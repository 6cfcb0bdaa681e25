#include "cluster/model/spec_hash.h"

#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson::model {
namespace {

using keelson::testing::Parsed;

// The container hash of a service with an image and the given further members.
std::string HashWith(const std::string& members) {
  return ContainerHash(Parsed<ServiceSpec>(R"({"image":"a",)" + members + "}"), {});
}

TEST(SpecHashTest, KeysThatDoNotMakeTheContainerLeaveTheHashAsItIs) {
  for (const char* members :
       {R"("x-note":"hello")", R"("x-priority":80)", R"("x-tolerations":["gpu"])",
        R"("x-proxy-protocol":true)", R"("pull_policy":"always")", R"("attach":false)",
        R"("depends_on":{"db":{}})", R"("restart":"no")", R"("environment":{})",
        R"("all_keys":true)", R"("deploy":{"replicas":3,"update_config":{"parallelism":2}})"}) {
    EXPECT_EQ(HashWith(members), HashWith(R"("tty":false)")) << members;
  }
}

TEST(SpecHashTest, EachKeyThatMakesTheContainerChangesTheHash) {
  std::set<std::string> hashes = {HashWith(R"("tty":false)")};
  for (const char* members :
       {R"("tty":true)", R"("command":[])", R"("environment":{"A":""})", R"("labels":{"A":""})",
        R"("cap_add":["NET_ADMIN"])", R"("mem_swappiness":0)", R"("dns":["10.0.0.1"])",
        R"("ports":[{"target":80}])", R"("volumes":[{"type":"tmpfs","target":"/t"}])",
        R"("healthcheck":{"disable":true})", R"("x-exclusive":true)",
        R"("post_start":[{"command":["a"]}])", R"("networks":{"back":{}})",
        R"("deploy":{"restart_policy":{"condition":"on-failure"}})",
        R"("deploy":{"resources":{"reservations":{"cpus":1}}})"}) {
    EXPECT_TRUE(hashes.insert(HashWith(members)).second) << members;
  }
}

TEST(SpecHashTest, APinnedImageIsTheSameUnderEveryName) {
  const auto mirror = Parsed<ServiceSpec>(R"({"image":"mirror/b:2","pinned":"mirror/b@sha256:1"})");
  EXPECT_EQ(ContainerHash(mirror, {}), HashWith(R"("pinned":"a@sha256:1")"));
}

// Allocations store this hash: a change of its definition would replace every container.
TEST(SpecHashTest, TheContainerHashOfAKnownServiceNeverChanges) {
  const auto application = Parsed<ApplicationSpec>(
      R"({"networks":{"n":{"internal":true}},"volumes":{"v":{"driver":"local"}},"services":{"s":{)"
      R"("image":"a","cpus":0.5,"restart":"on-failure:3","networks":{"n":{"aliases":["x"]}},)"
      R"("ports":[{"target":80,"published":8080}],"healthcheck":{"interval":1000000000},)"
      R"("volumes":[{"type":"volume","source":"v","target":"/d"}]}}})");
  EXPECT_EQ(ContainerHash(*application.services.at("s"), application), "644c9d54ce4b4750");
}

}  // namespace
}  // namespace keelson::model
