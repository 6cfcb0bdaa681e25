#include "server/peer/member_inquiry.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/peer/dialer.h"
#include "server/peer/handshake.h"
#include "server/peer/tls_stream.h"

namespace keelson::server {
namespace {

ClusterMembers FromAnswer(const v1::PeerHandshake& answer) {
  ClusterMembers said;
  said.cluster_id = answer.cluster_id();
  for (const auto& member : answer.members()) {
    said.members.push_back({raft::NodeId(member.id()),
                            member.incarnation(),
                            {member.peer_urls().begin(), member.peer_urls().end()}});
  }
  return said;
}

}  // namespace

MemberInquiry::MemberInquiry(AsioLoop& loop, PeerUrl url, std::shared_ptr<const PeerTls> tls)
    : loop_(loop),
      url_(std::move(url)),
      tls_(std::move(tls)),
      answer_(kHandshakeHeadBytes + kMaxHandshakeBytes) {}

MemberInquiry::~MemberInquiry() = default;

void MemberInquiry::Start(Duration timeout, Done done) {
  done_ = std::move(done);
  dialer_ = std::make_shared<Dialer>(loop_, /*dead_after=*/3 * timeout);
  if (url_.tls && tls_ == nullptr) {
    return loop_.Post([self = shared_from_this()] {
      self->End(
          absl::FailedPreconditionError("can't be asked without a certificate (--peer-cert-file)"));
    });
  }
  dialer_->Start(
      url_, timeout,
      [self = shared_from_this(), timeout](absl::StatusOr<std::unique_ptr<PeerStream>> stream) {
        if (!stream.ok()) return self->End(stream.status());
        self->timer_ = self->loop_.After(
            timeout, [self] { self->End(absl::DeadlineExceededError("timeout: no response")); });
        self->Say(*std::move(stream));
      });
}

void MemberInquiry::Say(std::unique_ptr<PeerStream> stream) {
  if (done_ == nullptr) return;
  stream_ = url_.tls ? MakeTlsClientStream(std::move(stream), loop_, *tls_, url_.host)
                     : std::move(stream);
  const std::string question = EncodeHandshake(MakeInquiry());
  const std::string_view piece = question;
  std::error_code error;
  // The first bytes on a new connection fit into the kernel's buffer.
  if (stream_->Write(absl::MakeConstSpan(&piece, 1), error) != question.size()) return Fail(error);
  Hear();
}

void MemberInquiry::Hear() {
  stream_->Read(absl::MakeSpan(answer_).subspan(heard_),
                [self = shared_from_this()](const std::error_code& error, size_t bytes) {
                  if (self->done_ == nullptr) return;
                  if (error) return self->Fail(error);
                  self->heard_ += bytes;
                  self->Judge();
                });
}

void MemberInquiry::Judge() {
  const auto answer = ParseHandshake({answer_.data(), heard_});
  if (!answer.ok()) {
    End(answer.status());
  } else if (answer->bytes == 0) {
    Hear();
  } else if (answer->message.refusal() != v1::PEER_ACCEPTED) {
    End(absl::FailedPreconditionError(answer->message.detail()));
  } else {
    Finish(FromAnswer(answer->message));
  }
}

void MemberInquiry::Fail(const std::error_code& error) {
  const std::string trouble = stream_->trouble();
  End(absl::UnavailableError(trouble.empty() ? error.message() : trouble));
}

void MemberInquiry::End(const absl::Status& status) {
  Finish(absl::Status(status.code(), absl::StrCat(FormatPeerUrl(url_), ": ", status.message())));
}

void MemberInquiry::Finish(absl::StatusOr<ClusterMembers> result) {
  const Done done = done_;
  Cancel();
  if (done != nullptr) done(std::move(result));
}

void MemberInquiry::Cancel() {
  if (std::exchange(done_, nullptr) == nullptr) return;
  loop_.Cancel(timer_);
  dialer_->Cancel();
  // Closing posts a task, so it must not be left to the loop's destructor.
  if (stream_ != nullptr) stream_->Close();
  // Not from inside one of their calls.
  loop_.Post([self = shared_from_this()] {
    self->stream_ = nullptr;
    self->dialer_ = nullptr;
  });
}

absl::StatusOr<ClusterMembers> AskForMembers(const PeerUrl& url, Duration timeout,
                                             const std::shared_ptr<TlsContext>& tls) {
  AsioLoop loop;
  std::shared_ptr<PeerTls> with;
  if (tls != nullptr) {
    with = std::make_shared<PeerTls>();
    with->context = tls;
    with->run_beside = [&loop](const std::function<void()>& work, std::function<void()> done) {
      work();
      loop.Post(std::move(done));
    };
  }
  absl::StatusOr<ClusterMembers> result = absl::UnknownError("not asked");
  const auto inquiry = std::make_shared<MemberInquiry>(loop, url, with);
  inquiry->Start(timeout, [&](absl::StatusOr<ClusterMembers> said) {
    result = std::move(said);
    loop.Stop();
  });
  loop.Run();
  return result;
}

}  // namespace keelson::server
