// The engine in memory answers as a real one does. With KEELSON_TEST_ENGINE, the socket of a Docker
// engine that has the image demo:1, both are asked the same; `./dev containers --smoke` does so.
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/docker.h"
#include "gtest/gtest.h"
#include "tests/client/fake_scheduler.h"
#include "tests/cluster/fake_engine.h"

namespace keelson {
namespace {

using engine::Reply;
using engine::Request;
using Asker = std::function<Reply(const Request&)>;

constexpr char kName[] = "keelson-contract";

// All that agents rely on, as text.
class Conversation {
 public:
  explicit Conversation(Asker ask) : ask_(std::move(ask)) {}

  std::string Whole() {
    Ask("GET", "/images/nothere:9/json");
    Ask("GET", "/networks/nothere");
    Ask("DELETE", "/images/nothere:9");
    Create();
    Create();
    // Its container uses it.
    Ask("DELETE", "/images/demo:1");
    Look();
    for (const char* verb : {"start", "start"}) Ask("POST", Path(verb));
    Look();
    for (const char* verb : {"stop", "stop"}) Ask("POST", Path(verb));
    Look();
    Request rename{.method = "POST", .path = Path("rename")};
    rename.query = {{"name", absl::StrCat(kName, "-old")}};
    Tell(rename);
    Ask("GET", Path("json"));
    Request remove{.method = "DELETE", .path = absl::StrCat("/containers/", kName, "-old")};
    remove.query = {{"force", "1"}};
    Tell(remove);
    Tell(remove);
    return text_;
  }

 private:
  static std::string Path(const char* verb) {
    return absl::StrCat("/containers/", kName, "/", verb);
  }

  Reply Tell(const Request& request) {
    Reply reply = ask_(request);
    absl::StrAppend(&text_, request.method, " ", request.path, ": ", reply.status, "\n");
    return reply;
  }
  void Ask(const std::string& method, const std::string& path) {
    Request request{.method = method, .path = path};
    request.query = {{"t", "0"}};
    Tell(request);
  }

  void Create() {
    Request create{.method = "POST", .path = "/containers/create"};
    create.query = {{"name", kName}};
    create.body = R"({"Image":"demo:1","Cmd":["sleep","1000"],"Labels":{"a":"b"},)"
                  R"("HostConfig":{"RestartPolicy":{"Name":"unless-stopped"}}})";
    Tell(create);
  }

  void Look() {
    const Reply reply = Tell({.path = Path("json")});
    const auto json = ParseJson(reply.body);
    ASSERT_TRUE(json.ok()) << reply.body;
    const engine::Container seen = engine::ReadContainer(*json);
    absl::StrAppend(&text_, "  ", seen.name, " ", static_cast<int>(seen.run), " ", seen.Label("a"),
                    " ", seen.policy, " ", seen.restarts, " ", static_cast<int>(seen.health), "\n");
  }

  const Asker ask_;
  std::string text_;
};

std::string AskTheFake() {
  const auto loop = std::make_shared<testing::FakeScheduler>();
  testing::FakeEngine fake{client::EventLoop(loop)};
  fake.images().Add("demo:1");
  return Conversation([&](const Request& request) {
           Reply answer;
           fake.Send(request).Then([&](const absl::StatusOr<Reply>& reply) { answer = *reply; });
           loop->RunReady();
           return answer;
         })
      .Whole();
}

TEST(EngineContractTest, TheEngineInMemoryAnswersAsDockerDoes) {
  const std::string said = AskTheFake();
  EXPECT_NE(said.find("POST /containers/create: 409"), std::string::npos) << said;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  const char* const socket = std::getenv("KEELSON_TEST_ENGINE");
  if (socket == nullptr) return;
  const engine::Docker docker(socket);
  EXPECT_EQ(said, Conversation([&](const Request& request) {
                    const auto reply = docker.Call(request);
                    return reply.ok() ? *reply : Reply{.body = reply.status().ToString()};
                  }).Whole());
}

}  // namespace
}  // namespace keelson
