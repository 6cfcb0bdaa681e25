// The calls that change an application, or ask the agents about its containers.
#include <span>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/containers/logs.h"
#include "cluster/control/containers/stats.h"
#include "cluster/control/deploy/releases.h"
#include "kvctl/apps/display.h"
#include "kvctl/ui/call.h"

namespace keelson::kvctl::ui {
namespace {

constexpr size_t kShownLines = 500;
constexpr size_t kSearchedLines = 50'000;  // of all containers together
constexpr size_t kMaxLogs = 100;
constexpr size_t kMaxLineBytes = 4096;

using LogSources = std::vector<control::TaskLocation>;

// An empty list selects all services.
std::vector<std::string> ServicesOf(const Call& call) {
  const std::string service = call.arguments().TextOf("service");
  return service.empty() ? std::vector<std::string>() : std::vector{service};
}

absl::StatusOr<LogSources> SourcesOf(const Call& call, const control::Context& context,
                                     std::vector<std::string>* notes) {
  KEELSON_TRY_VALUE(app, call.App());
  if (!call.arguments().BoolOf("previous"))
    return control::FindLogSources(context, app, ServicesOf(call)).Get();
  KEELSON_TRY_VALUE(removed, control::FindPreviousLogSources(context, app, ServicesOf(call)).Get());
  for (const auto& [host, cause] : removed.silent_hosts)
    notes->push_back(absl::StrCat("The logs on ", host, " are missing: ", cause.message()));
  LogSources sources;
  for (const auto& container : removed.containers) sources.push_back(container.task);
  return sources;
}

std::string NameOfSource(const control::TaskLocation& task) {
  return TaskName(task.slot, task.host.name) + (task.removed ? " (removed)" : "");
}

std::string LinesJson(const LogSources& sources, std::span<const control::LogLine> lines) {
  return JsonList(lines.last(std::min(lines.size(), kShownLines)), [&sources](const auto& line) {
    return JsonObject()
        .Text("source", NameOfSource(sources[line.task]))
        .Text("time", line.entry.time)
        .Text("text", line.entry.text.substr(0, kMaxLineBytes))
        .SomeBool("cut", line.entry.text.size() > kMaxLineBytes)
        .Done();
  });
}

}  // namespace

Result LogsCall(Call& call) {
  const std::string search = absl::AsciiStrToLower(call.arguments().TextOf("search"));
  std::vector<std::string> notes;
  KEELSON_TRY_VALUE(context, call.Reading());
  KEELSON_TRY_VALUE(sources, SourcesOf(call, context, &notes));
  if (sources.size() > kMaxLogs) {
    notes.push_back(absl::StrCat("Only ", kMaxLogs, " of ", sources.size(),
                                 " containers are shown. Select a service, or use `kvctl logs`."));
    sources.resize(kMaxLogs);
  }
  const auto tail = static_cast<int64_t>(
      search.empty() || sources.empty() ? kShownLines : kSearchedLines / sources.size());
  KEELSON_TRY_VALUE(
      logs, control::ReadLogs(context, sources, {.tail = tail, .timeout = absl::Seconds(5)}).Get());
  for (const auto& [task, cause] : logs.missing)
    notes.push_back(
        absl::StrCat("The log of ", NameOfSource(sources[task]), " is missing: ", cause.message()));
  std::erase_if(logs.lines, [&search](const control::LogLine& line) {
    return !absl::StrContains(absl::AsciiStrToLower(line.entry.text), search);
  });
  return JsonObject()
      .Raw("lines", LinesJson(sources, logs.lines))
      .Int("tail", tail)
      .Uint("found", logs.lines.size())
      .Raw("notes", JsonList(notes, JsonString));
}

Result UsageCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(context, call.Reading());
  KEELSON_TRY_VALUE(history, control::ReadUsageHistory(context, app).Get());
  const auto sample_json = [](const engine::UsageSample& sample) {
    return JsonObject()
        .Text("service", sample.service)
        .Int("age", sample.age_seconds)
        .Raw("cpus", absl::StrCat(sample.cpus))
        .Int("memory", sample.memory)
        .Done();
  };
  const auto note_json = [](const auto& failure) {
    return JsonString(
        absl::StrCat("The usage on ", failure.first, " is missing: ", failure.second.message()));
  };
  return JsonObject()
      .Int("period", engine::UsageSample::kPeriodSeconds)
      .Raw("samples", JsonList(history.samples, sample_json))
      .Raw("notes", JsonList(history.failures, note_json));
}

Result ScaleCall(Call& call) {
  constexpr int64_t kMaxReplicas = 10'000;
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(count, call.Number("replicas", 0, kMaxReplicas));
  const control::Replicas replicas{{call.arguments().TextOf("service"), count}};
  KEELSON_TRY(control::Scale(call.backend().context, app, replicas).Get().status());
  return JsonObject();
}

Result RestartCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY(
      control::RestartServices(call.backend().context, app, ServicesOf(call)).Get().status());
  return JsonObject();
}

Result DowngradesCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(release, call.Number("release", 1));
  KEELSON_TRY_VALUE(preview, control::PreviewRollback(call.backend().context, app, release).Get());
  const auto json = [](const control::RollbackPreview::Downgrade& one) {
    return JsonObject()
        .Text("service", one.service)
        .Text("from", one.from)
        .Text("to", one.to)
        .Done();
  };
  return JsonObject().Raw("downgrades", JsonList(preview.downgrades, json));
}

Result RollBackCall(Call& call) {
  KEELSON_TRY_VALUE(app, call.App());
  KEELSON_TRY_VALUE(release, call.Number("release", 1));
  KEELSON_TRY(control::RollBack(call.backend().context, app, release).Get().status());
  return JsonObject();
}

}  // namespace keelson::kvctl::ui
