#include "cluster/drivers/engine/frames.h"

#include <cstdint>

namespace keelson::engine {

bool Frames::Add(std::string_view bytes) {
  constexpr size_t kHead = 8;
  constexpr char kErrors = 2;
  if (!framed_) return bytes.empty() || take_(bytes, false);
  waiting_.append(bytes);
  size_t at = 0;
  while (waiting_.size() - at >= kHead) {
    const auto byte = [&](size_t i) { return size_t{static_cast<uint8_t>(waiting_[at + i])}; };
    const size_t size = byte(4) << 24 | byte(5) << 16 | byte(6) << 8 | byte(7);
    if (waiting_.size() - at - kHead < size) break;
    const std::string_view text = std::string_view(waiting_).substr(at + kHead, size);
    if (!text.empty() && !take_(text, waiting_[at] == kErrors)) return false;
    at += kHead + size;
  }
  waiting_.erase(0, at);
  return true;
}

bool Lines::Add(std::string_view text, bool error) {
  std::string& line = begun_[error ? 1 : 0];
  while (true) {
    const size_t end = text.find('\n');
    line.append(text.substr(0, end));
    if (end == std::string_view::npos) return true;
    if (!take_(line, error)) return false;
    line.clear();
    text.remove_prefix(end + 1);
  }
}

}  // namespace keelson::engine
