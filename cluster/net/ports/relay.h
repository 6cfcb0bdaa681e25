// One published TCP connection: carried between a client and a container, byte by byte.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/owned_fd.h"
#include "cluster/net/ports/targets.h"

namespace keelson::net {

struct RelayOrder {
  OwnedFd client;  // a connected, non-blocking socket
  std::shared_ptr<TargetList> targets;
  bool proxy_protocol = false;
  std::optional<Ipv4> shown_address = {};  // the source that the container sees, if not the host
};

// The milliseconds of the clock by which deadlines count.
int64_t RelayNow();

// Connects the client with a target and carries what both send, until both have finished or one is
// gone. One thread owns it, and checks is_closed, deadline and TakeResumption after each call.
//
// ```
//  start --> connecting --established--> carrying --both have finished--> closed
//              |    ^                       |
//    refused,  |    | another target, or    '--one is reset: the other one, too--> closed
//    silent    '----' the same a bit later
//              '------no target for kHoldFor: the client is reset----------------> closed
// ```
class Relay {
 public:
  // The relay adds its sockets to `epoll`, edge-triggered. The data of an event is a token, and no
  // pointer: a child process can keep a closed socket in `epoll` until it runs its program.
  Relay(RelayOrder order, int epoll, uint64_t id);
  static uint64_t IdOf(uint64_t token) { return token >> kSocketBits; }

  void OnEvents(uint64_t token, uint32_t events);
  void OnDeadline();
  void Resume();
  void ResetIfServedBy(const std::set<Ipv4>& containers);

  bool is_closed() const { return !client_.socket.ok(); }
  std::optional<int64_t> deadline() const { return deadline_; }
  // Returns true once if the relay has used up its turn, and needs a call of Resume.
  bool TakeResumption();

 private:
  static constexpr int kSocketBits = 16;

  struct Side {
    OwnedFd socket = OwnedFd();
    std::string held = {};  // what the other side sent, and this one has no room for yet
    bool readable = false;
    bool writable = false;
    bool ends = false;        // its FIN has arrived
    bool must_drain = false;  // a short read does not mean that it has nothing more
    bool finished = false;    // all that it will send has been read
  };

  // Needed only until a target has answered.
  struct Connecting {
    std::vector<const Target*> tried = {};
    int64_t give_up_at = 0;
  };

  bool ReadFirstBytes();
  bool Watch(const Side& side, uint16_t number) const;
  void Connect();
  void NoteFailure();
  void OnConnected();
  void Move(Side& from, Side& to);
  bool Flush(Side& from, Side& to);
  void Reset(Side& other);
  void Close();

  const int epoll_;
  const uint64_t id_;
  Side client_, server_;
  const std::shared_ptr<TargetList> targets_;
  const std::optional<Ipv4> shown_address_;
  TargetUse use_;
  std::unique_ptr<Connecting> connecting_;
  std::optional<int64_t> deadline_;
  uint16_t attempt_ = 0;  // The number of the server's socket. The client's has 0.
  bool needs_resumption_ = false;
};

}  // namespace keelson::net
