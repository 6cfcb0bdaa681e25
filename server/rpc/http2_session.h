// The server side of one HTTP/2 connection, over nghttp2: streams, windows, limits, keepalive,
// graceful end. Bytes in, bytes out; see session.h.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/session.h"
#include "server/rpc/abuse_policy.h"
#include "server/rpc/deadline_queue.h"
#include "server/rpc/http2_stream.h"
#include "server/rpc/session_context.h"

struct nghttp2_session;

namespace keelson::server {

class Http2Session final : public Session, private DeadlineQueue::Entry {
 private:
  class Timer final : public DeadlineQueue::Entry {
   public:
    using Task = void (Http2Session::*)();
    Timer(Http2Session& session, Task task) : session_(session), task_(task) {}

   private:
    void OnDeadline() override { (session_.*task_)(); }
    Http2Session& session_;
    const Task task_;
  };

 public:
  // `context` and `host` must outlive the session.
  Http2Session(SessionContext& context, SessionHost& host, std::string peer,
               std::shared_ptr<const CallerCertificate> certificate = nullptr);
  ~Http2Session() override;

  void Receive(std::string_view bytes) override;
  void ReceiveEof() override;
  void Run() override;
  void Produce(OutputQueue& out, size_t budget) override;
  bool wants_read() const override;
  bool wants_write() const override;
  bool finished() const override;
  size_t partial_bytes() const override { return held_bytes_; }
  size_t unread_bytes() const override;
  void Drain() override;
  void Abort() override;

  // For streams and their roles.
  SessionContext& context() { return context_; }
  const std::string& peer() const { return peer_; }
  const std::shared_ptr<const CallerCertificate>& certificate() const { return certificate_; }
  const std::shared_ptr<Account>& account() const { return account_; }
  nghttp2_session* raw() { return raw_; }
  void Schedule(const StreamRole& role);
  void Wake() { host_.Wake(); }
  void AdjustUnread(ptrdiff_t bytes) { unread_bytes_ += static_cast<size_t>(bytes); }
  void AdjustHeld(ptrdiff_t bytes) { held_bytes_ += static_cast<size_t>(bytes); }
  void AdjustEnded(ptrdiff_t streams) { ended_streams_ += static_cast<size_t>(streams); }
  // For a request that is kept until it is complete. Only the oldest large ones get more than their
  // first window, so that many of them do not grow at once.
  void ConsumeInTurn(Http2Stream& stream);
  // Request bytes held for calls are over the connection's limit.
  bool holds_too_much() const;

  // From nghttp2's callbacks (http2_config.cc).
  Http2Stream* OnNewStream(int32_t id);
  // A list of fields begins or ends.
  void OnHeaderBlock(bool open) { header_block_open_ = open; }
  void OnRequestComplete(Http2Stream& stream);
  void OnTrailersComplete(Http2Stream& stream, bool last);
  void OnHalfClose(Http2Stream& stream);
  void OnData(Http2Stream& stream, std::string_view bytes);
  void OnStreamClosed(Http2Stream& stream);
  void OnSettings();
  void OnPing();
  void OnPingAck();
  void OnAnswerSent() { pings_.OnAnswerSent(); }
  void OnEndSent(int32_t stream_id);
  void OnResetSent(uint32_t error_code);
  void OnResetReceived(const Http2Stream& stream);
  void OnGoawaySent(uint32_t error_code, std::string_view debug);
  // Up to `limit` body bytes are ready; sets `*last` with the final ones and submits the trailers.
  // Returns 0 without `*last` if the stream has to wait.
  size_t OfferBody(Http2Stream& stream, size_t limit, bool* last, bool* trailers);
  void SendBody(Http2Stream& stream, std::string_view frame_head, size_t size);

 private:
  void OnDeadline() override;
  void OnSlowHeaders();
  void WatchHeaderBlock();
  // Resets a stream whose request breaks the rules.
  void OnMalformed(Http2Stream& stream);
  void ConsumeOldestUploads();
  void ArmKeepalive();
  void RunTaken(std::vector<StreamRole> roles);
  // Queues the final GOAWAY; open calls may go on for a while.
  void EndConnection(uint32_t error_code, std::string_view debug);
  bool HasOpenCalls() const;
  void OnWastedStream();
  void ReadAgain() { host_.Wake(); }
  void TellTrouble(std::string_view reason) const;

  SessionContext& context_;
  SessionHost& host_;
  const std::string peer_;
  const std::shared_ptr<const CallerCertificate> certificate_;
  const std::shared_ptr<Account> account_ = host_.account();
  nghttp2_session* raw_ = nullptr;
  std::vector<std::unique_ptr<Http2Stream>> streams_;
  std::vector<StreamRole> ready_;  // roles whose Run is due
  OutputQueue* out_ = nullptr;     // during Produce
  size_t unread_bytes_ = 0;
  size_t held_bytes_ = 0;
  size_t ended_streams_ = 0;                 // Their responses are complete, but not sent.
  std::map<int32_t, Http2Stream*> uploads_;  // By id; see ConsumeInTurn.

  PingPolicy pings_;
  WasteLimit waste_;
  DeadlineQueue::Time last_receive_;
  DeadlineQueue::Time ping_time_;
  Timer header_deadline_{*this, &Http2Session::OnSlowHeaders};
  Timer read_again_{*this, &Http2Session::ReadAgain};  // nothing is read while it is armed
  bool header_block_open_ = false;
  bool got_settings_ = false;
  bool pinged_ = false;    // a keepalive ping of ours is unanswered
  bool draining_ = false;  // the final GOAWAY follows the ack of our ping
  bool ending_ = false;    // the final GOAWAY is queued
  bool leaving_ = false;   // it was sent because of an error; only open calls go on
  bool ended_ = false;     // nothing more is said
};

}  // namespace keelson::server
