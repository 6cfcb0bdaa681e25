#include "cluster/agent/monitors/foreign_ports.h"

#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

using model::HeldPort;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A machine's /proc, as far as ports are concerned.
class ForeignPortsTest : public ::testing::Test {
 protected:
  ForeignPortsTest() {
    for (const char* table : {"tcp", "tcp6", "udp", "udp6"}) Write(absl::StrCat("net/", table), "");
    Write("sys/net/ipv4/ip_local_port_range", "32768\t60999\n");
  }

  void Write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = directory_.path() + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path, std::ios::app) << text;
  }

  // `words` are separated by blanks. Process 0 is the kernel.
  void Listen(int process, const std::string& words, const std::string& table, int port) {
    const int socket = ++last_socket_;
    Write("net/" + table,
          absl::StrFormat("  1: 00000000:%04X 00000000:0000 %s 00000000:00000000 00:00000000 "
                          "00000000     0        0 %d 1 0000000000000000\n",
                          port, table.starts_with("tcp") ? "0A" : "07", socket));
    if (process == 0) return;
    std::string line = words;
    for (char& c : line) c = c == ' ' ? '\0' : c;
    const std::string folder = std::to_string(process);
    Write(folder + "/cmdline", line);
    Write(folder + "/comm", words.substr(0, words.find(' ')) + "\n");
    Write(folder + "/cgroup", "0::/system.slice\n");
    std::filesystem::create_directories(directory_.path() + "/" + folder + "/fd");
    std::filesystem::create_symlink(absl::StrCat("socket:[", socket, "]"),
                                    absl::StrCat(directory_.path(), "/", folder, "/fd/", socket));
  }

  std::vector<HeldPort> Scan() { return ports_.Scan(own_); }

  const testing::TempDir directory_;
  int last_socket_ = 100;
  agent::OwnContainers own_;
  agent::ForeignPorts ports_{directory_.path()};
};

TEST_F(ForeignPortsTest, AListenerIsNamedWithItsProcess) {
  Listen(812, "nginx -g daemon", "tcp", 8080);
  Listen(812, "nginx -g daemon", "tcp6", 8080);
  Listen(0, "", "udp", 111);
  EXPECT_THAT(Scan(),
              ElementsAre(HeldPort{111, "udp", ""}, HeldPort{8080, "tcp", "nginx (process 812)"}));
}

// A directory can be opened but not read, like the files of a process that has just exited.
TEST_F(ForeignPortsTest, AFileThatFailsToBeReadDoesNotEndTheAgent) {
  Listen(812, "nginx -g daemon", "tcp", 8080);
  std::filesystem::remove(directory_.path() + "/812/cgroup");
  std::filesystem::create_directory(directory_.path() + "/812/cgroup");
  EXPECT_THAT(Scan(), ElementsAre(HeldPort{8080, "tcp", "nginx (process 812)"}));
}

TEST_F(ForeignPortsTest, AConnectionHoldsNoPort) {
  Write("net/tcp",
        "  1: 0100007F:1F90 0100007F:9C40 01 00000000:00000000 00:00000000 00000000 "
        "    0        0 4711 1 0000000000000000\n");
  EXPECT_THAT(Scan(), IsEmpty());
}

TEST_F(ForeignPortsTest, TheClustersOwnProgramsAreLeftOut) {
  Listen(1, "kvagent net", "tcp", 8080);
  Listen(2, "/usr/bin/kvd --name m1", "tcp", 2379);
  EXPECT_THAT(Scan(), IsEmpty());
}

TEST_F(ForeignPortsTest, APortOfAContainerIsForeignUnlessTheClusterHasMadeIt) {
  Listen(5, "docker-proxy -container-ip 172.17.0.2", "tcp", 80);
  Listen(6, "docker-proxy -container-ip 10.210.1.2", "tcp", 81);
  Listen(7, "httpd", "tcp", 82);
  Write("7/cgroup", "1:name=systemd:/docker/c0ffee\n");
  own_ = {.ids = {"c0ffee"}, .addresses = {"10.210.1.2"}};
  EXPECT_THAT(Scan(), ElementsAre(HeldPort{80, "tcp", "docker-proxy (process 5)"}));
}

TEST_F(ForeignPortsTest, AQuestionThatWaitsForItsAnswerHoldsNoPort) {
  Listen(9, "resolver", "udp", 40000);
  EXPECT_THAT(Scan(), IsEmpty());
  EXPECT_THAT(Scan(), ElementsAre(HeldPort{40000, "udp", "resolver (process 9)"}));
}

}  // namespace
}  // namespace keelson
