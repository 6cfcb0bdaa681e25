#include "bench/kvbench/keyspace.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>

#include "absl/strings/str_format.h"
#include "base/check.h"

namespace keelson::kvbench {
namespace {

constexpr size_t kPoolSize = 1 << 20;

size_t DigitsOf(uint64_t number) { return std::to_string(number).size(); }

const char* RandomWord(Random& random) {
  static constexpr std::array kWords = {
      "frontend", "payments", "search",  "gateway",  "worker", "billing", "metrics", "session",
      "catalog",  "ingress",  "staging", "database", "orders", "canary",  "archive", "identity"};
  return kWords[random.Below(kWords.size())];
}

// Appends an object like those of Kubernetes.
void AppendJsonObject(Random& random, std::string& text) {
  const char* const app = RandomWord(random);
  const char* const team = RandomWord(random);
  std::array<uint64_t, 8> ids{};
  for (uint64_t& id : ids) id = random.Next();
  absl::StrAppendFormat(
      &text,
      R"({"metadata":{"name":"%s-%x","namespace":"%s","uid":"%016x%016x",)"
      R"("resourceVersion":"%d","labels":{"app":"%s"}},)"
      R"("spec":{"image":"registry.example.com/%s/%s@sha256:%016x%016x%016x%016x","env":[)",
      app, ids[0] >> 24, team, ids[1], ids[2], ids[3] >> 36, app, team, app, ids[4], ids[5], ids[6],
      ids[7]);
  for (uint64_t left = 2 + random.Below(5); left > 0; --left) {
    const char* const service = RandomWord(random);
    const char* const domain = RandomWord(random);
    absl::StrAppendFormat(&text, R"({"name":"%s_url","value":"http://%s.%s:%d"}%s)", service,
                          service, domain, random.Below(32768), left > 1 ? "," : "");
  }
  const uint64_t state = random.Next();
  absl::StrAppendFormat(&text,
                        R"(]},"status":{"phase":"Running","ready":true,"podIP":"10.42.%d.%d",)"
                        R"("startTime":"2026-03-%02dT%02d:%02d:%02dZ"}},)",
                        state % 251, state % 241, 1 + state % 31, state % 23, state % 59,
                        state % 53);
}

}  // namespace

uint64_t Random::Next() {
  state_ += 0x9e3779b97f4a7c15;
  uint64_t z = state_;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

uint64_t Random::Below(uint64_t bound) {
  KEELSON_CHECK(bound > 0, "a choice among nothing");
  return static_cast<uint64_t>((static_cast<unsigned __int128>(Next()) * bound) >> 64);
}

KeySpace::KeySpace(const KeySpaceOptions& options, uint64_t seed, uint64_t worker, uint64_t workers)
    : keys_(std::max<uint64_t>(options.keys, 1)),
      sequential_(options.sequential),
      step_(workers),
      next_(worker),
      random_(seed),
      prefix_size_(options.prefix.size()),
      buffer_(options.prefix) {
  const size_t least = prefix_size_ + DigitsOf(keys_ - 1);
  buffer_.resize(std::max(options.key_size, least), '0');
  double sum = 0;
  for (uint64_t rank = 1; options.zipfian && !sequential_ && rank <= keys_; ++rank)
    popularity_.push_back(sum += std::pow(static_cast<double>(rank), -0.99));
}

uint64_t KeySpace::NextIndex() {
  if (!popularity_.empty()) {
    // A multiplication by a large prime spreads the popular keys over the key space.
    constexpr uint64_t kPrime = 2'147'483'647;
    const double draw = std::ldexp(static_cast<double>(random_.Next()), -64) * popularity_.back();
    const auto rank = std::ranges::lower_bound(popularity_, draw) - popularity_.begin();
    return static_cast<uint64_t>(rank) * kPrime % keys_;
  }
  if (!sequential_) return random_.Below(keys_);
  const uint64_t index = next_ % keys_;
  next_ += step_;
  return index;
}

std::string_view KeySpace::Key(uint64_t index) {
  for (size_t at = buffer_.size(); at > prefix_size_; --at) {
    buffer_[at - 1] = static_cast<char>('0' + index % 10);
    index /= 10;
  }
  return buffer_;
}

ValueSource::ValueSource(size_t size, uint64_t seed, ValueKind kind)
    : size_(size), random_(seed ^ 0x76616c7565) {
  if (kind == ValueKind::kJson) {
    while (pool_.size() < kPoolSize + size) AppendJsonObject(random_, pool_);
    return;
  }
  pool_.resize(kPoolSize + size);
  for (size_t at = 0; at < pool_.size(); at += sizeof(uint64_t)) {
    const uint64_t word = random_.Next();
    std::memcpy(pool_.data() + at, &word, std::min(sizeof(word), pool_.size() - at));
  }
}

std::string_view ValueSource::Next() {
  return std::string_view(pool_).substr(random_.Below(kPoolSize), size_);
}

std::string_view ValueSource::NextStamped(int64_t stamp) {
  KEELSON_CHECK(size_ >= sizeof(stamp), "a stamped value has room for the stamp");
  buffer_.assign(Next());
  std::memcpy(buffer_.data(), &stamp, sizeof(stamp));
  return buffer_;
}

int64_t StampOf(std::string_view value) {
  int64_t stamp = 0;
  if (value.size() >= sizeof(stamp)) std::memcpy(&stamp, value.data(), sizeof(stamp));
  return stamp;
}

}  // namespace keelson::kvbench
