// Reads and writes of single nodes, closed or open loop, counted as kvbench counts them.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bench/kvbench/keyspace.h"
#include "bench/kvbench/options.h"
#include "bench/kvbench/poller.h"
#include "bench/kvbench/stats.h"
#include "bench/zkbench/session.h"

namespace keelson::zkbench {

enum class Operation {
  kCreate,  // the nodes, one after the other
  kSet,
  kMulti,     // sets of kMultiSize nodes
  kGet,       // what the server has
  kSyncedGet  // after a sync: as new as ZooKeeper can promise
};

class Load : public kvbench::Actor {
 public:
  // All outlive it. `stats->window` is set before the first Step.
  Load(const kvbench::Options& options, Operation operation, kvbench::Poller* poller,
       kvbench::RunStats* stats);

  // Returns once all sessions are there.
  void Connect(kvbench::Poller& poller);

  // Gives the number of the next node to write instead of a random one; none: not now.
  void set_next_node(std::function<std::optional<uint64_t>()> next) {
    next_node_ = std::move(next);
  }

  void Step(int64_t now) override;
  int64_t NextWake() const override;
  bool Done() const override { return done_; }

 private:
  static constexpr size_t kMultiSize = 5;

  struct Slot {
    Load* load = nullptr;
    Session* session = nullptr;
    bool active = false;
    int64_t intended = 0;
    int64_t rests_until = 0;  // after an error
    std::array<zoo_op_result_t, kMultiSize> results{};
  };

  static void OnSet(int code, const Stat*, const void* slot);
  static void OnGet(int code, const char*, int, const Stat*, const void* slot);
  static void OnCreated(int code, const char*, const void* slot);

  bool MayIssue(int64_t now) const;
  bool Issue(Slot& slot, int64_t intended);
  int Call(Slot& slot, const std::string& path);
  int CallMulti(Slot& slot, std::string_view value);
  void Finish(Slot& slot, int code);
  kvbench::OpKind kind() const;

  const kvbench::Options& options_;
  const Operation operation_;
  kvbench::RunStats* const stats_;
  kvbench::KeySpace keys_;
  kvbench::ValueSource values_;
  std::function<std::optional<uint64_t>()> next_node_;
  std::vector<std::unique_ptr<Session>> sessions_;
  std::vector<Slot> slots_;
  uint64_t issued_ = 0;
  uint64_t active_ = 0;
  int64_t next_due_ = 0;  // open loop
  bool done_ = false;
};

// The path of a key.
std::string PathOf(std::string_view key);

}  // namespace keelson::zkbench
