#include "cluster/discovery/index_keeper.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/files/needed_images.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/codec.h"
#include "cluster/model/registry_records.h"

namespace keelson::discovery {
namespace {

bool HasOlderAgent(const model::ClusterView& view) {
  return absl::c_any_of(view.hosts(), [](const auto& entry) {
    const model::HostView& host = entry.second;
    return host.live && host.info && !host.info->features.contains(model::kRegistryFeature);
  });
}

// Without the list, a host that does not see the releases removes no image.
std::optional<std::string> ImageListOf(const model::ClusterView& view) {
  constexpr size_t kMaxImages = 10'000;
  auto images = agent::NeededImages(view);
  if (images) std::erase_if(*images, [](const auto& name) { return !engine::IsImageId(name); });
  if (!images || images->size() > kMaxImages) return std::nullopt;
  return model::EncodeText(*images);
}

}  // namespace

// The index begins only after an upgrade has ended, since an older leader would not keep it.
bool IndexKeeper::IsNeeded() const {
  const model::ClusterView& view = context_.view();
  return view.records().Find<model::IndexState>({}) != nullptr ||
         (view.hosts().size() >= min_hosts_ && !HasOlderAgent(view));
}

void IndexKeeper::OnViewChanged() {
  std::optional<int64_t> fence = context_.current_fence();
  if (fence != images_fence_) images_.reset();
  if (fence && !IsNeeded()) fence.reset();
  if (fence) images_.reset();
  if (std::exchange(fence_, fence) != fence) {
    keys_.reset();
    mark_ = {};
  }
  if (!fence) return;
  if (!keys_) {
    keys_.emplace(agent::Leadership(context_, *fence), model::kIndexKeys);
    UpdateImages();
  }
  const auto update = [this](const model::ChangeLog::Entry& entry) {
    std::visit([this](const auto& changed) { Update(changed); }, entry);
  };
  if (!context_.view().changes().Read(&mark_, update)) UpdateAll();
}

void IndexKeeper::UpdateAll() {
  const model::ClusterView& view = context_.view();
  for (const std::string& name : std::set(hosts_)) Update(model::ChangeLog::HostName{name});
  for (const auto& [name, host] : view.hosts()) Update(model::ChangeLog::HostName{name});
  addresses_.clear();
  for (const auto& [number, address] : view.resources().addresses()) {
    addresses_[address.app].push_back(number);
    Update(number);
  }
  for (const auto& [subject, groups] : std::map(groups_))
    std::visit([this](const auto& known) { Update(known); }, subject);
  for (const auto& [id, task] : view.tasks()) Update(id);
}

void IndexKeeper::Update(const model::TaskId& id) {
  const auto task = context_.view().tasks().find(id);
  if (task == context_.view().tasks().end()) return File(id, {}, "");
  File(id, GroupsOfTask(task->second), model::EncodeText(IndexEntryOf(task->second)));
}

void IndexKeeper::Update(model::AddressNumber number) {
  const auto& addresses = context_.view().resources().addresses();
  const auto address = addresses.find(number);
  if (address == addresses.end()) return File(number, {}, "");
  File(number, GroupsOfAddress(address->second), ToJson(address->second));
}

void IndexKeeper::Update(const model::AppId& app) {
  const std::vector<model::AddressNumber> numbers = context_.view().resources().AddressesOf(app);
  for (const model::AddressNumber number : numbers) Update(number);
  for (const model::AddressNumber former : std::exchange(addresses_[app], numbers)) {
    if (!absl::c_linear_search(numbers, former)) Update(former);
  }
  if (numbers.empty()) addresses_.erase(app);
}

void IndexKeeper::Update(const model::ChangeLog::HostName& host) {
  const auto found = context_.view().hosts().find(host.name);
  if (found == context_.view().hosts().end() || !found->second.info) {
    hosts_.erase(host.name);
    return keys_->Set(model::kIndexedHosts + host.name, std::nullopt);
  }
  hosts_.insert(host.name);
  keys_->Set(model::kIndexedHosts + host.name, ToJson(SummaryOf(found->second)));
}

void IndexKeeper::File(const model::IndexSubject& subject, const model::IndexGroups& groups,
                       const std::string& entry) {
  for (const std::string& group : groups) keys_->Set(IndexKey(group, subject), entry);
  for (const std::string& group : std::exchange(groups_[subject], groups)) {
    if (!groups.contains(group)) keys_->Set(IndexKey(group, subject), std::nullopt);
  }
  if (groups.empty()) groups_.erase(subject);
}

void IndexKeeper::UpdateImages() {
  keys_->Set(model::kIndexedImages, ImageListOf(context_.view()));
}

// With permissions, a worker may not read the releases, however small the cluster is.
void IndexKeeper::KeepOnlyImages(int64_t fence) {
  const model::ClusterView& view = context_.view();
  const auto is_worker = [](const auto& host) {
    return host.second.info && host.second.info->role == "worker";
  };
  if (!images_) {
    if (absl::c_none_of(view.hosts(), is_worker) || HasOlderAgent(view)) return;
    images_.emplace(agent::Leadership(context_, fence), model::kIndexedImages);
    images_fence_ = fence;
  } else if (images_revision_ == view.revision()) {
    return;
  }
  images_revision_ = view.revision();
  images_->Set(model::kIndexedImages, ImageListOf(view));
}

void IndexKeeper::Start() {
  scope_.Spawn(RunDuty(context_, absl::Seconds(1),
                       std::bind_front(&IndexKeeper::MarkComplete, this),
                       [this] { OnViewChanged(); }));
}

agent::Background IndexKeeper::MarkComplete(const agent::Leadership& leader) {
  OnViewChanged();
  if (const auto fence = context_.current_fence(); fence && !keys_) KeepOnlyImages(*fence);
  if (!keys_ || !keys_->was_complete()) co_return;
  if (++rounds_ % 60 == 0) UpdateImages();
  const model::IndexState complete{absl::StrCat(leader.cache.epoch().cluster), fence_};
  const auto* const state = context_.view().records().Find<model::IndexState>({});
  if (state != nullptr && *state == complete) co_return;
  client::Txn txn;
  txn.Then(client::Op::Put(model::IndexState::kKeys, model::EncodeText(complete)));
  KEELSON_AWAIT(leader.Commit(txn));
}

}  // namespace keelson::discovery
