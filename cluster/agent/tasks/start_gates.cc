#include "cluster/agent/tasks/start_gates.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/tasks/exclusive_locks.h"

namespace keelson::agent {

bool NeedsGate(const model::Allocation& allocation, const std::vector<model::DataMount>& data) {
  const model::ServiceSpec& spec = *allocation.spec;
  const bool engine_restarts = RestartOf(spec).mode != model::Restart::Mode::kNo &&
                               !HasTimedRestarts(spec) && !IsExclusive(allocation);
  return engine_restarts && !allocation.slot.is_global() && !allocation.is_job() &&
         absl::c_any_of(data, [](const model::DataMount& mount) { return !mount.ephemeral; });
}

bool NamesGate(std::string_view error) {
  return error.find(absl::StrCat("/logs/", kGatesFolder, "/")) != std::string_view::npos;
}

StartGates::StartGates(Disk& disk, const std::string& data_directory, const std::string& memory)
    : disk_(disk),
      links_(absl::StrCat(data_directory, "/logs/", kGatesFolder)),
      targets_(absl::StrCat(memory, "/", kGatesFolder)) {}

model::MountSpec StartGates::MountOf(const model::AllocationId& id) const {
  model::MountSpec mount{.type = model::MountType::kBind,
                         .source = absl::StrCat(links_, "/", id.str()),
                         .target = "/.keelson-gate",
                         .read_only = true};
  // A label selects the older form of a bind mount. The engine creates the source only for that.
  mount.bind.selinux = "z";
  return mount;
}

void StartGates::Open(const model::AllocationId& id) const {
  const std::string target = absl::StrCat(targets_, "/", id.str());
  if (!disk_.MakeDirectory(target, {.mode = 0755}).ok()) return Remove(id);
  // The link is written each time, because --run-dir may have changed.
  const std::string link = MountOf(id).source;
  const std::string next = link + ".next";
  disk_.RemoveAll(next);
  if (!disk_.MakeLink(next, target, {}).ok() || disk_.Rename(next, link).ok()) return;
  // The engine has created a directory in its place.
  disk_.RemoveAll(link);
  disk_.Rename(next, link).IgnoreError();
}

void StartGates::Remove(const model::AllocationId& id) const {
  disk_.RemoveAll(MountOf(id).source);
}

void StartGates::RetainOnly(const Allocations& allocations) const {
  for (const std::string& directory : {links_, targets_}) {
    for (const std::string& name : disk_.List(directory)) {
      const auto id = model::AllocationId::Parse(name);
      if (!id || !allocations.contains(*id)) disk_.RemoveAll(absl::StrCat(directory, "/", name));
    }
  }
}

}  // namespace keelson::agent
