// The requests of the v2 API that wait for a change.
//
// A watcher with an index in the past first reads the store's history beside the loop. Once it has
// reached the newest revision, it is live and gets its events from the apply step.
//
// A response without `stream` has one event, and its client continues at the next index. If one
// revision has several events for it, the client gets the error 401 and reads the keys again.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "proto/keelson/v2.pb.h"
#include "server/budget/account.h"
#include "server/call/http.h"
#include "server/node/node.h"
#include "server/seams/beside.h"
#include "server/v2/keys_request.h"

namespace keelson::server::v2 {

// Loop thread only.
class Watchers final : private ApplyObserver {
 public:
  // An older index gets the error 401, because every poll reads the history since its index.
  static constexpr int64_t kMaxRevisionsBack = 100'000;

  // `node` outlives it.
  explicit Watchers(Node& node) : node_(node) { node.AddObserver(this); }
  virtual ~Watchers() { node_.RemoveObserver(this); }

  // Returns the id for Remove.
  uint64_t Add(const KeysRequest& request, const Caller& caller, AccountPtr account,
               std::shared_ptr<HttpReply> reply);
  // Does nothing for a watcher that has ended.
  void Remove(uint64_t id);
  size_t size() const { return watchers_.size(); }

 private:
  struct Watcher {
    std::string path;
    bool recursive = false;
    bool stream = false;
    int64_t next = 0;  // the first revision that it has not seen
    Caller caller;
    AccountPtr account;
    std::shared_ptr<HttpReply> reply;
    int64_t added_at = 0;  // the store's revision
    bool has_head = false;
    std::optional<v1::V2Event> held = {};  // its one event, until the revision is complete
  };

  void SendToLive(const std::vector<v1::V2Event>& events);
  std::vector<storage::KeyRange> BeginLongSlice(const LongSlice& slice) override;
  void OnPart(std::span<const storage::Change> changes) override;
  void BeginSlice(std::span<const storage::Change> changes) override;
  void EndSlice() override {}
  void OnDiscontinuity() override;
  void OnCutOff() override { OnDiscontinuity(); }

  void CatchUp(uint64_t id);
  std::vector<uint64_t> LiveWatchersOf(const v1::V2Event& event) const;
  void Send(uint64_t id, const v1::V2Event& event);
  // REQUIRES: Send has got whole revisions.
  void SendHeld();
  void EndWithHeld(uint64_t id);
  void ReportSeveralEvents(uint64_t id);
  void SendHead(Watcher& watcher);
  void End(uint64_t id);

  Node& node_;
  std::map<uint64_t, Watcher> watchers_;
  std::set<std::pair<std::string, uint64_t>> live_;  // by path
  std::vector<uint64_t> holding_;
  uint64_t last_id_ = 0;
  Lifetime lifetime_;
};

}  // namespace keelson::server::v2
