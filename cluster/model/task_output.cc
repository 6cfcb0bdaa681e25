#include "cluster/model/task_output.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/keys.h"

namespace keelson::model {
namespace {

bool HasStopResults(const TaskStatus& status) {
  return status.pre_stop_output || status.pre_stop_failure;
}

}  // namespace

void Describe(Fields<TaskOutput>& field) {
  field("message", &TaskOutput::message);
  field("warning", &TaskOutput::warning);
  field("pre_stop_output", &TaskOutput::pre_stop_output);
  field("pre_stop_failure", &TaskOutput::pre_stop_failure);
}

RecordName OutputNameOf(const AppId& app, const TaskId& task) {
  return {absl::StrCat(task.host, "/", task.allocation.str()), app.str()};
}

std::optional<TaskId> TaskOfOutputKey(const std::string& key) {
  constexpr std::string_view kPrefix = cluster_keys::kApps;
  if (!key.starts_with(kPrefix)) return std::nullopt;
  const std::vector<std::string> parts = absl::StrSplit(key.substr(kPrefix.size()), '/');
  if (parts.size() != 4 || parts[1] != "outputs") return std::nullopt;
  return TaskId{parts[2], AllocationId(parts[3])};
}

// The texts are those of agent/tasks/decide.cc and agent/tasks/hooks.cc. A hook's command is
// private too.
std::string WithoutOutput(const std::string& message) {
  size_t end = std::string::npos;
  const auto end_after = [&](std::string_view text, size_t from) {
    const size_t at = message.find(text, from);
    if (at != std::string::npos) end = std::min(end, at + text.size());
  };
  end_after("the health check fails: ", 0);
  end_after("post_start \"", 0);
  end_after("pre_stop \"", 0);
  end_after(": ", message.find(" exited with code "));
  return end < message.size() ? message.substr(0, end) + "..." : message;
}

std::optional<TaskOutput> TakeOutput(TaskStatus* status) {
  TaskOutput output{status->message, status->warning, status->pre_stop_output,
                    status->pre_stop_failure};
  if (status->pre_stop_output) status->pre_stop_output = "...";
  if (status->pre_stop_failure) status->pre_stop_failure = WithoutOutput(*status->pre_stop_failure);
  status->message = WithoutOutput(status->message);
  if (status->warning) status->warning = WithoutOutput(*status->warning);
  if (status->message == output.message && status->warning == output.warning &&
      !HasStopResults(*status))
    return std::nullopt;
  return output;
}

void RestoreOutput(const RecordTables& records, const TaskId& task, TaskStatus* status) {
  if (!status->slot || (status->message.empty() && !status->warning && !HasStopResults(*status)))
    return;
  const auto* const output = records.Find<TaskOutput>(OutputNameOf(status->slot->app(), task));
  if (output == nullptr) return;
  const auto restore = [](const std::string& whole, std::string& text) {
    // Deployers can write the record, and the scheduler copies the text into other records.
    constexpr size_t kMaxBytes = 16'000;
    if (whole.size() <= kMaxBytes && WithoutOutput(whole) == WithoutOutput(text)) text = whole;
  };
  restore(output->message, status->message);
  if (output->warning && status->warning) restore(*output->warning, *status->warning);
  if (output->pre_stop_failure && status->pre_stop_failure)
    restore(*output->pre_stop_failure, *status->pre_stop_failure);
  if (status->pre_stop_output) status->pre_stop_output = output->pre_stop_output;
}

}  // namespace keelson::model
