#include "bench/zkbench/load.h"

#include <algorithm>

#include "bench/kvbench/clock.h"

namespace keelson::zkbench {
namespace {

constexpr int64_t kErrorPause = 5 * kvbench::kNanosPerMilli;
constexpr int64_t kPatience = 10 * kvbench::kNanosPerSecond;  // after the end, for the last answers

}  // namespace

std::string PathOf(std::string_view key) { return "/" + std::string(key); }

Load::Load(const kvbench::Options& options, Operation operation, kvbench::Poller* poller,
           kvbench::RunStats* stats)
    : options_(options),
      operation_(operation),
      stats_(stats),
      keys_(options.keys, options.seed, 0, 1),
      values_(options.value_size, options.seed, options.values) {
  slots_.resize(options.connections * options.streams);
  for (uint64_t i = 0; i < options.connections; ++i) {
    const std::string host = options.endpoints[i % options.endpoints.size()].ToString();
    sessions_.push_back(std::make_unique<Session>(host, poller));
  }
  for (size_t i = 0; i < slots_.size(); ++i) {
    slots_[i].load = this;
    slots_[i].session = sessions_[i % sessions_.size()].get();
  }
}

void Load::Connect(kvbench::Poller& poller) {
  while (!std::all_of(sessions_.begin(), sessions_.end(),
                      [](const auto& session) { return session->up(); })) {
    const int64_t now = kvbench::NowNanos();
    for (const auto& session : sessions_) session->Refresh(now);
    poller.Wait(now + kErrorPause);
  }
}

kvbench::OpKind Load::kind() const {
  if (operation_ == Operation::kGet) return kvbench::OpKind::kSerializableGet;
  return operation_ == Operation::kSyncedGet ? kvbench::OpKind::kGet : kvbench::OpKind::kPut;
}

bool Load::MayIssue(int64_t now) const {
  if (now < stats_->window.start || now >= stats_->window.to) return false;
  return options_.count == 0 || issued_ < options_.count;
}

void Load::Step(int64_t now) {
  const bool open_loop = options_.rate > 0;
  if (open_loop && next_due_ == 0) next_due_ = stats_->window.start;
  for (Slot& slot : slots_) {
    if (slot.active || slot.rests_until > now || !slot.session->up() || !MayIssue(now)) continue;
    if (open_loop && next_due_ > now) break;
    if (!Issue(slot, open_loop ? next_due_ : now)) break;
    if (open_loop) next_due_ += static_cast<int64_t>(1e9 / options_.rate);
  }
  for (const auto& session : sessions_) session->Refresh(now);
  const bool all = options_.count > 0 && issued_ >= options_.count;
  const bool late = stats_->window.to != kvbench::kNever && now >= stats_->window.to + kPatience;
  done_ = ((all || now >= stats_->window.to) && active_ == 0) || late;
}

int64_t Load::NextWake() const {
  const int64_t now = kvbench::NowNanos();
  int64_t wake = now + kErrorPause;
  if (options_.rate > 0 && next_due_ > now) wake = std::min(wake, next_due_);
  for (const auto& session : sessions_) wake = std::min(wake, session->wake());
  return wake;
}

bool Load::Issue(Slot& slot, int64_t intended) {
  const std::optional<uint64_t> node = next_node_ ? next_node_() : keys_.NextIndex();
  if (!node) return false;
  slot.active = true;
  slot.intended = intended;
  ++active_;
  ++issued_;
  const int code = Call(slot, PathOf(keys_.Key(*node)));
  if (code != ZOK) Finish(slot, code);
  return true;
}

int Load::Call(Slot& slot, const std::string& path) {
  zhandle_t* const handle = slot.session->handle();
  if (operation_ == Operation::kSyncedGet) {
    // Answers come in the order of the calls.
    const int code = zoo_async(
        handle, path.c_str(), [](int, const char*, const void*) {}, nullptr);
    if (code != ZOK) return code;
  }
  if (operation_ == Operation::kGet || operation_ == Operation::kSyncedGet) {
    return zoo_aget(handle, path.c_str(), 0, OnGet, &slot);
  }
  const std::string_view value = values_.NextStamped(slot.intended);
  const int size = static_cast<int>(value.size());
  if (operation_ == Operation::kMulti) return CallMulti(slot, value);
  if (operation_ == Operation::kSet) {
    return zoo_aset(handle, path.c_str(), value.data(), size, -1, OnSet, &slot);
  }
  return zoo_acreate(handle, path.c_str(), value.data(), size, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT,
                     OnCreated, &slot);
}

int Load::CallMulti(Slot& slot, std::string_view value) {
  std::array<std::string, kMultiSize> paths;
  std::array<zoo_op_t, kMultiSize> sets{};
  for (size_t i = 0; i < kMultiSize; ++i) {
    paths[i] = PathOf(keys_.Key(keys_.NextIndex()));
    zoo_set_op_init(&sets[i], paths[i].c_str(), value.data(), static_cast<int>(value.size()), -1,
                    nullptr);
  }
  return zoo_amulti(
      slot.session->handle(), kMultiSize, sets.data(), slot.results.data(),
      [](int code, const void* mine) { OnSet(code, nullptr, mine); }, &slot);
}

void Load::OnSet(int code, const Stat*, const void* slot) {
  Slot& mine = *static_cast<Slot*>(const_cast<void*>(slot));
  mine.load->Finish(mine, code);
}

void Load::OnGet(int code, const char*, int, const Stat* stat, const void* slot) {
  OnSet(code, stat, slot);
}

void Load::OnCreated(int code, const char*, const void* slot) {
  OnSet(code == ZNODEEXISTS ? int{ZOK} : code, nullptr, slot);
}

void Load::Finish(Slot& slot, int code) {
  const int64_t now = kvbench::NowNanos();
  slot.active = false;
  --active_;
  if (code != ZOK) {
    stats_->of(kind()).AddError({kvbench::kUnavailable, zerror(code)});
    slot.rests_until = now + kErrorPause;
    return;
  }
  stats_->RecordOk(kind(), slot.intended, now);
  if (options_.rate == 0 && MayIssue(now)) Issue(slot, now);
}

}  // namespace keelson::zkbench
