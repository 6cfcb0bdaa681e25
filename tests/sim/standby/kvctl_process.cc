#include "tests/sim/standby/kvctl_process.h"

#include <utility>

namespace keelson::sim {
namespace {

class MemoryScratch final : public kvctl::follow::Scratch {
 public:
  absl::Status Append(std::string_view bytes) override {
    bytes_.append(bytes);
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(uint64_t offset, size_t size, char* into) const override {
    return offset < bytes_.size() ? bytes_.copy(into, size, offset) : 0;
  }
  uint64_t size() const override { return bytes_.size(); }

 private:
  std::string bytes_;
};

constexpr size_t kStackBytes = 1 << 20;

}  // namespace

KvctlProcess::KvctlProcess(sim::World& world, std::string name,
                           std::function<void(KvctlProcess&)> main)
    : world_(world),
      name_(std::move(name)),
      main_(std::move(main)),
      stack_(std::make_unique_for_overwrite<char[]>(kStackBytes)) {
  getcontext(&own_);
  own_.uc_stack.ss_sp = stack_.get();
  own_.uc_stack.ss_size = kStackBytes;
  own_.uc_link = &waker_;
  // makecontext passes only arguments of the size of an int.
  const auto address = reinterpret_cast<uint64_t>(this);
  makecontext(&own_, reinterpret_cast<void (*)()>(&Enter), 2, static_cast<uint32_t>(address >> 32),
              static_cast<uint32_t>(address));
  world_.After(Duration(0), [this] { Wake(); });
}

void KvctlProcess::Enter(uint32_t high, uint32_t low) {
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  KvctlProcess& process = *reinterpret_cast<KvctlProcess*>(uint64_t{high} << 32 | low);
  process.Say("starts");
  process.main_(process);
  process.has_ended_ = true;
}

void KvctlProcess::Wake() {
  if (has_ended_) return;
  if (world_.now() < paused_until_) {
    world_.At(paused_until_, [this] { Wake(); });
    return;
  }
  swapcontext(&waker_, &own_);
  if (has_ended_) stack_ = nullptr;
}

void KvctlProcess::Await(absl::Duration timeout, const std::function<bool()>& is_done) {
  const Instant deadline = world_.now() + absl::ToChronoNanoseconds(timeout);
  const sim::World::EventId timer = world_.At(deadline, [this] { Wake(); });
  while (!is_done() && world_.now() < deadline) swapcontext(&own_, &waker_);
  world_.Cancel(timer);
}

void KvctlProcess::Wait(absl::Duration duration) {
  Await(duration, [] { return false; });
}

void KvctlProcess::Kill() {
  if (has_ended_ || std::exchange(is_killed_, true)) return;
  Say("is killed");
  world_.After(Duration(0), [this] { Wake(); });
}

void KvctlProcess::AfterRequests(Request kind, uint64_t count, std::function<void()> mishap) {
  counted_ = kind;
  requests_until_mishap_ = count;
  mishap_ = std::move(mishap);
}

bool KvctlProcess::CountRequest(Request kind) {
  if (counted_ != Request::kAny && counted_ != kind) return false;
  if (requests_until_mishap_ == 0 || --requests_until_mishap_ > 0) return false;
  mishap_();
  return true;
}

absl::StatusOr<std::unique_ptr<kvctl::follow::Scratch>> KvctlProcess::NewScratch() {
  return std::make_unique<MemoryScratch>();
}

}  // namespace keelson::sim
