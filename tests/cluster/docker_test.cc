// The typed client over a real socket, against a server that plays fixed responses.
#include "cluster/drivers/engine/docker.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/owned_fd.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/system_api.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class DockerTest : public ::testing::Test {
 protected:
  DockerTest() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    docker_.socket().copy(address.sun_path, sizeof(address.sun_path) - 1);
    const auto* const generic = reinterpret_cast<const sockaddr*>(&address);
    const bool listens =
        bind(listener_.get(), generic, sizeof(address)) == 0 && listen(listener_.get(), 1) == 0;
    KEELSON_CHECK(listens, "the test can listen in its own directory");
  }
  ~DockerTest() override { Requests(); }

  // Responds to the version negotiation, and then to one request for each of `replies`.
  void Play(std::vector<engine::Reply> replies) {
    replies.insert(replies.begin(), engine::Reply{200, "OK"});
    server_ = std::thread([this, replies] {
      for (const engine::Reply& reply : replies) Respond(reply);
    });
  }

  // Ends the server, and returns the requests after the negotiation.
  std::vector<std::string> Requests() {
    shutdown(listener_.get(), SHUT_RDWR);
    if (server_.joinable()) server_.join();
    return {requests_.begin() + (requests_.empty() ? 0 : 1), requests_.end()};
  }

  void Respond(const engine::Reply& reply) {
    const OwnedFd connection(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.ok()) return;
    std::string& request = requests_.emplace_back();
    while (!absl::EndsWith(request,
                           absl::StrContains(request, "chunked") ? "\r\n0\r\n\r\n" : "\r\n\r\n")) {
      char part[4096];
      const ssize_t count = recv(connection.get(), part, sizeof(part), 0);
      if (count <= 0) return;
      request.append(part, static_cast<size_t>(count));
    }
    const std::string response =
        absl::StrCat("HTTP/1.1 ", reply.status, " X\r\nApi-Version: 1.41\r\n",
                     "Connection: close\r\n\r\n", reply.body);
    send(connection.get(), response.data(), response.size(), MSG_NOSIGNAL);
  }

  static engine::ByteSource SourceOf(std::vector<absl::StatusOr<std::string>> parts) {
    return [parts = std::move(parts), next = size_t{0}]() mutable { return parts.at(next++); };
  }

  const testing::TempDir directory_;
  const engine::Docker docker_{directory_.path() + "/docker.sock"};
  const OwnedFd listener_{socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  std::vector<std::string> requests_;
  std::thread server_;
};

TEST_F(DockerTest, AnErrorOfTheEngineDiffersFromALostConnection) {
  Play({{404, R"({"message":"No such container: a"})"}, {200, "<html>"}});
  EXPECT_EQ(docker_.Run(engine::InspectContainer("a")).status(),
            absl::NotFoundError("No such container: a"));
  EXPECT_TRUE(engine::IsEngineError(docker_.Run(engine::InspectContainer("a")).status()));
  EXPECT_THAT(Requests().at(0), HasSubstr("GET /v1.41/containers/a/json "));
  const absl::Status lost = docker_.Run(engine::InspectContainer("a")).status();
  EXPECT_TRUE(absl::IsUnavailable(lost)) << lost;
  EXPECT_FALSE(engine::IsEngineError(lost));
}

TEST_F(DockerTest, AStreamEndsWhenItIsCancelledAlthoughTheEngineIsSilent) {
  Play({});  // The request after the negotiation gets no response.
  int checks = 0;
  const absl::Status status = docker_.Receive(
      {.path = "/events", .timeout = absl::InfiniteDuration()},
      [](std::string_view) { return true; }, [&checks] { return ++checks > 1; });
  EXPECT_TRUE(absl::IsCancelled(status)) << status;
}

