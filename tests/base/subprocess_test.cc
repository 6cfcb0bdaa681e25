#include "base/subprocess.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>

#include "base/owned_fd.h"
#include "base/spawn.h"

namespace keelson {
namespace {

using End = SubprocessResult::End;

std::string OutputOf(const std::vector<std::string>& words, SubprocessOptions options = {}) {
  std::string output;
  options.on_output = [&output](std::string_view part) {
    output += part;
    return true;
  };
  EXPECT_EQ(RunSubprocess(words, options).value().end, End::kSucceeded);
  return output;
}

int ExitCodeOf(const std::string& script, const SpawnOptions& options) {
  pid_t child = 0;
  int status = -1;
  EXPECT_EQ(Spawner({"sh", "-c", script}, options).Start(&child), 0);
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return WEXITSTATUS(status);
}

TEST(SubprocessTest, InputAndOutputMayBeLargerThanAPipe) {
  const std::string text(1 << 20, 'x');
  EXPECT_EQ(OutputOf({"cat"}, {.input = text}), text);
}

TEST(SubprocessTest, AFailureHasTheFirstAndTheLastErrorLine) {
  const auto result = RunSubprocess({"sh", "-c", "seq 5000 >&2; exit 3"}, {});
  ASSERT_TRUE(result.ok());
  EXPECT_EQ(result->end, End::kFailed);
  EXPECT_EQ(result->first_error_line, "1");
  EXPECT_EQ(result->last_error_line, "5000");
}

TEST(SubprocessTest, AMissingProgramIsNotFound) {
  EXPECT_TRUE(absl::IsNotFound(RunSubprocess({"keelson-no-such-program"}, {}).status()));
}

TEST(SubprocessTest, AProgramIsKilledAtTheTimeoutAlsoIfItClosedItsOutput) {
  for (const char* script : {"exec sleep 600", "exec sleep 600 >&-"}) {
    const auto result = RunSubprocess({"sh", "-c", script}, {.timeout = absl::Milliseconds(100)});
    EXPECT_EQ(result.value().end, End::kKilled) << script;
  }
}

TEST(SubprocessTest, AProgramIsKilledIfItsOutputIsRefused) {
  const auto result = RunSubprocess({"yes"}, {.on_output = [](std::string_view) { return false; }});
  EXPECT_EQ(result.value().end, End::kKilled);
}

TEST(SubprocessTest, AVariableReplacesTheInheritedOne) {
  EXPECT_EQ(OutputOf({"printenv", "PATH"}, {.variables = {"PATH=/nowhere"}}), "/nowhere\n");
}

TEST(SubprocessTest, TheEnvironmentMayBeWithheld) {
  EXPECT_EQ(OutputOf({"env"}, {.variables = {"A=1"}, .inherit_environment = false}), "A=1\n");
}

TEST(SubprocessTest, BlockedSignalsAreNotInherited) {
  sigset_t blocked;
  sigset_t before;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &blocked, &before);
  const std::string line = OutputOf({"grep", "SigBlk", "/proc/self/status"});
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  EXPECT_EQ(line, "SigBlk:\t0000000000000000\n");
}

TEST(SubprocessTest, DescriptorsAreInheritedOnlyOnRequest) {
  const OwnedFd file(open("/dev/null", O_RDONLY));
  const std::string script = "test -e /proc/self/fd/" + std::to_string(file.get());
  EXPECT_EQ(ExitCodeOf(script, {}), 1);
  EXPECT_EQ(ExitCodeOf(script, {.inherit_descriptors = true}), 0);
}

TEST(SubprocessTest, AProgramMayLeadAGroupOrASession) {
  using Group = SpawnOptions::Group;
  // The exit code has 1 for the leader of a group, and 2 for the leader of a session.
  const std::string script = "set -- $(cat /proc/$$/stat); exit $((($5 == $$) + 2 * ($6 == $$)))";
  EXPECT_EQ(ExitCodeOf(script, {}), 0);
  EXPECT_EQ(ExitCodeOf(script, {.group = Group::kNewGroup}), 1);
  EXPECT_EQ(ExitCodeOf(script, {.group = Group::kNewSession}), 3);
}

}  // namespace
}  // namespace keelson
