#include "server/zookeeper/connection.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/zookeeper/four_letters.h"
#include "server/zookeeper/mutants.h"
#include "server/zookeeper/reads.h"

namespace keelson::server::zookeeper {
namespace {

constexpr Duration kGreetingTimeout = std::chrono::seconds(10);
constexpr size_t kMaxGreetingBytes = 1024;
constexpr size_t kLengthBytes = 4;
// Events cannot wait for the client. After a close, its setWatches finds what it has missed.
constexpr size_t kMaxUnreadBytes = 2 * kMaxResponseBytes;
constexpr size_t kMaxSetWatchesBytes = size_t{16} << 20;

// Some clients restore all their watches with one request. If that were refused, they could never
// reconnect. `bytes` begin with the frame's length, and may end before its opcode.
bool MayBeSetWatches(std::string_view bytes) {
  constexpr size_t kOpcodeOffset = kLengthBytes + 4;
  if (GetBig<uint32_t>(bytes.data()) > kMaxSetWatchesBytes) return false;
  if (bytes.size() < kOpcodeOffset + 4) return true;
  const auto opcode = static_cast<OpCode>(GetBig<uint32_t>(bytes.data() + kOpcodeOffset));
  return opcode == OpCode::kSetWatches || opcode == OpCode::kSetWatches2;
}

}  // namespace

Connection::Connection(Context& context, SessionHost& host, std::string peer,
                       std::shared_ptr<const CallerCertificate> certificate)
    : context_(context),
      host_(host),
      peer_(std::move(peer)),
      certificate_(std::move(certificate)),
      id_(context.dispatcher.Add(this)),
      client_(context.clients.Add(id_, peer_, context.node.loop().WallMillis())),
      heard_(context.node.loop().Now()),
      credentials_(context.options, peer_, certificate_.get()),
      pipeline_({context, *this, id_, peer_, client_, credentials_, outbox_, host.account()}) {
  CloseAfter(kGreetingTimeout, "the ZooKeeper client has not completed its first message");
  const size_t limit = context.options.max_client_connections;
  if (limit != 0 && context.clients.CountAt(peer_) > limit) {
    Close(absl::StrCat(
        "the address has too many connections: --zookeeper-max-client-connections is ", limit));
  }
}

Connection::~Connection() {
  context_.node.loop().Cancel(timer_);
  context_.dispatcher.Remove(id_);
  context_.clients.Remove(id_);
}

// Closes the connection once no frame has arrived for so long. `reason` is a literal.
void Connection::CloseAfter(Duration silence, std::string_view reason) {
  Loop& loop = context_.node.loop();
  const Duration left = heard_ + silence - loop.Now();
  if (left <= Duration(0)) return Close(reason);
  timer_ = loop.After(left, [this, silence, reason] { CloseAfter(silence, reason); });
}

void Connection::Receive(std::string_view bytes) {
  if (has_command_) return;
  if (partial_frame_.empty()) {
    partial_frame_ = TakeFrames(bytes);
    return;
  }
  partial_frame_.append(bytes);
  const size_t left = TakeFrames(partial_frame_).size();
  if (left < partial_frame_.size())
    partial_frame_ = partial_frame_.substr(partial_frame_.size() - left);
}

std::string_view Connection::TakeFrames(std::string_view bytes) {
  while (bytes.size() >= kLengthBytes && state_ < State::kFinishing) {
    const size_t size = GetBig<uint32_t>(bytes.data());
    if (state_ == State::kGreeting && IsFourLetterWord(bytes.substr(0, kLengthBytes))) {
      RunCommand(bytes.substr(0, kLengthBytes));
      return {};
    }
    if (state_ == State::kGreeting && size > kMaxGreetingBytes) {
      Close("the client does not speak ZooKeeper's protocol, or uses TLS on a tcp:// port");
    } else if (size > context_.options.max_request_bytes && !MayBeSetWatches(bytes)) {
      Close(absl::StrCat("the ZooKeeper request has ", size,
                         " bytes, and --zookeeper-max-request-bytes is ",
                         context_.options.max_request_bytes));
    } else if (bytes.size() - kLengthBytes < size) {
      return bytes;
    } else {
      TakeFrame(bytes.substr(kLengthBytes, size));
      bytes.remove_prefix(kLengthBytes + size);
    }
  }
  return state_ < State::kFinishing ? bytes : std::string_view();
}

void Connection::TakeFrame(std::string_view frame) {
  ++context_.stats.received;
  ++client_.stats.received;
  heard_ = context_.node.loop().Now();
  has_new_input_ = true;
  if (state_ == State::kGreeting) {
    std::optional<ConnectRequest> hello = ParseConnectRequest(frame);
    if (!hello) return Close("the ZooKeeper client's first message cannot be read");
    hello_ = *std::move(hello);
    state_ = State::kOpening;
    needs_handshake_ = true;
  } else if (std::optional<Request> request = ParseRequest(frame, heard_)) {
    pipeline_.Add(*std::move(request));
  } else {
    Close("a ZooKeeper request has no header");
  }
}

void Connection::Run() {
  if (state_ >= State::kFinishing) return;
  if (std::exchange(needs_handshake_, false)) Greet();
  const bool has_input = std::exchange(has_new_input_, false);
  if (has_input && renewal_) renewal_->OnRequest();
  // Without new input, this turn's proposals may have left already.
  if (pipeline_.Run() && !has_input) context_.node.loop().Post([] {});
  if (std::exchange(has_new_response_, false) && renewal_ && state_ == State::kServing)
    renewal_->OnResponse();
}

void Connection::RunCommand(std::string_view word) {
  has_command_ = true;
  state_ = State::kOpening;
  ++client_.stats.received;
  const bool shows_clients = !context_.options.require_sasl && Admit().ok();
  RunFourLetterWord({word, shows_clients}, context_,
                    lifetime_.IfAlive([this](const std::string& text) {
                      outbox_.AddBytes(text);
                      Finish();
                    }));
}

absl::Status Connection::Admit() const {
  const auto& admit = context_.options.admit;
  return admit ? admit(certificate_.get()) : absl::OkStatus();
}

void Connection::Greet() {
  context_.node.loop().Cancel(std::exchange(timer_, 0));
  const absl::Status admitted = Admit();
  if (!admitted.ok()) return Close(ToStd(admitted.message()));
  Handshake(context_, hello_, lifetime_, [this](const auto& grant) { OnHandshake(grant); });
}

void Connection::OnHandshake(const absl::StatusOr<std::optional<Grant>>& grant) {
  if (!grant.ok()) return Close(ToStd(grant.status().message()));
  ++context_.stats.sent;
  ++client_.stats.sent;
  outbox_.AddBytes(ConnectResponse(hello_, grant->value_or(Grant())));
  if (!grant->has_value()) return Finish();
  const Grant& granted = **grant;
  client_.session = granted.session;
  client_.timeout_ms = granted.timeout.count();
  if (granted.read_only) {
    CloseAfter(granted.timeout, "");
  } else {
    context_.dispatcher.AdvanceTo(granted.attachment);
    context_.dispatcher.FollowSession(id_, granted.session);
    renewal_.emplace(context_.node, granted.session, granted.timeout, granted.granted_after,
                     [this](const absl::Status& status) { OnRenewal(status); });
  }
  state_ = State::kServing;
  pipeline_.Start(granted);
  OnResponse();
}

void Connection::OnRenewal(const absl::Status& status) {
  if (absl::IsNotFound(status)) return OnSessionLost();
  if (!status.ok() && !kMutantCutOffResponds) {
    return Close(absl::StrCat("the ZooKeeper session cannot be renewed: ", status.message()));
  }
  if (!outbox_.empty()) host_.Wake();
}

void Connection::OnSessionLost() {
  if (!pipeline_.is_closing_session()) Close("");
}

void Connection::OnResponse() {
  has_new_response_ = true;
  if (outbox_.bytes() > kMaxUnreadBytes)
    return Close("the ZooKeeper client does not read its responses");
  host_.Wake();
}

void Connection::OnEvent(const Event& event, const v1::Znode& node) {
  if (state_ != State::kServing || !IsAllowed(node.acl(), kMayRead, credentials_.ids())) return;
  if (outbox_.bytes() > kMaxUnreadBytes)
    return Close("the ZooKeeper client does not read its events");
  ++context_.stats.sent;
  ++client_.stats.sent;
  outbox_.Add(event);
  host_.Wake();
}

// The last messages need no renewal, because the client loses its connection with them.
bool Connection::wants_write() const {
  if (state_ == State::kClosed || !outbox_.has_output()) return false;
  return state_ == State::kFinishing || !renewal_ || renewal_->is_fresh() || kMutantCutOffResponds;
}

void Connection::Produce(OutputQueue& out, size_t budget) {
  if (wants_write()) outbox_.MoveTo(out, budget);
}

bool Connection::finished() const {
  if (state_ == State::kClosed) return true;
  if (state_ == State::kFinishing) return !outbox_.has_output();
  return has_eof_ && state_ != State::kOpening && pipeline_.is_idle() && !wants_write();
}

void Connection::Finish() {
  if (state_ >= State::kFinishing) return;
  state_ = State::kFinishing;
  pipeline_.Stop();
  lifetime_.End();
  context_.node.loop().Cancel(timer_);
  timer_ = context_.node.loop().After(kGreetingTimeout, [this] {
    state_ = State::kClosed;
    host_.Wake();
  });
  host_.Wake();
}

void Connection::Close(std::string_view reason) {
  if (state_ >= State::kFinishing) return;
  if (!reason.empty() && context_.options.on_trouble) context_.options.on_trouble(peer_, reason);
  state_ = State::kClosed;
  pipeline_.Stop();
  lifetime_.End();
  host_.Wake();
}

void Connection::Abort() {
  state_ = State::kClosed;
  pipeline_.Stop();
  lifetime_.End();
  context_.node.loop().Cancel(timer_);
  if (renewal_) renewal_->OnDisconnect();
}

}  // namespace keelson::server::zookeeper
