// One connection of a ZooKeeper client: its frames, and its life.
//
//             first frame              handshake done            close, failed login
//   kGreeting -----------> kOpening -----------------> kServing ---------------------> kFinishing
//       |  four letters, an expired session                |                               | sent
//       '-------------------------> kFinishing             '-- Close: from any state --> kClosed
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/call/session.h"
#include "server/zookeeper/pipeline.h"
#include "server/zookeeper/renewal.h"

namespace keelson::server::zookeeper {

// Loop thread only.
class Connection final : public Session, private Listener, private Pipeline::Owner {
 public:
  // `context` and `host` outlive the connection.
  Connection(Context& context, SessionHost& host, std::string peer,
             std::shared_ptr<const CallerCertificate> certificate);
  ~Connection() override;

  void Receive(std::string_view bytes) override;
  void ReceiveEof() override { has_eof_ = true; }
  void Run() override;
  void Produce(OutputQueue& out, size_t budget) override;
  bool wants_read() const override { return state_ < State::kFinishing && !pipeline_.is_full(); }
  bool wants_write() const override;
  bool finished() const override;
  size_t partial_bytes() const override { return partial_frame_.size(); }
  // The client cannot read what stands behind an incomplete response.
  size_t unread_bytes() const override { return wants_write() ? outbox_.bytes() : 0; }
  void Drain() override { Close(""); }
  void Abort() override;

 private:
  enum class State { kGreeting, kOpening, kServing, kFinishing, kClosed };

  void OnEvent(const Event& event, const v1::Znode& node) override;
  void OnSessionLost() override;
  void OnSliceEnd() override { Run(); }
  void Close(std::string_view reason) override;
  void OnResponse() override;
  void Yield() override { host_.Wake(); }
  void Finish() override;

  // Returns what is left of `bytes` after the last whole frame.
  std::string_view TakeFrames(std::string_view bytes);
  void TakeFrame(std::string_view frame);
  void RunCommand(std::string_view word);
  absl::Status Admit() const;
  void Greet();
  void OnHandshake(const absl::StatusOr<std::optional<Grant>>& grant);
  void OnRenewal(const absl::Status& status);
  void CloseAfter(Duration silence, std::string_view reason);

  Context& context_;
  SessionHost& host_;
  const std::string peer_;
  const std::shared_ptr<const CallerCertificate> certificate_;
  const ConnectionId id_;
  ClientInfo& client_;
  State state_ = State::kGreeting;
  std::string partial_frame_;
  ConnectRequest hello_;
  bool has_command_ = false;  // four letters; all further input is ignored
  bool needs_handshake_ = false;
  bool has_new_input_ = false;  // since the last Run
  bool has_new_response_ = false;
  bool has_eof_ = false;
  Instant heard_;
  Loop::TimerId timer_ = 0;  // for a connection without a lease
  Credentials credentials_;
  Outbox outbox_{context_.options.outbox_high_water / 16};
  Pipeline pipeline_;
  std::optional<Renewal> renewal_;
  Lifetime lifetime_;
};

}  // namespace keelson::server::zookeeper
