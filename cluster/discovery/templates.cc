#include "cluster/discovery/templates.h"

#include <filesystem>
#include <limits>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/discovery/container_files.h"
#include "cluster/model/registry_records.h"
#include "cluster/registry/template.h"

namespace keelson::discovery {

namespace {

constexpr int64_t kEveryRevision = std::numeric_limits<int64_t>::max();

}  // namespace

// The files of one allocation.
class Templates::Renderer {
 public:
  Renderer(Templates& owner, model::Allocation allocation)
      : owner_(owner),
        parts_(owner.parts_),
        loop_(parts_.client),
        allocation_(std::move(allocation)) {
    for (const model::TemplateSpec& spec : allocation_.spec->templates) {
      File& file = files_.emplace_back(File{&spec, registry::Template::Parse(spec.text)});
      const absl::Status allowed =
          file.source.ok() ? file.source->CheckForApplication() : file.source.status();
      if (!allowed.ok()) file.source = allowed;
    }
    scope_.Spawn(WatchKeys());
    scope_.Spawn(Run());
  }

  void MarkOutdated() {
    outdated_ = true;
    revision_ = parts_.host.cache().tasks_revision();
  }
  int64_t applied() const { return applied_; }
  const std::optional<std::string>& problem() const { return problem_; }

  // Files::Sweep removes it with the allocation.
  std::string directory() const {
    return absl::StrCat(parts_.data_directory, "/containers/", allocation_.id.str(), "/configs");
  }
  bool HasAllFiles() const {
    return absl::c_all_of(files_, [this](const File& file) { return Exists(file); });
  }

 private:
  struct File {
    const model::TemplateSpec* spec;
    absl::StatusOr<registry::Template> source;
    std::optional<std::string> attempted = {};  // The content of the last write.
    absl::Status result = {};                   // Of that write.
    client::EventLoop::Instant retry_at = {};
    bool is_checked = false;  // In a running container.
  };

  bool Exists(const File& file) const {
    std::error_code ignored;
    return std::filesystem::exists(absl::StrCat(directory(), "/", file.spec->name), ignored);
  }

  agent::Background WatchKeys() {
    std::vector<client::KeyRange> ranges;
    for (const File& file : files_) {
      if (file.source.ok()) absl::c_copy(file.source->ranges, std::back_inserter(ranges));
    }
    while (true) {
      keys_.emplace(ranges, registry::WatchedKeys::Registry::kWithout);
      const auto watcher = keys_->Watch(parts_.client);
      if (watcher == nullptr) co_return;
      absl::Status refusal;
      while (refusal.ok()) {
        KEELSON_AWAIT_RESULT(batch, watcher->NextAsync());
        refusal = batch.status();
        if (batch.ok()) keys_->Apply(*batch);
        outdated_ = true;
      }
      keys_.reset();
      Report(absl::StrCat("the host cannot read the keys of its configs: ", refusal.message(),
                          "; with permissions on, they must lie below ", model::kTemplateKeys));
      KEELSON_AWAIT(loop_.Sleep(absl::Seconds(5)));
    }
  }

  bool HasSources() const {
    const agent::ViewCache& cache = parts_.host.cache();
    return keys_ && keys_->is_complete() && cache.is_complete() && !cache.is_narrow() &&
           !parts_.host.is_settling();
  }

  // A program that has only just started may not handle its signal yet.
  std::optional<std::string> ReloadableContainer() {
    const auto container = parts_.host.containers().Find(allocation_.id);
    if (!container || container->run != engine::Container::Run::kRunning) return std::nullopt;
    if (std::exchange(started_at_, container->started_at) != container->started_at)
      seen_running_ = loop_.Now();
    if (loop_.Now() - seen_running_ < absl::Seconds(2)) return std::nullopt;
    return container->id;
  }

  // Nothing can be checked in a container that does not run. Its file is replaced only if it is
  // missing, or if it may be the reason why the container keeps exiting.
  bool MayWriteUnchecked(const File& file, const std::string& content) const {
    const auto status = parts_.host.statuses().find(allocation_.id);
    if (!Exists(file)) return true;
    if (file.attempted == content) return false;
    if (status == parts_.host.statuses().end() || status->second.running) return false;
    return status->second.failing() || status->second.phase == model::Phase::kFailed;
  }

  absl::StatusOr<std::string> Render(const File& file) const {
    KEELSON_TRY(file.source.status());
    const model::ClusterView& view = parts_.host.cache().view();
    return file.source->Render(keys_->values(), file.source->uses_registry
                                                    ? registry::CatalogOf(view)
                                                    : registry::Catalog());
  }

  client::Future<client::Done> Write(File& file, const std::string& content,
                                     const std::optional<std::string>& container) {
    file.attempted = content;
    file.retry_at = loop_.Now() + absl::Seconds(10);
    const auto check = file.is_checked ? FileCheck::kIfChanged : FileCheck::kAlways;
    return owner_.workers_.Run(
        [&docker = parts_.docker, path = directory(), spec = *file.spec, content, container,
         check] { return WriteContainerFile(docker, path, spec, content, container, check); });
  }

