#include "cluster/control/cluster_reader.h"

#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "client/keelson/range_reader.h"
#include "cluster/control/app_ranges.h"
#include "cluster/control/range_cache.h"
#include "cluster/control/stand_ins.h"
#include "cluster/model/keys.h"

namespace keelson::control {

using client::KeyRange;

namespace {

// The store leaves out the keys that the user may not read.
Future<std::set<AppId>> ReadPermittedNames(const Context& context, int64_t revision,
                                           client::CallOptions call) {
  std::set<AppId> apps;
  client::RangeReader reader(context.client.kv(),
                             KeyRange::Glob(model::DesiredStateKey(AppId("*"))),
                             {.revision = revision, .keys_only = true}, call);
  while (!reader.done()) {
    KEELSON_AWAIT_RESULT(page, reader.NextAsync());
    // The user has no application, or the member is of release 8a4b631 and knows no patterns.
    if (absl::IsPermissionDenied(page.status()) || absl::IsInvalidArgument(page.status())) break;
    if (!page.ok()) co_return page.status();
    for (const client::KeyValue& pair : *page) {
      if (const auto key = model::ParseKey(pair.key)) apps.insert(key->app);
    }
  }
  co_return std::move(apps);
}

}  // namespace

void ClusterReader::ReportUnreadable(const std::string& key, const absl::Status& cause) {
  const bool is_of_other_app =
      app_ && key.starts_with(cluster_keys::kApps) && !key.starts_with(model::AppPrefix(*app_));
  if (!is_of_other_app && reported_.insert(key).second) context_.Report(UnreadableRecord{cause});
}

void ClusterReader::Apply(const client::KeyValue& pair) {
  snapshot_ = nullptr;
  const absl::Status applied = ApplyWithStandIns(pair.key, &pair.value, pair.mod_revision, &view_);
  if (!applied.ok()) ReportUnreadable(pair.key, applied);
}

void ClusterReader::Apply(const client::WatchEvent& event) {
  if (event.type == client::WatchEvent::Type::kPut) return Apply(event.kv);
  snapshot_ = nullptr;
  ApplyWithStandIns(event.kv.key, nullptr, event.kv.mod_revision, &view_).IgnoreError();
}

Future<Done> ClusterReader::ReadRange(KeyRange range) {
  client::RangeReader reader(context_.client.kv(), range, {.revision = revision_}, call_);
  while (!reader.done()) {
    KEELSON_AWAIT_VALUE(page, reader.NextAsync());
    for (const client::KeyValue& pair : page) Apply(pair);
  }
  KEELSON_CHECK(revision_ == 0 || revision_ == reader.revision(), "a view has one revision");
  ranges_.push_back(range);
  revision_ = reader.revision();
  co_return Done();
}

Future<Done> ClusterReader::ReadCachedRange(KeyRange range) {
  KEELSON_CHECK(revision_ != 0, "an earlier read has fixed the revision");
  KEELSON_AWAIT_VALUE(pairs, context_.cache->Read(context_.client.kv(), range, revision_, call_));
  for (const client::KeyValue& pair : pairs) Apply(pair);
  ranges_.push_back(range);
  co_return Done();
}

Future<Done> ClusterReader::ReadAllocations() {
  if (!restricted_) {
    KEELSON_AWAIT_RESULT(all, ReadRange(KeyRange::Prefix(cluster_keys::kAllocations)));
    if (all.ok()) KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(cluster_keys::kResources)));
    if (!absl::IsPermissionDenied(all.status())) co_return all;
    restricted_ = true;
  }
  view_.UseEndpoints();
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(cluster_keys::kPlaces)));
  co_return Done();
}

Future<Done> ClusterReader::AddPermittedApplications() {
  KEELSON_AWAIT_VALUE(apps, ReadPermittedNames(context_, revision_, call_));
  hidden_.clear();
  if (app_) apps.insert(*app_);
  for (const auto& [id, task] : view_.tasks()) {
    if (task.slot() != nullptr) apps.insert(task.slot()->app());
  }
  for (const AppId& app : apps) {
    if (permitted_.contains(app)) continue;
    KEELSON_AWAIT_RESULT(read, ReadRange(KeyRange::Prefix(model::AppPrefix(app))));
    if (!read.ok() && (app == app_ || !absl::IsPermissionDenied(read.status()))) co_return read;
    (read.ok() ? permitted_ : hidden_).insert(app);
  }
  co_return Done();
}

Future<model::ClusterView> ClusterReader::Read() {
  // For an application that the snapshot lacks, only the store knows whether it is forbidden.
  if (context_.snapshot != nullptr &&
      (!app_ || !context_.snapshot->restricted || context_.snapshot->view.apps().contains(*app_))) {
    restricted_ = context_.snapshot->restricted;
    hidden_ = context_.snapshot->hidden;
    for (const auto& [key, cause] : context_.snapshot->view.unreadable())
      ReportUnreadable(key, cause);
    co_return context_.snapshot->view;
  }
  KEELSON_AWAIT_OK(Load(Extent::kCluster));
  co_return std::move(view_);
}

