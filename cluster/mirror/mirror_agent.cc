#include "cluster/mirror/mirror_agent.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/mirror/saved_mirrors.h"

namespace keelson::mirror {
namespace {

// A member of the store often dies together with a copy. With these reads the client has turned to
// another member by the time that DRBD suspends writes for the fence.
Background ProbeStore(const Context& context, const Replicas& replicas) {
  const auto key = client::KeyRange::Key(cluster_keys::kScheduler);
  const client::GetOptions options{.count_only = true};
  const client::CallOptions call{.timeout = absl::Seconds(2)};
  const auto is_mounted = [](const auto& entry) { return entry.second->contents() != nullptr; };
  while (true) {
    KEELSON_AWAIT(context.loop().Sleep(absl::Milliseconds(500)));
    if (std::any_of(replicas.begin(), replicas.end(), is_mounted))
      KEELSON_AWAIT(context.client.kv().GetAsync(key, options, call));
  }
}

}  // namespace

MirrorAgent::MirrorAgent(Context context)
    : context_(std::move(context)),
      file_(context_.loop(), context_.workers, context_.disk,
            {.path = SavedMirrorsPath(context_.data_directory),
             .even_if_full = true,
             .encode = [this] { return Encode(); },
             .failed =
                 [this](const absl::Status& error) {
                   context_.log.Warn("can't save the list of mirrors", error);
                 }}),
      volumes_(context_, replicas_),
      leader_(context_),
      publisher_(context_.client) {}

absl::Status MirrorAgent::Load() {
  const auto saved = LoadMirrors(context_.disk, context_.data_directory);
  if (absl::IsNotFound(saved.status())) return absl::OkStatus();
  const std::string path = SavedMirrorsPath(context_.data_directory);
  if (!saved.ok()) {
    return absl::DataLossError(absl::StrCat("can't read ", path, ": ", saved.status().message(),
                                            "; delete it, and restart kvagent"));
  }
  // The machine may have left one cluster, and joined another under a new name.
  if (saved->host != context_.name()) return absl::OkStatus();
  for (const auto& [name, mirror] : saved->mirrors)
    replicas_[name] = std::make_unique<Replica>(context_, file_, name, mirror);
  return absl::OkStatus();
}

std::string MirrorAgent::Encode() const {
  SavedMirrors saved{.host = context_.name()};
  for (const auto& [name, replica] : replicas_) saved.mirrors[name] = replica->saved();
  return ToJson(saved);
}

void MirrorAgent::Start() {
  loaded_ = Load();
  for (const auto& [name, replica] : replicas_) replica->Start();
  if (loaded_.ok()) volumes_.Start();
  leader_.Start();
  scope_.Spawn(Probe());
  scope_.Spawn(Run());
  scope_.Spawn(FetchImages());
  scope_.Spawn(ProbeStore(context_, replicas_));
}

Background MirrorAgent::Probe() {
  constexpr int kRoundsPerCheck = 6;
  const DriverCall check = [](Driver& driver) { return driver.CheckSupport(); };
  const auto measure = [this] { return context_.sensors.SpaceAt(context_.data_directory); };
  for (int round = 0; true; round = (round + 1) % kRoundsPerCheck) {
    absl::Status support = support_.value_or(absl::UnknownError(""));
    if (round == 0 && !support.ok()) {
      KEELSON_AWAIT_RESULT(checked, context_.drive(check));
      support = loaded_.ok() ? checked.status() : loaded_;
    }
    if (support.ok()) {
      KEELSON_AWAIT_RESULT(space, context_.workers.Run(measure));
      const int64_t in_trash = context_.host.volumes().trash()->bins().reclaimable_bytes();
      const int64_t available =
          space.ok() ? std::max<int64_t>(space->free_bytes + in_trash - kDiskReserve, 0) : 0;
      if (std::abs(available - free_bytes_) > free_bytes_ / 50) free_bytes_ = available;
    }
    if (support_ != support) context_.host.SetFeature("copies", support);
    support_ = support;
    KEELSON_AWAIT(context_.loop().Sleep(absl::Seconds(5)));
  }
}

// A fail-over must not wait for a registry, or need an image that only the lost host has.
Background MirrorAgent::FetchImages() {
  std::map<std::string, client::EventLoop::Instant> due;
  while (true) {
    KEELSON_AWAIT(context_.loop().Sleep(absl::Seconds(2)));
    std::map<std::string, model::Shared<model::ServiceSpec>> specs;
    for (const auto& [name, replica] : replicas_) {
      const model::Mirror& record = replica->saved().record;
      if (record.copy != context_.name()) continue;
      for (const auto* const entry : context_.view().TasksOf(record.app)) {
        const std::optional<model::Allocation>& allocation = entry->second.allocation;
        if (allocation && allocation->host == record.primary && !allocation->is_job())
          specs[ImageOf(*allocation->spec)] = allocation->spec;
      }
    }
    std::erase_if(due, [this](const auto& entry) { return entry.second <= context_.loop().Now(); });
    for (const auto& entry : specs) {
      if (due.contains(entry.first)) continue;
      KEELSON_AWAIT_RESULT(fetched, context_.fetch_image(*entry.second));
      due[entry.first] = context_.loop().Now() + absl::Minutes(fetched.ok() ? 10 : 1);
      if (!fetched.ok())
        context_.log.Warn("can't fetch an image for a fail-over", fetched.status());
    }
  }
}

Background MirrorAgent::Run() {
  while (true) {
    KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(replicas_.empty() ? 500 : 200)));
    if (!context_.host.cache().is_complete()) continue;
    if (loaded_.ok()) FollowRecords();
    if (const auto report = Report()) Publish(*report);
  }
}