  bool IsDue(const File& file, const std::string& content, bool can_check) const {
    if (file.attempted != content) return true;
    return file.result.ok() ? can_check && !file.is_checked : loop_.Now() >= file.retry_at;
  }

  client::Future<client::Done> UpdateFiles(std::optional<std::string> container) {
    std::vector<absl::StatusOr<std::string>> contents;
    contents.reserve(files_.size());
    for (const File& file : files_) contents.push_back(Render(file));
    std::optional<std::string> problem;
    for (size_t index = 0; index < files_.size(); ++index) {
      File& file = files_[index];
      const absl::StatusOr<std::string>& content = contents[index];
      if (content.ok() && IsDue(file, *content, container.has_value()) &&
          (container || MayWriteUnchecked(file, *content))) {
        if (!container && !file.spec->check.empty() && !Exists(file))
          parts_.host.containers().SetAwaitsCheck(allocation_.id, true);
        KEELSON_AWAIT_RESULT(written, Write(file, *content, container));
        file.result = written.status();
        file.is_checked = container && written.ok();
      }
      const absl::Status& status = content.ok() ? file.result : content.status();
      if (!status.ok())
        problem = absl::StrCat("config ", file.spec->target, ": ", status.message());
    }
    Report(problem);
    co_return client::Done();
  }

  // Whether a container that is being stopped should wait until these files no longer list it.
  bool DelaysDrains() const {
    const auto container = parts_.host.containers().Find(allocation_.id);
    const auto uses_registry = [](const File& file) {
      return file.source.ok() && file.source->uses_registry;
    };
    return container && container->run == engine::Container::Run::kRunning && !problem_ &&
           absl::c_any_of(files_, uses_registry);
  }

  // The pause lets a burst of changes share one reload.
  agent::Background Run() {
    std::optional<std::string> container;
    for (int64_t round = 1;; ++round) {
      KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(100)));
      const auto before = std::exchange(container, ReloadableContainer());
      outdated_ |= before != container || (problem_ && round % 20 == 0);
      const bool has_sources = HasSources();
      const int64_t revision = has_sources && container ? revision_ : 0;
      if (has_sources && std::exchange(outdated_, false)) KEELSON_AWAIT(UpdateFiles(container));
      // Without its sources, the file cannot be checked, and the container must not wait for ever.
      if (container) parts_.host.containers().SetAwaitsCheck(allocation_.id, false);
      const int64_t applied = DelaysDrains() ? revision : kEveryRevision;
      if (std::exchange(applied_, applied) != applied) owner_.UpdateApplied();
    }
  }

  // The output of a check may quote the file, so it stays out of the log.
  void Report(const std::optional<std::string>& problem) {
    if (problem && !problem_) {
      parts_.log.Warn("can't update a config; `kvctl ps` shows the cause",
                      JsonObject().Text("allocation", allocation_.id.str()));
    }
    problem_ = problem;
    parts_.host.containers().SetWarning(allocation_.id, problem);
  }

  Templates& owner_;
  const Parts& parts_;
  const client::EventLoop loop_;
  const model::Allocation allocation_;
  std::vector<File> files_;
  std::optional<registry::WatchedKeys> keys_;
  bool outdated_ = true;
  int64_t revision_ = 0;  // Of the view, at the last MarkOutdated.
  int64_t applied_ = 0;
  std::optional<std::string> problem_;
  std::string started_at_;
  client::EventLoop::Instant seen_running_;
  agent::Scope scope_;
};

void Templates::Reconcile() {
  const agent::Allocations& desired = parts_.host.local_state().allocations;
  std::erase_if(renderers_, [&desired](const auto& one) { return !desired.contains(one.first); });
  for (const auto& [id, allocation] : desired) {
    if (allocation.spec->templates.empty()) continue;
    std::shared_ptr<Renderer>& renderer = renderers_[id];
    if (!renderer) renderer = std::make_shared<Renderer>(*this, allocation);
    renderer->MarkOutdated();
  }
  UpdateApplied();
}

void Templates::UpdateApplied() {
  int64_t applied = kEveryRevision;
  for (const auto& [id, renderer] : renderers_) applied = std::min(applied, renderer->applied());
  applied_ = applied;
}

client::Future<std::string> Templates::Prepare(model::Allocation allocation,
                                               std::optional<engine::Container> container) {
  Reconcile();
  for (int round = 0;; ++round) {
    if (!renderers_.contains(allocation.id))
      co_return absl::CancelledError("the allocation is gone");
    const Renderer& renderer = *renderers_.at(allocation.id);
    if (renderer.HasAllFiles()) break;
    if (renderer.problem() || round == 200)
      co_return absl::AbortedError(renderer.problem().value_or("its configs wait for the store"));
    KEELSON_AWAIT(client::EventLoop(parts_.client).Sleep(absl::Milliseconds(50)));
  }
  std::string directory = renderers_.at(allocation.id)->directory();
  if (container && container->run == engine::Container::Run::kCreated) {
    const auto link = [this, id = container->id, spec = allocation.spec] {
      return LinkContainerFiles(parts_.docker, id, spec->templates);
    };
    KEELSON_AWAIT_OK(workers_.Run(link));
  }
  co_return directory;
}

}  // namespace keelson::discovery
