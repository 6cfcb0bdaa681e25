#include "cluster/discovery/index_keeper.h"

#include "absl/strings/str_cat.h"
#include "cluster/agent/images.h"
#include "cluster/engine/image_name.h"
#include "cluster/model/codec.h"

namespace keelson::discovery {

void IndexKeeper::OnViewChanged() {
  const model::ClusterView& view = context_.view();
  const bool is_needed =
      view.hosts().size() >= min_hosts_ || view.records().Find<model::IndexState>({}) != nullptr;
  const auto fence = is_needed && context_.host.cache().is_complete()
                         ? context_.host.scheduler_fence()
                         : std::nullopt;
  if (std::exchange(fence_, fence) != fence) {
    keys_.reset();
    groups_.clear();
    mark_ = {};
  }
  if (!fence) return;
  if (!keys_) {
    keys_.emplace(context_, *fence, model::kIndexKeys);
    UpdateImages();
  }
  const bool complete = view.changes().Read(&mark_, [this](const model::ChangeLog::Entry& entry) {
    if (const auto* const task = std::get_if<model::TaskId>(&entry)) Update(*task);
  });
  if (complete) return;
  for (const auto& [id, groups] : std::map(groups_)) Update(id);
  for (const auto& [id, task] : view.tasks()) Update(id);
}

void IndexKeeper::Update(const model::TaskId& id) {
  const auto task = context_.view().tasks().find(id);
  model::IndexGroups groups;
  if (task != context_.view().tasks().end()) groups = GroupsOfTask(task->second);
  const std::string entry = groups.empty() ? "" : model::EncodeText(IndexEntryOf(task->second));
  for (const std::string& group : groups) keys_->Set(IndexKey(group, id), entry);
  for (const std::string& group : std::exchange(groups_[id], groups)) {
    if (!groups.contains(group)) keys_->Set(IndexKey(group, id), std::nullopt);
  }
  if (groups.empty()) groups_.erase(id);
}

// Without the list, a host with a narrow view removes no image.
void IndexKeeper::UpdateImages() {
  constexpr size_t kMaxImages = 10'000;
  auto images = agent::NeededImages(context_.view());
  if (images) std::erase_if(*images, [](const auto& name) { return !engine::IsImageId(name); });
  const bool fits = images && images->size() <= kMaxImages;
  keys_->Set(model::kIndexedImages,
             fits ? std::optional(model::EncodeText(*images)) : std::nullopt);
}

agent::Background IndexKeeper::Run() {
  for (int64_t second = 0;; ++second) {
    KEELSON_AWAIT(context_.Sleep(absl::Seconds(1)));
    OnViewChanged();
    if (!keys_ || !keys_->was_complete()) continue;
    if (second % 60 == 0) UpdateImages();
    const model::IndexState complete{absl::StrCat(context_.host.cache().epoch().cluster)};
    const auto* const state = context_.view().records().Find<model::IndexState>({});
    if (state != nullptr && state->cluster == complete.cluster) continue;
    client::Txn txn;
    txn.Then(client::Op::Put(model::IndexState::kKeys, model::EncodeText(complete)));
    KEELSON_AWAIT(context_.Commit(txn, *fence_));
  }
}

}  // namespace keelson::discovery
