#include "bench/hosts/followers.h"

#include <algorithm>
#include <future>
#include <limits>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/check.h"
#include "base/json.h"
#include "bench/hosts/connection.h"
#include "cluster/model/keys.h"
#include "cluster/model/task_status.h"

namespace keelson::bench {

Followers::Followers(const std::vector<std::string>& endpoints, size_t count) {
  constexpr double kBeginningPerSecond = 200;
  for (size_t i = 0; i < count; ++i) {
    clients_.push_back(Connect(endpoints, i, loop_));
    followers_.push_back(std::make_unique<agent::ViewCache>(
        *clients_.back(), absl::StrCat("follower", i), [this] { ++told_; }));
    loop_->After(absl::Seconds(static_cast<double>(i) / kBeginningPerSecond),
                 [follower = followers_.back().get()] { follower->Start(); });
  }
}

std::string Followers::Figures() {
  std::promise<std::string> figures;
  loop_->Post([this, &figures] {
    int64_t complete = 0;
    int64_t revision = std::numeric_limits<int64_t>::max();
    for (const auto& follower : followers_) {
      complete += follower->is_complete() ? 1 : 0;
      revision = std::min(revision, follower->view().revision());
    }
    figures.set_value(
        JsonObject().Int("complete", complete).Int("revision", revision).Int("told", told_).Done());
  });
  return figures.get_future().get();
}

Changes::Changes(const std::vector<std::string>& endpoints, size_t count, size_t per_second)
    : client_(Connect(endpoints, 0, loop_)) {
  for (size_t i = 0; i < count; ++i) {
    const double due = static_cast<double>(i) / static_cast<double>(per_second);
    loop_->After(absl::Seconds(due), [this, i] { Change(i); });
  }
}

void Changes::Change(size_t number) {
  constexpr size_t kContainers = 1000;
  const std::string name = absl::StrCat("shop-web-", number % kContainers, "-1");
  const model::TaskStatus state{
      .slot =
          model::SlotId{{model::AppId("shop"), "web"}, static_cast<int64_t>(number % kContainers)},
      .phase = model::Phase::kRunning,
      .running = true,
      .health = number % 2 == 0 ? model::Health::kReady : model::Health::kNotReady,
      .address = "10.210.1.2",
      .container = std::string(64, 'c'),
      .image = absl::StrCat("sha256:", std::string(64, 'a')),
      .since = absl::ToUnixMillis(absl::Now())};
  client_->kv()
      .PutAsync(model::TaskStatusKey({absl::StrCat("h", number % 100), model::AllocationId(name)}),
                model::ToJson(state))
      .Then([this](const absl::StatusOr<client::PutResult>& result) {
        KEELSON_CHECK(result.ok(), "the store takes a state");
        ++stored_;
        revision_ = std::max(revision_, result->header.revision);
      });
}

std::string Changes::Figures() {
  std::promise<std::string> figures;
  loop_->Post([this, &figures] {
    figures.set_value(JsonObject().Int("stored", stored_).Int("revision", revision_).Done());
  });
  return figures.get_future().get();
}

}  // namespace keelson::bench
