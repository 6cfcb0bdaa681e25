// The seam through which the parts of an agent write their log.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/json.h"

namespace keelson::agent {

// A cheap handle. Messages and fields must not contain secrets.
class AgentLog {
 public:
  using Sink = std::function<void(std::string_view level, std::string_view message,
                                  const JsonObject& fields)>;

  // Discards everything.
  AgentLog() = default;
  explicit AgentLog(Sink sink) : sink_(std::move(sink)) {}

  void Info(std::string_view message, const JsonObject& fields = {}) const {
    if (sink_) sink_("info", message, fields);
  }
  void Warn(std::string_view message, const JsonObject& fields = {}) const {
    if (sink_) sink_("warn", message, fields);
  }
  void Warn(std::string_view message, const absl::Status& error, JsonObject fields = {}) const {
    Warn(message, fields.Text("error", std::string(error.message())));
  }

 private:
  Sink sink_;
};

}  // namespace keelson::agent
