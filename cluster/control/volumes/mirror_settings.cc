#include "cluster/control/volumes/mirror_settings.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/status.h"

namespace keelson::control {
namespace {

std::vector<const model::Mirror*> UsedMirrorsOf(const model::ClusterView& view, const AppId& app) {
  std::vector<const model::Mirror*> mirrors;
  for (const auto& [key, mirror] : view.records().Of<model::Mirror>()) {
    if (mirror.app == app && !VolumesOfMirror(view, key.name).empty()) mirrors.push_back(&mirror);
  }
  return mirrors;
}

std::optional<std::string> LackOfRoom(const model::ClusterView& view, const std::string& host,
                                      int64_t bytes) {
  const model::MirrorHost* const report = FindMirrorHost(view, host);
  if (report == nullptr || report->free_bytes >= bytes) return std::nullopt;
  return absl::StrCat("it has ", mirror::SizeText(report->free_bytes), " available, and needs ",
                      mirror::SizeText(bytes), "; free space, or set a smaller `x-size`");
}

absl::Status CheckTwoHosts(const model::ClusterView& view, int64_t bytes) {
  std::map<std::string, std::vector<std::string>> hosts_by_problem;
  int able = 0;
  for (const auto& [name, host] : view.hosts()) {
    auto problem = host.live ? MirroringProblemOf(view, name) : "it is lost";
    if (!problem) problem = LackOfRoom(view, name, bytes);
    if (problem) hosts_by_problem[*problem].push_back(name);
    if (!problem && ++able == 2) return absl::OkStatus();
  }
  std::string text =
      absl::StrCat("two copies need two hosts that can mirror, and the cluster has ", able);
  for (const auto& [problem, hosts] : hosts_by_problem)
    absl::StrAppend(&text, "\n  ", absl::StrJoin(hosts, ", "), ": ", problem);
  return absl::FailedPreconditionError(text);
}

// A global service has a volume of that name on every host, which would hide the mirrored one.
absl::Status CheckGlobalUsers(const model::ApplicationSpec& application) {
  std::map<std::string, std::string> of_global;
  std::set<std::string> mirrored;
  for (const auto& [name, spec] : application.services) {
    for (const model::DataMount& mount :
         model::DataOf({{application.name, name}, 1}, *spec, application.volumes)) {
      if (IsGlobal(*spec)) of_global[mount.name] = name;
      if (!IsGlobal(*spec) && CanBeMirrored(mount, application.volumes))
        mirrored.insert(mount.name);
    }
  }
  for (const auto& [volume, service] : of_global) {
    if (!mirrored.contains(volume)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        volume, " cannot have two copies, because the global service ", service,
        " mounts it on every host; give that service another volume, or use --copies 1"));
  }
  return absl::OkStatus();
}

}  // namespace

Future<int64_t> ReadDefaultCopies(const Context& context) {
  const client::GetOptions options;
  const client::CallOptions call{.read = {.stale_ok = true}};
  const auto key = client::KeyRange::Key(model::kDefaultCopiesKey);
  KEELSON_AWAIT_VALUE(read, context.client.kv().GetAsync(key, options, call));
  if (read.kvs.empty() || read.kvs[0].value == "1") co_return 1;
  if (read.kvs[0].value == "2") co_return 2;
  co_return Refused(
      absl::DataLossError("the cluster's number of copies is neither 1 nor 2; set it with `kvctl "
                          "volume default-copies`"));
}

Future<Done> SetDefaultCopies(const Context& context, int64_t count) {
  if (count == 2) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context));
    if (absl::Status able = CheckTwoHosts(view, 0); !able.ok()) co_return Refused(able);
  }
  const std::string value = absl::StrCat(count);
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(model::kDefaultCopiesKey, value));
  co_return Done();
}

Future<Done> ResolveCopies(const Context& context, const model::ClusterView& view,
                           compose::Package* package) {
  const AppId& app = package->application.name;
  const auto found = view.apps().find(app);
  if (!package->copies && found != view.apps().end() && found->second.desired)
    package->copies = found->second.desired->copies;
  // `kvctl down` deletes the desired state, and keeps the volumes.
  const std::vector<const model::Mirror*> mirrors = UsedMirrorsOf(view, app);
  if (!package->copies && !mirrors.empty()) package->copies = 2;
  if (package->copies == 2 && !package->mirror_bytes && !mirrors.empty())
    package->mirror_bytes = mirrors.front()->bytes;
  if (package->copies) co_return Done();
  KEELSON_AWAIT_VALUE(count, ReadDefaultCopies(context));
  if (count == 2) package->copies = count;
  co_return Done();
}

absl::Status CheckCopies(const model::ClusterView& view, const compose::Package& package) {
  if (package.copies != 2) return absl::OkStatus();
  const int64_t bytes = package.mirror_bytes.value_or(model::kDefaultMirrorBytes);
  const std::vector<const model::Mirror*> mirrors = UsedMirrorsOf(view, package.application.name);
  absl::Status status = CheckGlobalUsers(package.application);
  if (mirrors.empty()) status.Update(CheckTwoHosts(view, bytes));
  for (const model::Mirror* const mirror : mirrors) {
    for (const std::string& host : {mirror->primary, mirror->copy.value_or(mirror->primary)}) {
      if (const auto lack = LackOfRoom(view, host, bytes - mirror->bytes))
        status.Update(absl::FailedPreconditionError(
            absl::StrCat("the volumes cannot grow on ", host, ": ", *lack)));
    }
  }
  if (view.scheduler() && FindMirrorHost(view, *view.scheduler()) == nullptr) {
    status.Update(absl::FailedPreconditionError(absl::StrCat(
        "the scheduler on ", *view.scheduler(), " is too old for copies; upgrade all managers")));
  }
  return status.ok() ? status : Refused(status);
}

std::vector<std::string> CopyNoticesOf(const model::ClusterView& view, const AppId& app) {
  std::vector<std::string> notices;
  for (const mirror::Warning& warning : mirror::WarningsIn(view)) {
    if (warning.app == app) notices.push_back(absl::StrCat(warning.text, ". ", warning.advice));
  }
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return notices;
  const model::DesiredState& desired = *found->second.desired;
  if (desired.mirror_bytes && desired.copies != 2)
    notices.emplace_back("x-size has no effect. Only volumes with two copies have a size.");
  for (const model::Mirror* const mirror : UsedMirrorsOf(view, app)) {
    if (desired.mirror_bytes.value_or(mirror->bytes) >= mirror->bytes) continue;
    notices.push_back(absl::StrCat("the volumes keep their size of ",
                                   mirror::SizeText(mirror->bytes),
                                   ". To shrink them, convert them to one copy and back."));
  }
  return notices;
}

Future<Done> WaitForCopies(const Context& context, AppId app, CopyProgress progress) {
  ClusterWatch watch(context, app);
  watch.Widen();  // Other applications may use the volumes.
  const auto mirrored = [&app](const model::ClusterView& view) {
    return status::Mirrored(view, app);
  };
  KEELSON_AWAIT_OK(watch.WaitFor(mirrored, {std::move(progress)}));
  co_return Done();
}

}  // namespace keelson::control
