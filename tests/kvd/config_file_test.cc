// Flags from a YAML file, with the keys of the file that etcd ships as its sample.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/kvd/flags.h"

namespace keelson::server {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

absl::StatusOr<KvdFlags> Read(const std::string& yaml,
                              std::vector<std::string> arguments = {"--config-file=/etc/kvd.yml"},
                              const std::vector<std::string>& environment = {}) {
  return ParseFlags(arguments, environment, [&yaml](const std::string& path) {
    EXPECT_EQ(path, "/etc/kvd.yml");
    return absl::StatusOr<std::string>(yaml);
  });
}

KvdFlags ParsedFile(const std::string& yaml) {
  const auto flags = Read(yaml);
  EXPECT_TRUE(flags.ok()) << flags.status();
  return flags.ok() ? *flags : KvdFlags();
}

TEST(ConfigFileTest, KeysAreFlags) {
  const KvdFlags flags = ParsedFile(
      "name: 'm1'\n"
      "data-dir:\n"
      "listen-client-urls: http://localhost:2379,unix:///run/kvd.sock\n"
      "advertise-client-urls: http://localhost:2379\n"
      "quota-backend-bytes: 0\n"
      "strict-reconfig-check: false\n"
      "log-outputs: [stderr, /var/log/kvd.log]\n"
      "grpc-keepalive-min-time: 2000000000\n"
      "watch-progress-notify-interval: 5s\n"
      "auto-compaction-retention: \"1\"\n");
  EXPECT_EQ(flags.name, "m1");
  EXPECT_EQ(flags.data_dir, "m1.etcd");
  EXPECT_EQ(flags.listen_client_urls, "http://localhost:2379,unix:///run/kvd.sock");
  EXPECT_FALSE(flags.strict_reconfig_check);
  EXPECT_EQ(flags.log_outputs, "stderr,/var/log/kvd.log");
  EXPECT_EQ(flags.grpc_keepalive_min_time, std::chrono::seconds(2));
  EXPECT_EQ(flags.watch_progress_notify_interval, std::chrono::seconds(5));
  EXPECT_THAT(flags.warnings, IsEmpty());
}

TEST(ConfigFileTest, TheFileAloneCounts) {
  const auto flags =
      Read("name: file\n", {"--config-file=/etc/kvd.yml", "--name=line"}, {"ETCD_MAX_TXN_OPS=7"});
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_EQ(flags->name, "file");
  EXPECT_EQ(flags->max_txn_ops, 128);
  EXPECT_THAT(flags->warnings,
              ElementsAre("--max-txn-ops is not used: /etc/kvd.yml takes precedence",
                          "--name is not used: /etc/kvd.yml takes precedence"));
}

TEST(ConfigFileTest, AVariableMayNameTheFile) {
  const auto flags = Read("name: file\n", {}, {"ETCD_CONFIG_FILE=/etc/kvd.yml"});
  ASSERT_TRUE(flags.ok()) << flags.status();
  EXPECT_EQ(flags->name, "file");
}

TEST(ConfigFileTest, WhatASampleFileLeavesEmptyOrOffIsTaken) {
  const KvdFlags flags = ParsedFile(
      "# comments\n"
      "wal-dir:\n"
      "snapshot-count: 10000\n"
      "proxy: 'off'\n"
      "proxy-failure-wait: 5000\n"
      "discovery:\n"
      "client-transport-security:\n"
      "  cert-file:\n"
      "  client-cert-auth: false\n"
      "  auto-tls: false\n"
      "  allowed-cn:\n"
      "peer-transport-security:\n"
      "  key-file:\n"
      "  allowed-hostname:\n"
      "cipher-suites: [\n"
      "  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,\n"
      "]\n"
      "force-new-cluster: false\n"
      "tls-min-version: 'TLS1.2'\n");
  EXPECT_THAT(flags.warnings, Contains(HasSubstr("--proxy-failure-wait has no effect here")));
}

TEST(ConfigFileTest, TlsIsInBlocks) {
  const KvdFlags flags = ParsedFile(
      "client-transport-security:\n"
      "  cert-file: a.crt\n"
      "  key-file: a.key\n"
      "  allowed-hostname: client.example\n"
      "peer-transport-security:\n"
      "  cert-file: b.crt\n"
      "  key-file: b.key\n"
      "  trusted-ca-file: ca.crt\n"
      "  client-cert-auth: true\n"
      "  allowed-cn: member\n");
  EXPECT_EQ(flags.cert_file, "a.crt");
  EXPECT_EQ(flags.client_cert_allowed_hostname, "client.example");
  EXPECT_EQ(flags.peer_cert_file, "b.crt");
  EXPECT_EQ(flags.peer_trusted_ca_file, "ca.crt");
  EXPECT_TRUE(flags.peer_client_cert_auth);
  EXPECT_EQ(flags.peer_cert_allowed_cn, "member");
}

TEST(ConfigFileTest, AnUnknownKeyIsToldWithTheNearestRightOne) {
  EXPECT_THAT(
      ParsedFile("name: m1\nmax-txn-opps: 5\n").warnings,
      ElementsAre(
          "/etc/kvd.yml: line 2: \"max-txn-opps\" is not a flag (did you mean max-txn-ops?)"));
}

TEST(ConfigFileTest, WhatIsNoYamlOrNoMapIsAnErrorThatNamesTheFile) {
  const auto message = [](const std::string& yaml) {
    return std::string(Read(yaml).status().message());
  };
  EXPECT_THAT(message("name: [a\n"), HasSubstr("/etc/kvd.yml: line "));
  EXPECT_EQ(message("- a\n- b\n"),
            "/etc/kvd.yml: line 1: must be NAME: VALUE, with a space after the colon");
  EXPECT_EQ(message("name:m1\ndata-dir:/d\n"),
            "/etc/kvd.yml: line 1: must be NAME: VALUE, with a space after the colon");
  EXPECT_EQ(message("name:\n  first: a\n"),
            "/etc/kvd.yml: line 1: name must be one value, or a list of them");
}

TEST(ConfigFileTest, EveryBadValueIsToldWithItsLine) {
  EXPECT_EQ(Read("max-txn-ops: many\n\nmax-learners: 0\nlog-level: loud\nelection-timeout: 1s\n")
                .status()
                .message(),
            "/etc/kvd.yml: line 1: invalid value \"many\" for flag --max-txn-ops: want a whole "
            "number\n"
            "/etc/kvd.yml: line 5: invalid value \"1s\" for flag --election-timeout: want a whole "
            "number\n"
            "invalid value \"loud\" for flag --log-level: want debug, info, warn, error, panic or "
            "fatal\n"
            "invalid value \"0\" for flag --max-learners: want a number above 0");
}

TEST(ConfigFileTest, ATabInTheIndentationIsNamedWithItsLine) {
  for (const char* yaml : {"name: m1\nsocket-options:\n\treuse-port: true\n",
                           "name: m1\n# a\tcomment\n  \tdata-dir: d\n"}) {
    EXPECT_EQ(Read(yaml).status().message(),
              "/etc/kvd.yml: line 3: a tab in the indentation; YAML requires spaces");
  }
  EXPECT_EQ(ParsedFile("name:\tm1\n").name, "m1");
}

TEST(ConfigFileTest, FilesAreTakenAsEditorsSaveThem) {
  EXPECT_EQ(ParsedFile("\xef\xbb\xbfname:\xc2\xa0m1\r\nauto-promote: TRUE\r\n").name, "m1");
  EXPECT_TRUE(ParsedFile("\xef\xbb\xbfname:\xc2\xa0m1\r\nauto-promote: TRUE\r\n").auto_promote);
  std::string utf16 = "\xff\xfe";
  for (const char c : std::string("name: m1\r\n")) utf16 += {c, '\0'};
  EXPECT_EQ(ParsedFile(utf16).name, "m1");
  EXPECT_EQ(Read("name: m1\n# gr\xfc\xdf\n").status().message(),
            "/etc/kvd.yml: line 2: the byte 0xfc is not UTF-8; save the file as UTF-8");
}

TEST(ConfigFileTest, AFileThatSetsNothingIsWarnedAbout) {
  for (const char* yaml : {"", "# name: m1\n", "name:\n", "{}"}) {
    EXPECT_THAT(ParsedFile(yaml).warnings,
                ElementsAre("/etc/kvd.yml is empty, so the defaults apply; flags and variables are "
                            "ignored beside a configuration file"))
        << yaml;
  }
}

TEST(ConfigFileTest, KeysThatOnlyFilesOfEtcdHaveAreTaken) {
  const KvdFlags flags = ParsedFile(
      "socket-options:\n"
      "  reuse-port: yes\n"
      "  reuse-address: off\n"
      "experimental-snapshot-catch-up-entries: 7\n"
      "strict-reconfig-check: no\n"
      "log-output: [stdout]\n"
      "experimental-backend-bbolt-freelist-type: map\n"
      "discovery-config: {}\n");
  EXPECT_EQ(flags.snapshot_catchup_entries, 7);
  EXPECT_FALSE(flags.strict_reconfig_check);
  EXPECT_EQ(flags.log_outputs, "stdout");
  EXPECT_THAT(flags.warnings, ElementsAre(HasSubstr("--socket-reuse-port has no effect"),
                                          HasSubstr("--backend-bbolt-freelist-type has no")));
  EXPECT_EQ(Read("discovery-config:\n  discovery-token: a\n").status().message(),
            "--discovery (/etc/kvd.yml, line 1) can't be honoured: list the members by "
            "--initial-cluster");
}

TEST(ConfigFileTest, AFileThatCannotBeReadIsNamed) {
  const auto flags = ParseFlags({"--config-file=/no/such/file.yml"});
  EXPECT_TRUE(absl::IsNotFound(flags.status()));
  EXPECT_EQ(flags.status().message(),
            "--config-file: /no/such/file.yml: No such file or directory");
}

}  // namespace
}  // namespace keelson::server
