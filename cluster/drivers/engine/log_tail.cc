#include "cluster/drivers/engine/log_tail.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/log_decoder.h"

namespace keelson::engine {
namespace {

class TailCollector {
 public:
  TailCollector(bool terminal, size_t max_bytes)
      : max_bytes_(max_bytes),
        decoder_(terminal, [this](const LogLine& line) { return Append(line); }) {}

  void Add(std::string_view bytes) { decoder_.Add(bytes); }

  std::deque<LogRecord> Finish() {
    decoder_.Finish();
    return std::move(records_);
  }

 private:
  static size_t SizeOf(const LogRecord& record) { return record.time.size() + record.text.size(); }

  bool Append(const LogLine& line) {
    const size_t max_text = max_bytes_ - std::min(max_bytes_, line.time.size());
    records_.push_back(
        {std::string(line.time), std::string(line.text.substr(0, max_text)), line.error});
    bytes_ += SizeOf(records_.back());
    for (; bytes_ > max_bytes_; records_.pop_front()) bytes_ -= SizeOf(records_.front());
    return true;
  }

  const size_t max_bytes_;
  LogDecoder decoder_;
  std::deque<LogRecord> records_;
  size_t bytes_ = 0;
};

}  // namespace

Operation<std::deque<LogRecord>> ReadLogTail(const Container& container, LogTailLimits limits) {
  const auto collector = std::make_shared<TailCollector>(container.terminal, limits.bytes);
  return {{.path = absl::StrCat("/containers/", container.id, "/logs"),
           .query = {{"stdout", "1"},
                     {"stderr", "1"},
                     {"timestamps", "1"},
                     {"tail", absl::StrCat(limits.lines)}},
           .timeout = absl::Seconds(5),
           .take = [collector](std::string_view part) { collector->Add(part); }},
          [collector](const Reply& reply) -> absl::StatusOr<std::deque<LogRecord>> {
            if (absl::Status status = StatusOf(reply); !status.ok()) return status;
            return collector->Finish();
          }};
}

}  // namespace keelson::engine
