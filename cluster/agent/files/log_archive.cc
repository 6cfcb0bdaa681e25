#include "cluster/agent/files/log_archive.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"
#include "cluster/agent/tasks/start_gates.h"

namespace keelson::agent {
namespace {

bool IsSelected(const engine::LogLine& line, const engine::LogQuery& query) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, ToAbsl(line.time), &time, nullptr)) return true;
  return time >= absl::FromUnixSeconds(query.since);
}

}  // namespace

absl::Status LogArchive::Add(model::KeptLog log, const std::deque<engine::LogRecord>& lines) {
  std::string text;
  for (const engine::LogRecord& line : lines) {
    absl::StrAppend(&text, line.time, line.error ? " e " : " o ", line.text, "\n");
  }
  log.bytes = static_cast<int64_t>(text.size());
  absl::Status status;
  {
    const std::lock_guard lock(mutex_);
    status = disk_.MakeDirectory(directory_, {.mode = 0700});
    if (status.ok()) status = disk_.WriteUnsynced(PathOf(log.container + ".log"), text);
    if (status.ok()) status = disk_.WriteUnsynced(PathOf(log.container + ".json"), ToJson(log));
  }
  Prune(log.removed);
  return status;
}

void LogArchive::Prune(model::Millis now) {
  const std::lock_guard lock(mutex_);
  std::set<std::string> retained = {kGatesFolder};
  std::map<model::SlotId, int> by_slot;
  int count = 0;
  int64_t bytes = 0;
  for (const model::KeptLog& log : List()) {
    if (++by_slot[log.slot] > limits_.logs_per_slot) continue;
    bytes += log.bytes;
    const bool expired = absl::Milliseconds(now - log.removed) > limits_.age;
    if (expired || ++count > limits_.logs || bytes > limits_.bytes) break;
    retained.insert({log.container + ".json", log.container + ".log"});
  }
  for (const std::string& name : disk_.List(directory_)) {
    if (!retained.contains(name)) disk_.RemoveAll(PathOf(name));
  }
}

std::vector<model::KeptLog> LogArchive::List() const {
  std::vector<model::KeptLog> logs;
  for (const std::string& name : disk_.List(directory_)) {
    if (!name.ends_with(".json")) continue;
    const auto log = model::ReadKeptLog(disk_.Read(PathOf(name)).value_or(""));
    if (log.ok() && name == log->container + ".json") logs.push_back(*log);
  }
  std::sort(logs.begin(), logs.end(), [](const model::KeptLog& a, const model::KeptLog& b) {
    return std::tie(a.removed, a.container) > std::tie(b.removed, b.container);
  });
  return logs;
}

absl::Status LogArchive::Read(const model::KeptLog& log, const engine::LogQuery& query,
                              const engine::LogLineSink& sink) const {
  constexpr size_t kMarkBytes = 3;  // " o "
  const auto text = disk_.Read(PathOf(log.container + ".log"));
  if (!text.ok()) return text.status();
  std::deque<engine::LogLine> lines;
  for (const absl::string_view stored : absl::StrSplit(*text, '\n')) {
    const std::string_view line(stored.data(), stored.size());
    const size_t mark = line.find(' ');
    if (mark == std::string_view::npos || line.size() < mark + kMarkBytes) continue;
    lines.push_back({line.substr(0, mark), line.substr(mark + kMarkBytes), line[mark + 1] == 'e'});
    if (query.tail > 0 && std::ssize(lines) > query.tail) lines.pop_front();
  }
  for (const engine::LogLine& line : lines) {
    if (IsSelected(line, query) && !sink(line)) break;
  }
  return absl::OkStatus();
}

}  // namespace keelson::agent
