// Runs a command of kvctl on the console's connection, and keeps its output in memory.
#pragma once

#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "base/json.h"
#include "kvctl/cli/command.h"
#include "kvctl/output/writer_simple.h"
#include "kvctl/ui/http_server.h"

namespace keelson::kvctl::ui {

// One thread may read the text while another one writes it.
class SharedText final : public std::streambuf {
 public:
  std::string text() const;

 private:
  int_type overflow(int_type character) override;

  mutable std::mutex mutex_;  // guards text_
  std::string text_;
};

class AnswerRecorder final : public SimpleWriter {
 public:
  explicit AnswerRecorder(std::ostream& out) : SimpleWriter({}, out) {}
  void Show(const Answer& answer) override { answer_ = answer; }
  const std::optional<Answer>& answer() const { return answer_; }

 private:
  std::optional<Answer> answer_;
};

struct CapturedRun {
  CapturedRun(const Invocation& console, ParsedFlags flags)
      : invocation(environment, std::move(flags), {console.client(), console.endpoints()}, writer) {
  }

  JsonObject Failure(ExitCode code) const {
    return JsonObject().Text("error", messages.text()).Int("exit_code", code);
  }

  std::istringstream input;
  SharedText messages;
  std::ostream output{&messages};
  Environment environment{.in = &input, .out = &output, .err = &output};
  AnswerRecorder writer{output};
  Invocation invocation;
};

// Runs `command` on a thread of its own. Each line of the stream has the messages so far, and the
// last line has the result. The destruction of the stream interrupts the command, and waits for it.
Stream StartCommand(const Invocation& console, const Command& command, ParsedFlags flags);

}  // namespace keelson::kvctl::ui
