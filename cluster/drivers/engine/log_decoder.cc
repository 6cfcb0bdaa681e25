#include "cluster/drivers/engine/log_decoder.h"

#include <algorithm>
#include <utility>

namespace keelson::engine {

LogDecoder::LogDecoder(bool terminal, LogLineSink sink)
    : terminal_(terminal),
      sink_(std::move(sink)),
      frames_(true, [this](std::string_view text, bool error) { return AddMessage(text, error); }) {
}

bool LogDecoder::Add(std::string_view bytes) {
  return terminal_ ? AddUnframed(bytes) : frames_.Add(bytes);
}

void LogDecoder::Finish() {
  if (!unframed_.empty()) AddMessage(std::exchange(unframed_, ""), false);
  for (const bool error : {false, true}) {
    if (!open_[error ? 1 : 0].text.empty()) EndLine(error);
  }
}

// Without frames, a message ends at a newline or where its own time appears again.
bool LogDecoder::AddUnframed(std::string_view bytes) {
  constexpr size_t kNone = std::string_view::npos;
  unframed_.append(bytes);
  std::string_view rest = unframed_;
  while (!ended_) {
    const size_t newline = rest.find('\n');
    const std::string_view line = rest.substr(0, newline == kNone ? kNone : newline + 1);
    const size_t blank = line.find(' ');
    const size_t next = blank == kNone ? kNone : line.find(line.substr(0, blank + 1), blank + 1);
    if (next == kNone && newline == kNone) break;
    const std::string_view message = line.substr(0, next);
    AddMessage(message, false);
    rest.remove_prefix(message.size());
  }
  unframed_.erase(0, unframed_.size() - rest.size());
  return !ended_;
}

bool LogDecoder::AddMessage(std::string_view message, bool error) {
  constexpr size_t kPartBytes = size_t{16} << 10;
  OpenLine& line = open_[error ? 1 : 0];
  const size_t blank = std::min(message.find(' '), message.size());
  if (line.text.empty()) line.time = message.substr(0, blank);
  std::string_view text = message.substr(std::min(blank + 1, message.size()));
  const bool continues = text.size() >= kPartBytes && !text.ends_with('\n');
  if (text.ends_with('\n')) text.remove_suffix(1);
  line.text.append(text);
  return (continues && line.text.size() < kMaxLineBytes) || EndLine(error);
}

bool LogDecoder::EndLine(bool error) {
  OpenLine& line = open_[error ? 1 : 0];
  ended_ = ended_ || !sink_({line.time, line.text, error});
  line.text.clear();
  return !ended_;
}

}  // namespace keelson::engine
