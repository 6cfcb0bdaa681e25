#include "kvctl/ui/captured_run.h"

#include <memory>
#include <thread>

namespace keelson::kvctl::ui {
namespace {

class RunningCommand {
 public:
  RunningCommand(const Invocation& console, const Command& command, ParsedFlags flags)
      : run_(console, std::move(flags)), thread_([this, function = command.run] {
          code_ = function(run_.invocation);
          ended_.Set();
        }) {}
  RunningCommand(const RunningCommand&) = delete;
  RunningCommand& operator=(const RunningCommand&) = delete;

  ~RunningCommand() {
    // The command may not have begun to listen for an interruption.
    while (!ended_.Wait(absl::Milliseconds(50))) {
      if (run_.invocation.stop().Raise()) break;
    }
    thread_.join();
  }

  std::optional<std::string> NextLine() {
    if (is_reported_) return std::nullopt;
    is_reported_ = ended_.Wait(absl::Seconds(1));
    if (is_reported_ && code_ != kOk) return run_.Failure(code_).Done() + "\n";
    JsonObject line;
    line.Text("notes", run_.messages.text()).SomeBool("done", is_reported_);
    if (is_reported_ && run_.writer.answer()) line.Raw("json", run_.writer.answer()->json);
    return line.Done() + "\n";
  }

 private:
  CapturedRun run_;
  ExitCode code_ = kUnknown;  // Valid once ended_ is set.
  Event ended_;
  bool is_reported_ = false;
  std::thread thread_;
};

}  // namespace

std::string SharedText::text() const {
  const std::lock_guard lock(mutex_);
  return text_;
}

SharedText::int_type SharedText::overflow(int_type character) {
  const std::lock_guard lock(mutex_);
  if (character != traits_type::eof()) text_.push_back(traits_type::to_char_type(character));
  return traits_type::not_eof(character);
}

Stream StartCommand(const Invocation& console, const Command& command, ParsedFlags flags) {
  const auto running = std::make_shared<RunningCommand>(console, command, std::move(flags));
  return [running] { return running->NextLine(); };
}

}  // namespace keelson::kvctl::ui
