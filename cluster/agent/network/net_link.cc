#include "cluster/agent/network/net_link.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/agent/network/net_call.h"

namespace keelson::agent {
namespace {

model::ClusterPort PortAt(int64_t number, const std::string& protocol, const std::string& address) {
  const bool is_any = address.empty() || address == "::";
  return {{number, protocol}, is_any ? model::ClusterPort::kAnyAddress : address};
}

std::set<model::ClusterPort> PublishedPortsOf(const net::NetworkState& state) {
  std::set<model::ClusterPort> ports;
  for (const net::PublishedPort& port : state.ports) {
    const char* const protocol = port.protocol == net::Protocol::kTcp ? "tcp" : "udp";
    ports.insert(PortAt(port.port, protocol, port.address));
  }
  return ports;
}

}  // namespace

NetLink::NetLink(client::EventLoop loop, engine::Workers& workers, std::string socket,
                 std::function<void(const net::NetworkReport& report)> applied)
    : loop_(std::move(loop)),
      workers_(workers),
      socket_(std::move(socket)),
      applied_(std::move(applied)) {}

void NetLink::Update(NetworkPlan plan, int64_t store_revision) {
  store_revision_ = store_revision;
  plan.state.revision = desired_.state.revision;
  if (desired_.state.revision == 0 || plan != desired_) {
    desired_ = std::move(plan);
    ++desired_.state.revision;
    if (!sending_) scope_.Spawn(SendUntilApplied());
    if (desired_.state.revision == 1) scope_.Spawn(RepeatForever());
  } else if (!sending_) {
    applied_store_revision_ = store_revision;
  }
}

Background NetLink::RepeatForever() {
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
    if (!sending_ && loop_.Now() >= repeat_at_) scope_.Spawn(SendUntilApplied());
  }
}

client::Future<net::NetworkReport> NetLink::Exchange(std::string line) {
  const auto call = std::make_shared<NetCall>(socket_, std::move(line), NetCall::Timeouts());
  const auto await = [call] { return call->Await(); };
  while (true) {
    KEELSON_AWAIT_VALUE(response, workers_.Run(await));
    if (response) co_return net::ParseNetworkReport(*response);
    last_response_ = loop_.Now();
  }
}

Background NetLink::SendUntilApplied() {
  // The network process may be about to start.
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  constexpr absl::Duration kSilenceIsProblem = absl::Seconds(5);
  last_response_ = loop_.Now();
  sending_ = true;
  while (sending_) {
    const int64_t revision = desired_.state.revision;
    const int64_t store_revision = store_revision_;
    const bool encrypts = desired_.state.encrypts();
    std::set<model::ClusterPort> ports = PublishedPortsOf(desired_.state);
    KEELSON_AWAIT_RESULT(report, Exchange(desired_.Line()));
    if (!report.ok()) {
      if (absl::IsDeadlineExceeded(report.status()) ||
          loop_.Now() - last_response_ >= kSilenceIsProblem) {
        net::NetworkReport silence;
        silence.problems.push_back(
            absl::StrCat("`kvagent net` does not respond: ", report.status().message()));
        applied_(silence);
      }
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
      continue;
    }
    last_response_ = loop_.Now();
    for (const net::NetworkReport::FailedPort& failed : report->failed_ports)
      ports.erase(PortAt(failed.port, failed.protocol, failed.address));
    // A process that has a problem may have refused the state without trying its ports.
    if (report->problems.empty()) open_ports_ = std::move(ports);
    if (report->problems.empty() || !encrypts) encrypts_ = encrypts;
    tunnel_problem_ = report->tunnel_problem;
    const bool is_whole =
        report->problems.empty() && report->failed_ports.empty() && !tunnel_problem_;
    repeat_at_ = last_response_ + absl::Seconds(is_whole ? 20 : 1);
    applied_number_ = revision;
    sending_ = revision != desired_.state.revision;
    applied_store_revision_ = sending_ ? store_revision : store_revision_;
    applied_(*report);
  }
}

}  // namespace keelson::agent
