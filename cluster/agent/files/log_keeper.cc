#include "cluster/agent/files/log_keeper.h"

#include <utility>

#include "cluster/model/allocation.h"
#include "cluster/model/job_records.h"

namespace keelson::agent {

LogKeeper::LogKeeper(const Parts& parts, Options options)
    : parts_(parts),
      options_(std::move(options)),
      archive_(parts.disk, options_.directory, LogArchive::Limits()) {}

client::Future<Done> LogKeeper::Keep(engine::Container container, Ending ending) {
  constexpr engine::LogTailLimits kLimits{.lines = 2000, .bytes = size_t{1} << 20};
  auto slot = model::SlotId::Parse(container.Label(engine::kSlotLabel));
  if (!slot) co_return Done();
  if (container.Label(engine::kHashLabel) == model::kJobHash) {
    // The runs of a schedule share two slots, so that good runs do not push a failed one out.
    slot->service.name = container.Label(model::kScheduleLabel);
    slot->number = container.exit_code == 0 ? 1 : 2;
    if (slot->service.name.empty()) co_return Done();
  }
  KEELSON_AWAIT_RESULT(lines, parts_.link.Run(engine::ReadLogTail(container, kLimits)));
  // The engine cannot read the logs of some drivers.
  if (lines.ok() ? lines->empty() : engine::IsEngineError(lines.status())) co_return Done();
  const model::KeptLog log{
      .container = container.id,
      .slot = *slot,
      .allocation = model::AllocationId(container.Label(engine::kAllocationLabel)),
      .failed = ending == Ending::kFailed,
      .removed = options_.now()};
  auto add = [this, log, read = std::move(lines)] {
    return read.ok() ? archive_.Add(log, *read) : read.status();
  };
  KEELSON_AWAIT_RESULT(added, parts_.workers.Run(std::move(add)));
  if (!added.ok()) {
    options_.log.Warn("can't keep the log of a container", added.status(),
                      JsonObject().Text("container", log.allocation.str()));
  }
  co_return Done();
}

Background LogKeeper::PruneRegularly() {
  while (true) {
    const auto prune = [this, now = options_.now()] {
      archive_.Prune(now);
      return absl::OkStatus();
    };
    KEELSON_AWAIT(parts_.workers.Run(prune));
    KEELSON_AWAIT(parts_.loop.Sleep(absl::Minutes(10)));
  }
}

}  // namespace keelson::agent
