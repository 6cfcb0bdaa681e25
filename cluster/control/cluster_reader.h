// Reads hosts, applications and tasks from the store, all at one revision.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/cluster_view.h"

namespace keelson::control {

struct ClusterSnapshot {
  model::ClusterView view = {};
  bool restricted = false;      // The user has permissions for some applications only.
  std::set<AppId> hidden = {};  // See ClusterReader::IsHidden.
};

// For repeated reads. It remembers whether the user may read the whole cluster.
class ClusterReader {
 public:
  // A user with permissions for some applications only sees `app` and the permitted
  // applications. The read fails if that user may not see `app`.
  explicit ClusterReader(const Context& context, std::optional<AppId> app = std::nullopt)
      : context_(context), app_(std::move(app)) {}

  // Without a quorum, the view is that of one member. Reports each UnreadableRecord once,
  // unless it belongs to another application than `app`.
  // REQUIRES: the reader outlives the future, and no other read is in progress.
  Future<model::ClusterView> Read();

  // The same, but DataLoss if a record of `app` cannot be read.
  Future<model::ClusterView> ReadIntact();
  // Returns that error, or OK. The scheduler does not act on such an application.
  absl::Status CheckIntact(const model::ClusterView& view) const;

  // kApp is what ReadAppView returns, and needs `app`.
  enum class Extent { kApp, kCluster };
  // As Read, but always asks the store, and keeps the result as view().
  Future<Done> Load(Extent extent, client::ReadOptions options = {.stale_ok = true});
  // Adds `ranges` to view(), at its revision. REQUIRES: runs on the client's thread.
  Future<Done> Add(std::vector<client::KeyRange> ranges);
  // Keeps view() current, if it gets all events of ranges() after revision().
  void Apply(const client::WatchEvent& event);
  // Declares that all events up to `revision` have been applied.
  void set_revision(int64_t revision) { revision_ = revision; }
  // Adds the applications that a restricted user may read by now.
  Future<Done> AddPermittedApplications();
  const model::ClusterView& view() const { return view_; }
  const std::vector<client::KeyRange>& ranges() const { return ranges_; }

  // Returns a copy of view(), which is shared until the view changes.
  std::shared_ptr<const ClusterSnapshot> Snapshot();

  // The store's revision at the last read. Unlike ClusterView::revision(), it counts deletions.
  int64_t revision() const { return revision_; }
  // Whether the last Read has shown that the user may read only some applications.
  bool is_restricted() const { return restricted_; }
  // Whether the last view has tasks of `app`, but the user may not read its records.
  bool IsHidden(const AppId& app) const { return hidden_.contains(app); }

 private:
  Future<Done> ReadAll();
  Future<Done> ReadApp();
  Future<Done> ReadRange(client::KeyRange range);
  Future<Done> ReadCachedRange(client::KeyRange range);
  void Apply(const client::KeyValue& pair);
  void ReportUnreadable(const std::string& key, const absl::Status& cause);
  Future<Done> ReadAllocations();

  const Context& context_;
  const std::optional<AppId> app_;
  bool restricted_ = false;         // the user may not read allocations
  std::set<std::string> reported_;  // keys of unreadable records
  std::set<AppId> hidden_;
  std::set<AppId> permitted_;  // Those that AddPermittedApplications has added.
  client::CallOptions call_ = {.read = {.stale_ok = true}};
  std::vector<client::KeyRange> ranges_;
  model::ClusterView view_;  // of the read in progress
  int64_t revision_ = 0;     // of the read in progress; 0 before its first response
  std::shared_ptr<const ClusterSnapshot> snapshot_;  // Null if view_ has changed since.
};

Future<model::ClusterView> ReadCluster(const Context& context,
                                       std::optional<AppId> app = std::nullopt);

// Reads the hosts, settings, volumes and mirrors, and the records, tasks, ports and routes of
// `app`.
Future<model::ClusterView> ReadAppView(const Context& context, AppId app);

// Returns how current the store's responses are. They are not linearizable without a quorum.
Future<client::Freshness> ReadFreshness(const Context& context);

// Returns the release that `app` should run, or null if there is none.
const model::Release* DesiredRelease(const model::ClusterView& view, const AppId& app);

// Returns the rollout status of `app`, or null if the scheduler has not written one.
const model::RolloutStatus* FindRolloutStatus(const model::ClusterView& view, const AppId& app);

// Returns the error for a record of an application that cannot be read. `cause` names its key.
absl::Status UnreadableApplication(const AppId& app, const absl::Status& cause);

}  // namespace keelson::control
