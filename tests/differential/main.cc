// Drives a reference and a subject through the same random operations and compares their answers.
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <random>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "kvctl/cli/flags.h"
#include "server/tls/authority.h"
#include "tests/differential/etcdctl_mode.h"
#include "tests/differential/json_server.h"
#include "tests/differential/unary_mode.h"
#include "tests/harness/http_get.h"
#include "tests/harness/test_cluster.h"

namespace keelson::differential {
namespace {

using kvctl::FlagSpec;
using testing::TestCluster;
using Kind = FlagSpec::Kind;

// ctest counts this exit code as "skipped".
constexpr int kSkipped = 77;

std::vector<FlagSpec> Flags() {
  return {{.name = "reference", .kind = Kind::kString, .fallback = "etcd"},
          {.name = "subject", .kind = Kind::kString},
          {.name = "subject-flag", .kind = Kind::kWords},
          {.name = "mode",
           .kind = Kind::kString,
           .fallback = "grpc",
           .choices = {"grpc", "json", "etcdctl"}},
          {.name = "tls", .fallback = "false"},
          {.name = "auth", .fallback = "false"},
          {.name = "seed", .kind = Kind::kInt},
          {.name = "ops", .kind = Kind::kInt, .fallback = "1000"},
          {.name = "max-failures", .kind = Kind::kInt, .fallback = "10"},
          {.name = "help", .fallback = "false"}};
}

constexpr char kUsage[] = R"(differential: compares two servers of etcd's API, answer by answer.

  --reference WHAT    a server binary, or HOST:PORT of one that runs with a fresh store (etcd)
  --subject WHAT      the same; default $KEELSON_TEST_SERVER, else etcd
  --subject-flag FLAG a flag for the subject's binary; may be repeated
  --mode grpc|json|etcdctl
                      over generated stubs, over the JSON gateways, or through
                      `etcdctl -w json` (grpc)
  --tls               by TLS, with certificates on both sides (grpc, etcdctl)
  --auth              users with changing rights send the requests; what the subject serves must
                      be allowed, too
  --seed N            repeats a run; without it a new one is chosen and printed
  --ops N             how many operations (1000)
  --max-failures N    stop after so many differences (10)

Exits with 0 if every difference has an exception, 1 if not, 77 if a server or etcdctl is missing.
)";

// Certificates in files, for servers and etcdctl.
class Certificates {
 public:
  Certificates() {
    const int64_t now = absl::ToUnixSeconds(absl::Now());
    constexpr int64_t kDay = 24 * 3600;
    const auto authority = server::Authority::Make("comparison", now, kDay);
    const auto issued = authority.Issue(
        {.common_name = "both", .hosts = {"127.0.0.1"}, .now = now, .valid_seconds = kDay});
    texts = {.ca = authority.cert(), .cert = issued->cert, .key = issued->key};
    std::ofstream(Path("ca")) << texts.ca;
    std::ofstream(Path("cert")) << texts.cert;
    std::ofstream(Path("key")) << texts.key;
    setenv("ETCDCTL_CACERT", Path("ca").c_str(), 1);
    setenv("ETCDCTL_CERT", Path("cert").c_str(), 1);
    setenv("ETCDCTL_KEY", Path("key").c_str(), 1);
  }
  std::string Path(const char* name) const { return absl::StrCat(directory_.path(), "/", name); }

  TlsTexts texts;