void MirrorAgent::FollowRecords() {
  std::erase_if(replicas_, [this](const auto& entry) {
    if (!entry.second->is_finished()) return false;
    publisher_.Set(model::KeyFor<model::CopyState>({entry.first, context_.name()}), std::nullopt);
    file_.MarkChanged();
    return true;
  });
  for (const auto& [key, record] : context_.view().records().Of<model::Mirror>()) {
    if (replicas_.contains(key.name) || record.removed || record.store != context_.store() ||
        !record.hosts().contains(context_.name()))
      continue;
    auto& replica = replicas_[key.name] =
        std::make_unique<Replica>(context_, file_, key.name, model::SavedMirror{record});
    file_.MarkChanged();
    replica->Start();
  }
}

std::optional<model::MirrorHost> MirrorAgent::Report() {
  if (!support_) return std::nullopt;
  model::MirrorHost report{.free_bytes = free_bytes_, .wanted = volumes_.wanted()};
  if (loaded_.ok()) report.store = context_.store();
  if (!support_->ok()) report.problem = std::string(support_->message());
  for (const auto& [name, replica] : replicas_) {
    std::optional<model::MirrorReport> one = replica->Report();
    if (!one) return std::nullopt;
    report.mirrors[name] = *std::move(one);
  }
  for (const auto& [volume, alias] : volumes_.aliases().known()) {
    if (report.mirrors.contains(alias.mirror)) report.mirrors[alias.mirror].volumes.insert(volume);
  }
  return report;
}

void MirrorAgent::Publish(const model::MirrorHost& report) {
  const client::EventLoop::Instant now = context_.loop().Now();
  if (published_ != report) {
    publisher_.Set(model::KeyFor<model::MirrorHost>({.scope = context_.name()}), ToJson(report));
    published_ = report;
    published_at_ = now;
  } else if (now > published_at_ + absl::Seconds(5)) {
    const model::MirrorHost* const stored = FindMirrorHost(context_.view(), context_.name());
    if (stored == nullptr || *stored != report) publisher_.Republish();
    published_at_ = now;
  }
}

}  // namespace keelson::mirror
