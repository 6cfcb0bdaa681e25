#include "server/v3/paced_stream.h"

#include <algorithm>
#include <utility>

#include "base/call_check.h"
#include "server/seams/beside.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

std::shared_ptr<PacedStream> PacedStream::Open(Loop& loop, Runner& runner,
                                               std::shared_ptr<Call> call) {
  std::shared_ptr<PacedStream> stream(new PacedStream(loop, runner, std::move(call)));
  stream->Listen();
  return stream;
}

void PacedStream::Listen() {
  Call::Events events;
  events.on_end = [self = shared_from_this()] {
    self->call_ = nullptr;
    self->LetGo();
  };
  events.on_writable = [self = shared_from_this()] { self->OnWritable(); };
  call_->SetEvents(std::move(events));
}

void PacedStream::Begin(std::unique_ptr<MessageSource> source, Hooks hooks) {
  if (!KEELSON_CALL_CHECK(source_ == nullptr && source != nullptr, "a stream begins once"))
    return Fail(BrokenCallError());
  source_ = std::move(source);
  on_ready_ = std::move(hooks.on_ready);
  slow_client_.SetCompacted(std::move(hooks.compacted));
  if (call_ == nullptr) return LetGo();
  Make();
}

void PacedStream::Fail(const absl::Status& error) {
  if (call_ != nullptr) End(error);
}

void PacedStream::Make() {
  making_ = true;
  RunBeside(
      read_, Runner::Lane::kRead, lifetime_, [source = source_] { return source->Next(); },
      [self = shared_from_this()](absl::StatusOr<MessageSource::Batch> made) {
        self->making_ = false;
        if (self->call_ == nullptr) return self->LetGo();
        self->SendAll(std::move(made));
      });
}

void PacedStream::SendAll(absl::StatusOr<MessageSource::Batch> batch) {
  if (!batch.ok()) return End(batch.status());
  if (on_ready_ && !batch->pieces.empty()) std::exchange(on_ready_, nullptr)(slow_client_.age());
  for (MessageSource::Piece& piece : batch->pieces) {
    if (call_ == nullptr) return LetGo();
    Send(std::move(piece));
  }
  if (call_ == nullptr) return LetGo();
  if (batch->last) return End(absl::OkStatus());
  ReportMemory();
  if (call_->pending_bytes() > Call::kHighWater) {
    return slow_client_.Wait(weak_from_this(), [this](const absl::Status& stuck) { End(stuck); });
  }
  Make();
}

void PacedStream::Send(MessageSource::Piece piece) {
  const bool whole = !in_message_ && piece.rest == 0;
  sent_bytes_ += piece.body.size();
  in_message_ = piece.rest != 0;
  if (whole) {
    call_->Send(std::move(piece.body));
  } else {
    call_->SendPart(std::move(piece.body), piece.rest);
  }
}

void PacedStream::ReportMemory() {
  if (sent_bytes_ == 0 || (in_message_ && call_->context().gathers_parts))
    return read_.SetBuilt(source_->held_bytes() + sent_bytes_);
  // The connection counts the pending bytes. The stream adds more without asking the budget.
  const size_t pending = std::min(call_->pending_bytes(), Call::kHighWater);
  read_.SetUnsent(source_->held_bytes() + Call::kHighWater - pending);
}

void PacedStream::OnWritable() {
  if (!slow_client_.Resume()) return;
  if (slow_client_.KeepsTooMuch()) return End(storage::CompactedError());
  Make();
}

void PacedStream::End(const absl::Status& status) {
  std::exchange(call_, nullptr)->Finish(status);
  LetGo();
}

void PacedStream::LetGo() {
  slow_client_.Stop();
  if (making_ || source_ == nullptr) return;
  read_.SetUnsent(0);
  DestroyBeside(runner_, Runner::Lane::kRead, std::move(source_));
}

}  // namespace keelson::server