 private:
  const testing::TempDir directory_;
};

// A server to compare: one that runs already, or one member started for this run.
struct Party {
  std::unique_ptr<TestCluster> cluster;
  std::string endpoint;
  std::optional<testing::PortLease> tls_port = {};
};

// Clients speak TLS at a port of its own; the harness asks for its health without.
void AddTls(const Certificates& certificates, Party* party, std::vector<std::string>* flags) {
  party->tls_port.emplace();
  const std::string url = absl::StrCat("https://127.0.0.1:", party->tls_port->port());
  party->endpoint = url.substr(sizeof("https://") - 1);
  flags->push_back(absl::StrCat("--listen-client-urls=$CLIENT_URL,", url));
  flags->push_back("--cert-file=" + certificates.Path("cert"));
  flags->push_back("--key-file=" + certificates.Path("key"));
  flags->push_back("--trusted-ca-file=" + certificates.Path("ca"));
  flags->push_back("--client-cert-auth");
}

absl::StatusOr<Party> StartParty(const std::string& what, std::vector<std::string> extra_flags,
                                 const Certificates* certificates) {
  Party party;
  if (absl::StrContains(what, ":")) {
    party.endpoint = what;
    return party;
  }
  const auto binary = testing::FindProgram(what);
  if (!binary) return absl::NotFoundError(absl::StrCat("\"", what, "\" is not installed"));
  if (certificates != nullptr) AddTls(*certificates, &party, &extra_flags);
  auto cluster =
      TestCluster::Start({.members = 1, .binary = *binary, .extra_flags = std::move(extra_flags)});
  if (!cluster.ok()) return cluster.status();
  party.cluster = *std::move(cluster);
  if (certificates == nullptr) party.endpoint = party.cluster->endpoints()[0];
  return party;
}

std::string DefaultSubject() {
  const char* chosen = std::getenv("KEELSON_TEST_SERVER");
  return chosen != nullptr && *chosen != '\0' ? chosen : "etcd";
}

// Passwords are cheap to check, and tokens outlive the run.
const std::vector<std::string>& AuthFlags() {
  static const auto& flags =
      *new std::vector<std::string>{"--bcrypt-cost=4", "--auth-token-ttl=86400"};
  return flags;
}

AuthForm AuthFormOf(const Party& reference) {
  const std::string& endpoint =
      reference.cluster ? reference.cluster->member(0).endpoint() : reference.endpoint;
  const int port = std::atoi(endpoint.c_str() + endpoint.rfind(':') + 1);
  const auto version = testing::HttpGet(port, "/version", absl::Seconds(10));
  const bool is_34 = version.ok() && absl::StrContains(version->body, "\"etcdserver\":\"3.4.");
  return is_34 ? AuthForm::kOnWith34 : AuthForm::kOn;
}

int Fail(const absl::Status& status) {
  std::cerr << "differential: " << status << "\n";
  if (!absl::IsNotFound(status)) return 1;
  std::cerr << "SKIPPED, NOTHING WAS COMPARED\n";
  return kSkipped;
}

int Main(const std::vector<std::string>& words) {
  const auto flags = kvctl::ParseFlags(Flags(), words);
  if (!flags.ok() || flags->Bool("help")) {
    if (!flags.ok()) std::cerr << flags.status() << "\n";
    std::cerr << kUsage;
    return flags.ok() ? 0 : 2;
  }
  const std::string mode = flags->String("mode");
  if (mode == "etcdctl" && !testing::FindProgram("etcdctl")) {
    return Fail(absl::NotFoundError("etcdctl is not installed (Debian's etcd-client)"));
  }
  const std::string reference_name = flags->String("reference");
  const std::string subject_name =
      flags->Given("subject") ? flags->String("subject") : DefaultSubject();
  std::optional<Certificates> certificates;
  if (flags->Bool("tls")) certificates.emplace();
  const Certificates* const shown = certificates ? &*certificates : nullptr;
  const TlsTexts tls = certificates ? certificates->texts : TlsTexts();
  const std::vector<std::string> auth_flags =
      flags->Bool("auth") ? AuthFlags() : std::vector<std::string>();
  const auto reference = StartParty(reference_name, auth_flags, shown);
  if (!reference.ok()) return Fail(reference.status());
  std::vector<std::string> subject_flags = flags->List("subject-flag");
  subject_flags.insert(subject_flags.end(), auth_flags.begin(), auth_flags.end());
  const auto subject = StartParty(subject_name, subject_flags, shown);
  if (!subject.ok()) return Fail(subject.status());
  const AuthForm auth = flags->Bool("auth") ? AuthFormOf(*reference) : AuthForm::kOff;

  const auto seed =
      flags->Given("seed") ? static_cast<uint64_t>(flags->Int("seed")) : std::random_device{}();
  const std::string replay =
      absl::StrCat("differential ", certificates ? "--tls " : "",
                   flags->Bool("auth") ? "--auth " : "", "--mode ", mode, " --reference ",
                   reference_name, " --subject ", subject_name, " --seed ", seed);
  std::cout << replay << " --ops " << flags->Int("ops") << "\n" << std::flush;
  Report report(std::cout, replay, static_cast<int>(flags->Int("max-failures")));
  if (mode == "etcdctl") {
    RunEtcdctlMode(seed, flags->Int("ops"), reference->endpoint, subject->endpoint,
                   flags->Bool("auth"), report);
  } else if (mode == "json") {
    const auto reference_server = ConnectGateway(reference->endpoint, seed);
    const auto subject_server = ConnectGateway(subject->endpoint, seed);
    CompareServers(seed, flags->Int("ops"), *reference_server, *subject_server,
                   WatchForm::kOneByStream, auth, report);
  } else {
    const auto reference_server = ConnectServer(reference->endpoint, tls);
    const auto subject_server = ConnectServer(subject->endpoint, tls);
    CompareServers(seed, flags->Int("ops"), *reference_server, *subject_server, WatchForm::kFull,
                   auth, report);
  }
  report.PrintSummary();
  return report.failures() == 0 ? 0 : 1;
}

}  // namespace
}  // namespace keelson::differential

int main(int argc, char** argv) {
  return keelson::differential::Main(std::vector<std::string>(argv + 1, argv + argc));
}