Future<Done> ClusterReader::Load(Extent extent, client::ReadOptions options) {
  view_ = model::ClusterView();
  revision_ = 0;
  ranges_.clear();
  permitted_.clear();
  snapshot_ = nullptr;
  call_.read = options;
  return extent == Extent::kApp ? ReadApp() : ReadAll();
}

Future<Done> ClusterReader::Add(std::vector<KeyRange> ranges) {
  std::vector<Future<Done>> reads;
  reads.reserve(ranges.size());
  for (const KeyRange& range : ranges)
    reads.push_back(context_.cache ? ReadCachedRange(range) : ReadRange(range));
  absl::Status status;
  for (Future<Done>& read : reads) {
    KEELSON_AWAIT_RESULT(done, std::move(read));
    status.Update(done.status());
  }
  if (!status.ok()) co_return status;
  co_return Done();
}

Future<Done> ClusterReader::ReadApp() {
  const AppId& app = app_.value();
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(model::AppPrefix(app))));
  KEELSON_AWAIT_RESULT(tasks, ReadRange(TaskRange(cluster_keys::kAllocations, app)));
  std::vector<KeyRange> ranges = RangesAround(view_, app);
  if (absl::IsPermissionDenied(tasks.status())) {
    view_.UseEndpoints();
    ranges.push_back(TaskRange(cluster_keys::kPlaces, app));
  } else if (!tasks.ok() && !absl::IsInvalidArgument(tasks.status())) {
    co_return tasks;
  }
  KEELSON_AWAIT_RESULT(rest, Add(std::move(ranges)));
  if (!absl::IsInvalidArgument(tasks.status()) && !absl::IsInvalidArgument(rest.status()))
    co_return rest;
  // Members of release 8a4b631 know no patterns, and any of the reads may have reached one.
  KEELSON_AWAIT_RESULT(all, Load(Extent::kCluster, call_.read));
  co_return all;
}

std::shared_ptr<const ClusterSnapshot> ClusterReader::Snapshot() {
  if (snapshot_ == nullptr)
    snapshot_ =
        std::make_shared<const ClusterSnapshot>(ClusterSnapshot{view_, restricted_, hidden_});
  return snapshot_;
}

Future<model::ClusterView> ClusterReader::ReadIntact() {
  KEELSON_CHECK(app_.has_value(), "only the records of an application must be intact");
  KEELSON_AWAIT_VALUE(view, Read());
  if (absl::Status intact = CheckIntact(view); !intact.ok()) co_return intact;
  co_return std::move(view);
}

absl::Status ClusterReader::CheckIntact(const model::ClusterView& view) const {
  const auto found = app_ ? view.apps().find(*app_) : view.apps().end();
  if (found == view.apps().end() || found->second.unreadable.empty()) return absl::OkStatus();
  return UnreadableApplication(found->first,
                               view.unreadable().at(*found->second.unreadable.begin()));
}

// AppPermissions() grants access to the same ranges.
Future<Done> ClusterReader::ReadAll() {
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Key(cluster_keys::kScheduler)));
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(cluster_keys::kHosts)));
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(cluster_keys::kSettings)));
  KEELSON_AWAIT_OK(ReadRange(KeyRange::Prefix(cluster_keys::kSubnets)));
  KEELSON_AWAIT_OK(ReadAllocations());
  KEELSON_AWAIT_OK(restricted_ ? AddPermittedApplications()
                               : ReadRange(KeyRange::Prefix(cluster_keys::kApps)));
  co_return Done();
}

Future<model::ClusterView> ReadCluster(const Context& context, std::optional<AppId> app) {
  ClusterReader reader(context, std::move(app));
  KEELSON_AWAIT_RESULT(view, reader.Read());
  co_return std::move(view);
}

Future<model::ClusterView> ReadAppView(const Context& context, AppId app) {
  ClusterReader reader(context, std::move(app));
  KEELSON_AWAIT_OK(reader.Load(ClusterReader::Extent::kApp));
  co_return reader.view();
}

Future<client::Freshness> ReadFreshness(const Context& context) {
  KEELSON_AWAIT_VALUE(
      read, context.client.kv().GetAsync(KeyRange::Key(cluster_keys::kScheduler),
                                         {.count_only = true}, {.read = {.stale_ok = true}}));
  co_return read.freshness;
}

const model::Release* DesiredRelease(const model::ClusterView& view, const AppId& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return nullptr;
  const auto release = found->second.releases.find(found->second.desired->release);
  return release != found->second.releases.end() ? &release->second : nullptr;
}

const model::RolloutStatus* FindRolloutStatus(const model::ClusterView& view, const AppId& app) {
  const auto found = view.apps().find(app);
  return found != view.apps().end() && found->second.status ? &*found->second.status : nullptr;
}

absl::Status UnreadableApplication(const AppId& app, const absl::Status& cause) {
  return Refused(absl::DataLossError(
      absl::StrCat("a record of ", app.str(), " cannot be read: ", cause.message(),
                   "; upgrade kvctl, or delete the record with `kvctl del KEY`")));
}

}  // namespace keelson::control