TEST_F(DockerTest, AnArchiveIsUploadedPartByPart) {
  Play({{200, ""}});
  EXPECT_EQ(engine::UploadArchive(docker_, "a", "/srv", SourceOf({"first", "second", ""})),
            absl::OkStatus());
  const std::string request = Requests().at(0);
  EXPECT_THAT(request, HasSubstr("PUT /v1.41/containers/a/archive?path=%2Fsrv "));
  EXPECT_THAT(request, HasSubstr("first\r\n6\r\nsecond\r\n0\r\n"));
}

TEST_F(DockerTest, AFailedSourceAbortsTheUploadOfAnImage) {
  Play({{200, ""}});
  const absl::Status broken = absl::DataLossError("the peer is gone");
  EXPECT_EQ(engine::LoadImage(docker_, SourceOf({"first", broken})).status(), broken);
}

TEST_F(DockerTest, ALoadedImageIsReturnedByItsId) {
  Play({{200, R"({"stream":"Loaded image: web:1\n"})"}, {200, R"({"Id":"sha256:a"})"}});
  EXPECT_EQ(engine::LoadImage(docker_, SourceOf({"tar", ""})).value_or(""), "sha256:a");
  EXPECT_THAT(Requests().at(1), HasSubstr("GET /v1.41/images/web:1/json "));
}

TEST_F(DockerTest, AnImageThatIsLoadedButNotUnpackedIsAnError) {
  Play({{200, R"({"stream":"Loaded image ID: sha256:a\n"})"
              "\n"
              R"({"stream":"Error unpacking image sha256:a: no space left\n"})"}});
  EXPECT_EQ(engine::LoadImage(docker_, SourceOf({"tar", ""})).status(),
            absl::UnknownError("Error unpacking image sha256:a: no space left"));
}

TEST_F(DockerTest, LogLinesHaveTheirTimeAndTheirStream) {
  const std::string frame = std::string("\2\0\0\0\0\0\0\12", 8) + "noon oops\n";
  Play({{200, R"({"Config":{"Tty":false}})"}, {200, frame}});
  std::vector<std::string> lines;
  const auto take = [&lines](const engine::LogLine& line) {
    lines.push_back(std::string(line.time) + (line.error ? "!" : " ") + std::string(line.text));
    return true;
  };
  EXPECT_TRUE(engine::ReadLogs(docker_, "a", {.tail = 5}, take, [] { return false; }).ok());
  EXPECT_THAT(lines, ElementsAre("noon!oops"));
  EXPECT_THAT(Requests().at(1), HasSubstr("&follow=0&tail=5 "));
}

TEST_F(DockerTest, EventsNameTheirContainerAndWhetherItStarted) {
  Play({{200, R"({"Actor":{"ID":"a"},"Action":"start"})"
              "\nnoise\n"
              R"({"Actor":{"ID":"b"},"Action":"die"})"
              "\n"}});
  std::vector<std::string> events;
  const auto report = [&events](const engine::ContainerEvent& event) {
    const bool started = event.action == engine::ContainerEvent::Action::kStarted;
    events.push_back(event.container + (started ? " started" : " changed"));
  };
  EXPECT_TRUE(engine::WatchContainers(docker_, "label", report).ok());
  EXPECT_THAT(events, ElementsAre("a started", "b changed"));
}

TEST_F(DockerTest, ARegistryThatRefusesDiffersFromOneThatIsDown) {
  using Outcome = engine::RegistryLookup::Outcome;
  Play({{200, R"({"Descriptor":{"digest":"sha256:a"}})"},
        {500, R"({"message":"no basic auth credentials"})"},
        {500, R"({"message":"connection refused"})"}});
  const auto lookup = engine::LookUpInRegistry("web:1", "");
  EXPECT_EQ(docker_.Run(lookup).value().digest, "sha256:a");
  EXPECT_EQ(docker_.Run(lookup).value().outcome, Outcome::kRefused);
  EXPECT_EQ(docker_.Run(lookup).value().outcome, Outcome::kUnreachable);
}

}  // namespace
}  // namespace keelson
