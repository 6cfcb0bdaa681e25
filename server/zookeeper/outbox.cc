#include "server/zookeeper/outbox.h"

#include <memory>
#include <utility>

namespace keelson::server::zookeeper {
namespace {

constexpr size_t kHeaderBytes = 16;
constexpr int32_t kEventXid = -1;
constexpr int32_t kConnectedState = 3;

}  // namespace

std::string& Outbox::Tail() {
  if (pieces_.empty() || !pieces_.back() || pieces_.back()->size() >= piece_bytes_) {
    pieces_.emplace_back(std::in_place)->reserve(256);
  }
  return *pieces_.back();
}

void Outbox::Append(const Response& response, std::string* piece) {
  const size_t size = kHeaderBytes + response.body.size();
  JuteWriter out(piece);
  out.Count(size).Int(response.xid).Long(response.zxid).Int(static_cast<int32_t>(response.error));
  out.Bytes(response.body);
  bytes_ += sizeof(int32_t) + size;
}

void Outbox::AddBytes(std::string_view bytes) {
  Tail().append(bytes);
  bytes_ += bytes.size();
}

void Outbox::Add(const Response& response) { Append(response, &Tail()); }

void Outbox::Add(const Event& event) {
  std::string body;
  JuteWriter(&body).Int(static_cast<int32_t>(event.type)).Int(kConnectedState).String(event.path);
  Add(Response{kEventXid, event.zxid, Error::kOk, body});
}

Outbox::Slot Outbox::Reserve() {
  pieces_.emplace_back();
  return Slot{moved_pieces_ + pieces_.size() - 1};
}

void Outbox::Fill(Slot slot, const Response& response) {
  Append(response, &pieces_.at(static_cast<uint64_t>(slot) - moved_pieces_).emplace());
}

void Outbox::MoveTo(OutputQueue& out, size_t budget) {
  for (; has_output() && out.size() < budget; pieces_.pop_front(), ++moved_pieces_) {
    std::string& piece = *pieces_.front();
    const size_t size = piece.size();
    bytes_ -= size;
    if (size < OutputQueue::kShareFrom) {
      out.Append(piece);
    } else {
      out.AppendShared(std::make_shared<const std::string>(std::move(piece)), 0, size);
    }
  }
}

}  // namespace keelson::server::zookeeper
