// The record of what callers did: one line of JSON for each call, written when it ends.
//
//   {"ts":"2026-12-20T10:00:00.000123Z","who":"ann","proof":"token","from":"10.0.0.7:4711",
//    "method":"/etcdserverpb.KV/Put","key":"/a","allowed":true,"code":"OK"}
//
// README.md, "The record of calls", explains the members.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/api/audited_call.h"
#include "server/call/call.h"
#include "server/seams/seams.h"

namespace keelson::server {

class Methods;

// Loop thread only.
class Audit {
 public:
  // Which calls are recorded. Each kind includes those before it.
  enum class Calls { kDenied, kChanges, kAll };

  struct Who {
    std::string name = {};        // "": nobody was recognised
    std::string_view proof = {};  // by what: "token", "certificate"
  };
  struct World {
    Loop& loop;
    std::function<int64_t()> now_micros;  // since 1970
    std::function<Who(const CallContext&)> who;
    std::function<void(std::string_view lines)> write;  // whole lines; it must not wait
  };

  // Lines are gathered for so long, or until there are so many bytes, and written together.
  static constexpr Duration kGather = std::chrono::milliseconds(10);
  static constexpr size_t kGatherBytes = 256 << 10;

  Audit(World world, Calls calls) : world_(std::move(world)), calls_(calls) {}
  ~Audit();  // writes what was gathered
  Audit(const Audit&) = delete;
  Audit& operator=(const Audit&) = delete;

  // Records the calls of all methods that `methods` has now, and outlives them.
  void Extend(Methods& methods);

  // Records a request of a protocol that has no methods.
  void Record(const AuditedCall& call);

  // What follows is for the calls around calls (recorded_call.h).

  struct Entry {
    std::string_view method;
    std::string_view peer;
    const Who& who;
    std::string_view names;  // what the request named, as members of a JSON object
    const absl::Status& status;
    bool changes = false;
  };
  // Writes the line of a call, if such calls are recorded.
  void Record(const Entry& entry);
  // Whether every call that changes something, or none, is recorded whatever becomes of it.
  bool IsRecorded(bool changes) const;
  Who WhoIs(const CallContext& context) const { return world_.who(context); }

 private:
  void AppendTime();
  void WriteOut();

  const World world_;
  const Calls calls_;
  std::string lines_;
  Loop::TimerId timer_ = 0;
  int64_t second_ = -1;  // since 1970; `second_text_` is its text
  std::string second_text_;
};

// Whether a call ended so because its caller was not recognised, or may not do that.
bool IsDenial(const absl::Status& status);

}  // namespace keelson::server
