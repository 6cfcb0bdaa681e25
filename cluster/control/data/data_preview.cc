#include "cluster/control/data/data_preview.h"

#include <utility>

#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/data_delivery.h"

namespace keelson::control {
namespace {

// Turns each offer into a preview.
class PreviewingAccess final : public DataAccess {
 public:
  explicit PreviewingAccess(DataAccess& real) : real_(real) {}

  Future<content::Manifest> Scan(std::string path, TransferCallback progress) override {
    return real_.Scan(std::move(path), std::move(progress));
  }
  Future<content::Outcome> SendContent(api::HostAddress host, api::ContentOffer offer,
                                       TransferCallback progress) override {
    offer.preview = true;
    return real_.SendContent(std::move(host), std::move(offer), std::move(progress));
  }
  Future<Done> CreateVolume(api::HostAddress, api::VolumeCreation) override {
    co_return absl::InternalError("a preview creates no volume");
  }
  Future<std::vector<api::ComposeMount>> ListComposeMounts(api::HostAddress, AppId,
                                                           api::ComposeAction) override {
    co_return absl::InternalError("a preview takes nothing over");
  }

 private:
  DataAccess& real_;
};

}  // namespace

Future<Done> PreviewProjectData(const Context& context, const model::ClusterView& view,
                                std::vector<DataPath> paths, compose::Package* package) {
  const model::Release* const current = DesiredRelease(view, package->application.name);
  if (current == nullptr || !context.agents.ok()) co_return Done();
  std::erase_if(paths, [&](const DataPath& path) {
    const compose::Mount& mount = path.mount;
    const auto* const before = FindMount(current->application, mount.service, mount.target);
    const auto* const after = FindMount(package->application, mount.service, mount.target);
    return before == nullptr || after == nullptr || before->content == after->content;
  });
  if (paths.empty()) co_return Done();
  PreviewingAccess access(*context.data);
  Context previewing = context;
  previewing.data = &access;
  const std::vector<std::string> no_new_volumes;
  KEELSON_AWAIT(SendProjectData(previewing, view, std::move(paths), no_new_volumes, package));
  co_return Done();
}

}  // namespace keelson::control
