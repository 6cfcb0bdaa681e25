// A ZooKeeper client that pipelines its requests, moves between members, holds a lock and watches.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/znodes/protocol.h"
#include "tests/sim/cluster.h"

namespace keelson::sim {

// Only this client writes its node, /cNUMBER, with ascending values.
class ZooKeeperClient {
 public:
  static constexpr int kClients = 3;

  ZooKeeperClient(SimCluster& cluster, int number);
  void Start();
  void Stop();
  // REQUIRES: the cluster is at rest.
  void CheckAtEnd() const;

 private:
  using Error = server::zookeeper::Error;
  using JuteReader = server::zookeeper::JuteReader;
  using OpCode = server::zookeeper::OpCode;
  using Handler = std::function<void(int64_t zxid, Error error, JuteReader& body)>;
  struct Watch {
    std::string path;
    std::optional<int64_t> since = {};  // unset until the response has come
  };

  // zookeeper_session.cc
  void Tick();
  void Connect();
  void Disconnect();
  void CutOffMember();
  void Ask(OpCode opcode, const std::string& body, Handler handler);
  void OnBytes(const std::string& bytes);
  void OnGreeting(JuteReader& in);
  void OnResponse(JuteReader& in);
  bool HasEnded(int64_t session) const;

  // zookeeper_requests.cc
  void AskSomething();
  void Write(bool in_failing_multi);
  void Read(const std::string& path, bool watches);
  void List();
  void Lock();
  void RestoreWatch();
  void OnEvent(JuteReader& in);
  void CheckNoEventIsDue(int64_t zxid) const;
  [[noreturn]] void Violated(const std::string& what) const;

  SimCluster& cluster_;
  const std::string path_;
  const bool writes_;
  bool stopped_ = false;

  int64_t session_ = 0;
  std::string password_;
  Duration timeout_;
  int64_t seen_zxid_ = 0;
  std::optional<Watch> watch_;
  int values_ = 0;

  uint64_t connection_number_ = 0;
  SimMember* member_ = nullptr;
  std::weak_ptr<SimConnection> connection_;
  bool is_connecting_ = false;
  bool is_connected_ = false;
  Instant heard_;
  std::string input_;
  int32_t next_xid_ = 1;
  std::deque<Handler> pending_;
};

}  // namespace keelson::sim
