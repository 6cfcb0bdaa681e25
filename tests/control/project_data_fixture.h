// A project in memory whose data goes to fake agents.
#pragma once

#include "cluster/control/data/project_data.h"
#include "cluster/control/deploy/released_files.h"
#include "cluster/model/keys.h"
#include "tests/compose/memory_files.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {

using ProjectFiles = std::map<std::string, std::string>;

// Scans the files of MemoryFiles, and records what is sent.
class FakeData final : public DataAccess, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;

  ProjectFiles files;  // below /shop
  content::Outcome outcome;

  Future<content::Manifest> Scan(std::string path, TransferCallback) override {
    content::Manifest manifest = {{"", {.owner = content::kDefaultOwner}}};
    for (const auto& [name, text] : files) {
      const std::string whole = "/shop/" + name;
      if (!model::IsAtOrBelow(whole, path)) continue;
      const std::string inner = whole.substr(std::min(path.size() + 1, whole.size()));
      manifest[content::ParentOf(inner)].owner = content::kDefaultOwner;
      manifest[inner] = {content::Entry::Kind::kFile, {0644}, text.size(), content::DigestOf(text)};
    }
    return Reply<content::Manifest>(manifest);
  }
  Future<content::Outcome> SendContent(api::HostAddress host, api::ContentOffer offer,
                                       TransferCallback) override {
    calls.push_back(offer.path + " to " + host.name);
    released = offer.released;
    sent[offer.path] = *offer.files;
    return Reply<content::Outcome>(outcome);
  }
  Future<Done> CreateVolume(api::HostAddress, api::VolumeCreation) override {
    return Reply<Done>(absl::UnimplementedError("the lab tests this"));
  }
  Future<std::vector<api::ComposeMount>> ListComposeMounts(api::HostAddress, AppId,
                                                           api::ComposeAction) override {
    return Reply<std::vector<api::ComposeMount>>(std::vector<api::ComposeMount>());
  }

  std::optional<content::Manifest> released;
  std::map<std::string, content::Manifest> sent;  // by local path
};

// The services have no replicas, because the simulated hosts cannot deliver content.
class ProjectDataTest : public ControlTest {
 protected:
  using Mounts = std::map<std::string, std::string>;

  ProjectDataTest() {
    context_.data = &data_;
    data_.files = {{"files/a.txt", "a"}, {"files/a/b", "b"}, {"files/in/c", "c"}, {"count", "0"}};
  }

  // `mounts` has the volumes of each service, as in a compose file.
  compose::Package Packed(const std::map<std::string, std::string>& mounts) {
    ProjectFiles files = data_.files;
    for (const auto& [name, text] : files) workstation_.files["/shop/" + name] = text;
    files["compose.yaml"] = "services:\n";
    for (const auto& [service, volumes] : mounts) {
      absl::StrAppend(&files["compose.yaml"], "  ", service,
                      ": {image: 'good:1', scale: 0, volumes: [", volumes, "]}\n");
    }
    compose::MemoryFiles disk = compose::ShopFiles(files);
    disk.links = links_;
    return compose::Pack(compose::LoadShop(files, {.project_name = name_}), disk).value();
  }

  std::string RefusalOf(const Mounts& mounts) {
    return std::string(Await(Deploy(context_, {.package = Packed(mounts)})).status().message());
  }

  // Returns "PATH DETAIL" for each notice.
  std::vector<std::string> NoticesOf(DataNotice::Kind kind) {
    std::vector<std::string> texts;
    for (const DataNotice& notice : Reported<DataNotice>()) {
      if (notice.kind == kind) texts.push_back(notice.path + " " + notice.detail);
    }
    return texts;
  }

  // Stores the record that the first container on `volume` would cause.
  void Record(const std::string& volume, const std::string& host = "h1") {
    const model::Volume record{.host = host,
                               .owner = {{shop_, "db"}, 1},
                               .kind = model::DataKind::kProjectDirectory,
                               .generation = 1};
    Value(client_.kv().PutAsync(model::VolumeKey(volume), model::ToJson(record)));
  }

  int64_t Store(const std::map<std::string, std::string>& mounts,
                std::vector<std::string> services = {}) {
    return Value(Deploy(context_, {.package = Packed(mounts), .services = std::move(services)}))
        .release;
  }

  // Stores the project in the form of release 8a4b631.
  void StoreAsReleased(const std::map<std::string, std::string>& mounts) {
    context_.agents = absl::FailedPreconditionError("not logged in");
    Store(mounts);
    context_.agents = &agents_;
    model::ApplicationSpec application = Current();
    for (auto& [name, shared] : application.services) {
      model::ServiceSpec spec = *shared;
      UndoFileOwners(&spec);
      spec.pinned = "good@sha256:1";
      spec.all_keys = false;
      shared = spec;
    }
    Value(StoreRelease(context_, shop_, application, [](auto&, const auto&) {}));
  }

  model::ApplicationSpec Current() {
    return Value(ReadApplication(context_, shop_)).DesiredRelease()->application;
  }
  model::MountSpec MountOf(const std::string& service, size_t index = 0) {
    return Current().services.at(service)->mounts.at(index);
  }
  bool IsInStore(const std::string& text) {
    return Stored("/keelson/files/" + content::DigestOf(text) + "/0") != "none";
  }

  FakeData data_{client::EventLoop(client_)};
  std::map<std::string, std::string> links_;
  std::string name_;  // as given with -p
};

}  // namespace keelson::control
