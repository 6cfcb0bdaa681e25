#include "cluster/model/cluster_view.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/utf8.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/host_health.h"
#include "cluster/model/task_output.h"

namespace keelson::model {
namespace {

bool IsEmpty(const Task& task) {
  return !task.allocation && !task.status && !task.has_endpoint && !task.unreadable;
}

std::optional<AppId> AppOf(const Task& task) {
  return task.slot() != nullptr ? std::optional(task.slot()->app()) : std::nullopt;
}

// Stores the record that `read` makes of `value`. An unreadable value leaves `out` as it is.
template <typename T, typename Read>
absl::Status Store(const std::string* value, Read read, std::optional<T>* out) {
  if (value == nullptr) {
    out->reset();
    return absl::OkStatus();
  }
  absl::StatusOr<T> record = read(*value);
  if (!record.ok()) return record.status();
  *out = *std::move(record);
  return absl::OkStatus();
}

template <typename Key, typename T, typename Read>
absl::Status StoreIn(std::map<Key, T>& map, const Key& key, const std::string* value, Read read) {
  std::optional<T> record;
  absl::Status status = Store(value, read, &record);
  if (record) map.insert_or_assign(key, *std::move(record));
  if (value == nullptr) map.erase(key);
  return status;
}

template <typename Read>
absl::Status StoreAllocation(const std::string* value, Read read, Task* task) {
  if (value == nullptr && task->allocation) {
    task->former = std::make_shared<const Allocation>(*std::move(task->allocation));
  }
  return Store(value, read, &task->allocation);
}

template <typename T>
void SetMember(std::set<T>& set, const T& member, bool is_member) {
  if (is_member) {
    set.insert(member);
  } else {
    set.erase(member);
  }
}

}  // namespace

const SlotId* Task::slot() const {
  if (allocation) return &allocation->slot;
  return status && status->slot ? &*status->slot : nullptr;
}

const ApplicationSpec* AppView::application() const {
  const auto found = desired ? releases.find(desired->release) : releases.end();
  return found != releases.end() ? &found->second.application : nullptr;
}

void ClusterView::Log(ChangeLog::Entry entry) {
  // A reader that misses more entries than this scans the whole view with less effort.
  constexpr size_t kMinEntries = 10000;
  changes_.Add(std::move(entry), kMinEntries + tasks_.size() / 4);
}

template <typename Change>
void ClusterView::ChangeTask(const TaskId& id, Change change) {
  const auto found = tasks_.try_emplace(id).first;
  const std::optional<AppId> before = AppOf(found->second);
  change(found->second);
  const std::optional<AppId> after = AppOf(found->second);
  if (before != after && before) {
    const auto index = by_app_.find(*before);
    KEELSON_CHECK(index != by_app_.end(), "each task with a slot is in the index");
    index->second.erase(id);
    if (index->second.empty()) by_app_.erase(index);
  }
  if (before != after && after) by_app_[*after].insert(id);
  if (IsEmpty(found->second)) tasks_.erase(found);
  Log(id);
  if (before) Log(*before);
  if (before != after && after) Log(*after);
}

std::vector<const ClusterView::Tasks::value_type*> ClusterView::TasksOf(const AppId& app) const {
  std::vector<const Tasks::value_type*> tasks;
  const auto ids = by_app_.find(app);
  if (ids == by_app_.end()) return tasks;
  tasks.reserve(ids->second.size());
  for (const TaskId& id : ids->second) {
    const auto found = tasks_.find(id);
    KEELSON_CHECK(found != tasks_.end(), "the index names only existing tasks");
    tasks.push_back(&*found);
  }
  return tasks;
}

std::vector<const ClusterView::Tasks::value_type*> ClusterView::TasksOn(
    const std::string& host) const {
  std::vector<const Tasks::value_type*> tasks;
  for (auto at = tasks_.lower_bound({host}); at != tasks_.end() && at->first.host == host; ++at) {
    tasks.push_back(&*at);
  }
  return tasks;
}

bool ClusterView::IsLive(const std::string& host) const {
  const auto found = hosts_.find(host);
  return found != hosts_.end() && found->second.live;
}

int64_t ClusterView::RevisionOf(const std::string& key) const {
  const auto found = revisions_.find(key);
  return found != revisions_.end() ? found->second : 0;
}

bool ClusterView::IsNew(const std::string& key, bool deleted, int64_t revision, From from) {
  if (from == From::kUnordered) return true;
  int64_t& known = revisions_[key];
  // The watch delivers the reader's own write a second time.
  if (revision < known || (revision == known && !deleted)) return false;
  known = revision;
  if (deleted && from == From::kWatch) revisions_.erase(key);
  revision_ = std::max(revision_, revision);
  return true;
}

void ClusterView::ApplyOwn(Allocation allocation, int64_t revision) {
  const TaskId id = allocation.task();
  const std::string key = AllocationKey(id);
  if (!IsNew(key, false, revision, From::kSelf)) return;
  unreadable_.erase(key);
  if (uses_endpoints_) with_allocation_.insert(id);
  ChangeTask(id, [&allocation](Task& task) {
    task.allocation = std::move(allocation);
    task.has_endpoint = true;
    task.unreadable = false;
  });
}

absl::Status ClusterView::Apply(const std::string& key, const std::string* value, int64_t revision,
                                From from) {
  if (!IsNew(key, value == nullptr, revision, from)) return absl::OkStatus();
  const std::optional<RecordKey> parsed = ParseKey(key);
  absl::Status status = parsed ? ApplyRecord(key, *parsed, value)
                               : records_.Apply(key, value, [this](const AppId& app) { Log(app); });
  if (const auto id = parsed ? std::nullopt : TaskOfOutputKey(key); id && tasks_.contains(*id)) {
    ChangeTask(*id, [&](Task& task) {
      if (task.status) RestoreOutput(records_, *id, &*task.status);
    });
  }
  if (status.ok()) {
    unreadable_.erase(key);
    return status;
  }
  return unreadable_[key] = absl::DataLossError(absl::StrCat(
             "cannot read the record ", key, ": ", status.message(),
             "; upgrade this program if a later version wrote it, or else correct the record"));
}

absl::Status ClusterView::ApplyRecord(const std::string& key, const RecordKey& parsed,
                                      const std::string* value) {
  switch (parsed.kind) {
    case RecordKind::kHostInfo:
    case RecordKind::kHostLive:
    case RecordKind::kHostSettings:
      return ApplyToHost(parsed, value);
    case RecordKind::kDesiredState:
    case RecordKind::kRolloutStatus:
    case RecordKind::kRelease:
    case RecordKind::kJob:
      return ApplyToApp(key, parsed, value);
    case RecordKind::kTaskStatus:
      return ApplyTaskStatus(parsed.task(), value);
    case RecordKind::kAllocation:
      return ApplyAllocation(parsed.task(), value);
    case RecordKind::kEndpoint:
      return ApplyEndpoint(parsed.task(), value);
    case RecordKind::kVolume:
      Log(ChangeLog::VolumeName{parsed.name});
      return resources_.ApplyVolume(parsed.name, value);
    case RecordKind::kPort:
      return ApplyPort(parsed.name, value);
    case RecordKind::kAddress:
      return resources_.ApplyAddress(parsed.number, value, [this](const AppId& app) { Log(app); });
    case RecordKind::kSubnet:
      if (value != nullptr) subnets_[parsed.number] = *value;
      if (value == nullptr) subnets_.erase(parsed.number);
      break;
    case RecordKind::kScheduler:
      scheduler_ = value != nullptr ? std::optional(*value) : std::nullopt;
      break;
    case RecordKind::kFileUsed:
    case RecordKind::kFilePart:
    case RecordKind::kRevokedKey:
      break;
  }
  return absl::OkStatus();
}

void ClusterView::SetAwaited(const std::string& host, bool awaited) {
  const auto found = hosts_.find(host);
  if (found == hosts_.end() || found->second.awaited == awaited) return;
  found->second.awaited = awaited;
  Log(ChangeLog::HostName{host});
}

absl::Status ClusterView::ApplyToHost(const RecordKey& key, const std::string* value) {
  Log(ChangeLog::HostName{key.host});
  HostView& host = hosts_[key.host];
  absl::Status status;
  if (key.kind == RecordKind::kHostInfo) status = Store(value, ReadHostInfo, &host.info);
  if (key.kind == RecordKind::kHostLive) host.live = value != nullptr;
  if (key.kind == RecordKind::kHostSettings) {
    std::optional<HostSettings> settings = host.settings;
    status = Store(value, ReadHostSettings, &settings);
    host.settings = settings.value_or(HostSettings());
  }
  SetMember(host.unreadable, key.kind, !status.ok());
  if (value == nullptr && !host.info && !host.live && host.settings == HostSettings() &&
      host.unreadable.empty()) {
    hosts_.erase(key.host);
  }
  UpdateIsolation(key.host);
  return status;
}

void ClusterView::UpdateIsolation(const std::string& changed) {
  const bool all_succeeded = with_failed_probes_.empty();
  const auto found = hosts_.find(changed);
  const auto failed = [](const auto& peer) { return !peer.second.ok; };
  SetMember(with_failed_probes_, changed,
            found != hosts_.end() && found->second.live && found->second.info &&
                (found->second.info->conditions.isolation ||
                 absl::c_any_of(found->second.info->conditions.peers, failed)));
  if (all_succeeded && with_failed_probes_.empty()) return;
  const std::map<std::string, Condition> isolated = IsolatedHosts(hosts_);
  for (auto& [name, host] : hosts_) {
    const auto blame = isolated.find(name);
    auto isolation = host.live && host.info ? host.info->conditions.isolation : std::nullopt;
    if (blame != isolated.end()) isolation = blame->second;
    if (std::exchange(host.isolation, isolation) != isolation) Log(ChangeLog::HostName{name});
  }
}

absl::Status ClusterView::ApplyToApp(const std::string& key, const RecordKey& parsed,
                                     const std::string* value) {
  Log(parsed.app);
  AppView& app = apps_[parsed.app];
  absl::Status status;
  if (value != nullptr && !(IsUtf8(key) && IsUtf8(*value))) {
    // A record that the scheduler derives from such text would never equal the stored one.
    status = absl::DataLossError("it is not UTF-8");
  } else if (parsed.kind == RecordKind::kDesiredState) {
    status = Store(value, ReadDesiredState, &app.desired);
  } else if (parsed.kind == RecordKind::kRolloutStatus) {
    status = Store(value, ReadRolloutStatus, &app.status);
  } else if (parsed.kind == RecordKind::kJob) {
    status = StoreIn(app.jobs, parsed.name, value, ReadJob);
  } else {
    status = StoreIn(app.releases, parsed.number, value, ReadRelease);
  }
  SetMember(app.unreadable, key, !status.ok());
  if (!app.desired && !app.status && app.releases.empty() && app.jobs.empty() &&
      app.unreadable.empty()) {
    apps_.erase(parsed.app);
  }
  return status;
}

absl::Status ClusterView::ApplyPort(const std::string& port, const std::string* value) {
  return resources_.ApplyPort(port, value, [this](const AppId& app) { Log(app); });
}

absl::Status ClusterView::ApplyAllocation(const TaskId& id, const std::string* value) {
  if (uses_endpoints_) SetMember(with_allocation_, id, value != nullptr);
  absl::Status status;
  ChangeTask(id, [&](Task& task) {
    const auto read = [&id](const std::string& json) { return ReadAllocation(json, id); };
    status = StoreAllocation(value, read, &task);
    task.unreadable = !status.ok();
  });
  return status;
}

absl::Status ClusterView::ApplyEndpoint(const TaskId& id, const std::string* value) {
  absl::Status status;
  if (!uses_endpoints_ || with_allocation_.contains(id)) {
    // No decision depends on this flag, so the change log does not need an entry.
    const auto found = tasks_.try_emplace(id).first;
    found->second.has_endpoint = value != nullptr;
    if (IsEmpty(found->second)) tasks_.erase(found);
    return status;
  }
  ChangeTask(id, [&](Task& task) {
    const auto read = [&id](const std::string& json) -> absl::StatusOr<Allocation> {
      const auto endpoint = ReadEndpoint(json, id);
      if (!endpoint.ok()) return endpoint.status();
      return endpoint->allocation();
    };
    status = StoreAllocation(value, read, &task);
    task.has_endpoint = value != nullptr;
    task.unreadable = !status.ok();
  });
  return status;
}

absl::Status ClusterView::ApplyTaskStatus(const TaskId& id, const std::string* value) {
  absl::Status status;
  ChangeTask(id, [&](Task& task) {
    const auto read = [&id](const std::string& json) { return ReadTaskStatus(json, id); };
    status = Store(value, read, &task.status);
    if (task.status) RestoreOutput(records_, id, &*task.status);
    // The container still exists, but nothing shows that it is ready.
    if (!status.ok() && task.status && task.status->ready()) {
      task.status->health = Health::kNotReady;
    }
  });
  return status;
}

}  // namespace keelson::model
