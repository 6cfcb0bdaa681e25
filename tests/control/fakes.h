// In-memory agents, workstation and authority, which record what the use cases ask of them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cluster/control/seams.h"

namespace keelson::control {

class FakeSeam {
 public:
  explicit FakeSeam(client::EventLoop loop) : loop_(std::move(loop)) {}

  // The calls that transfer or change something, in their order.
  std::vector<std::string> calls;

 protected:
  template <typename T>
  Future<T> Reply(absl::StatusOr<T> result) const {
    const client::Promise<T> promise(loop_);
    promise.Set(std::move(result));
    return promise.GetFuture();
  }

 private:
  const client::EventLoop loop_;
};

class FakeAgents final : public Agents, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;
  using Names = std::vector<std::string>;

  std::set<std::string> unreachable;                  // hosts
  std::map<std::string, std::string> registry;        // references by name; other names are refused
  std::map<std::string, absl::Status> pull_failures;  // by host
  std::map<std::string, absl::Status> removal_failures;            // by volume
  std::map<std::string, Names> compose_containers;                 // by host
  std::map<std::string, std::vector<api::LogEntry>> logs;          // by host
  std::map<std::string, std::vector<model::KeptLog>> kept_logs;    // by host
  std::map<std::string, std::set<model::ClusterPort>> open_ports;  // by host; others are too old
  Names registry_platforms;                                        // of all images
  std::map<std::string, std::map<std::string, api::FoundImage>> images;  // by host and name
  Names lookups;  // in the registry, each with its expected digest
  Names upload_hosts;

  Future<Done> Ping(Address host, absl::Duration) override {
    if (!unreachable.contains(host.name)) return Reply<Done>(Done());
    return Reply<Done>(absl::UnavailableError(host.name + " does not respond"));
  }
  Future<api::FoundImage> InspectImage(Address host, std::string name) override {
    return Reply<api::FoundImage>(images[host.name][name]);
  }
  Future<api::FoundImage> ResolveImage(Address, std::string name,
                                       std::optional<std::string> expected_digest) override {
    lookups.push_back(absl::StrCat(name, " ", expected_digest.value_or("in full")));
    using Registry = api::FoundImage::Registry;
    api::FoundImage found{.registry = Registry::kRefuses, .registry_error = "denied"};
    if (registry.contains(name))
      found = {.reference = registry[name],
               .registry = Registry::kKnows,
               .registry_platforms = registry_platforms};
    return Reply<api::FoundImage>(found);
  }
  Future<Done> PullImage(Address host, std::string reference, std::string,
                         TransferCallback progress) override {
    calls.push_back(absl::StrCat(progress ? "pull " : "prefetch ", reference, " on ", host.name));
    if (pull_failures.contains(host.name)) return Reply<Done>(pull_failures[host.name]);
    return Reply<Done>(Done());
  }
  Future<std::string> UploadImage(Address host, std::string id, TransferCallback) override {
    upload_hosts.push_back(host.name);
    calls.push_back("upload " + id);
    return Reply<std::string>(id);
  }
  Future<Names> ListComposeContainers(Address host, std::string) override {
    return Reply<Names>(compose_containers[host.name]);
  }
  Future<Names> RemoveComposeContainers(Address host, std::string) override {
    return Reply<Names>(std::exchange(compose_containers[host.name], {}));
  }
  Future<Done> RemoveVolume(Address, std::string name) override {
    calls.push_back("remove " + name);
    if (removal_failures.contains(name)) return Reply<Done>(removal_failures[name]);
    return Reply<Done>(Done());
  }
  Future<std::set<model::ClusterPort>> ListOpenPorts(Address host, AppId) override {
    using Ports = std::set<model::ClusterPort>;
    if (!open_ports.contains(host.name)) return Reply<Ports>(absl::UnimplementedError(""));
    return Reply<Ports>(open_ports[host.name]);
  }
  Future<std::vector<model::KeptLog>> ListKeptLogs(Address host, AppId) override {
    return Reply<std::vector<model::KeptLog>>(kept_logs[host.name]);
  }
  Future<Done> ReadLog(Address host, std::string, api::LogOptions,
                       std::function<bool(const api::LogEntry&)> on_line) override {
    if (unreachable.contains(host.name)) return Ping(host, {});
    for (const api::LogEntry& entry : logs[host.name]) on_line(entry);
    return Reply<Done>(Done());
  }
};

class FakeWorkstation final : public Workstation, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;

  std::map<std::string, std::string> files;
  std::vector<std::string> inspected;              // the images that InspectImage has found
  KnownImage result{.reference = "sha256:built"};  // of every build
  std::optional<client::Promise<Done>> build_end;  // If set, the only build waits for it.

  Future<std::string> ReadFile(std::string path) override {
    calls.push_back("read " + path);
    return Reply<std::string>(files.at(path));
  }
  Future<std::string> EnginePlatform() override { return Reply<std::string>("linux/amd64"); }
  Future<KnownImage> InspectImage(std::string name) override {
    if (!built_.contains(name)) return Reply<KnownImage>(absl::NotFoundError("no such image"));
    inspected.push_back(name);
    return Reply<KnownImage>(result);
  }
  Future<Done> BuildImage(compose::Build build, BuildOptions, OutputCallback) override {
    calls.push_back("build " + build.image);
    built_.insert(build.image);
    for (const std::string& tag : build.spec.tags) {
      calls.back() += " " + tag;
      built_.insert(tag);
    }
    return build_end ? build_end->GetFuture() : Reply<Done>(Done());
  }
  Future<Done> PushImage(std::string name, OutputCallback) override {
    calls.push_back("push " + name);
    return Reply<Done>(Done());
  }

 private:
  std::set<std::string> built_;
};

class FakeAuthority final : public Authority, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;

  Future<client::SealedSecret> SealSecret(std::string) override {
    return Reply<client::SealedSecret>(client::SealedSecret{"sealed-name", "ciphertext"});
  }
  Future<Done> RevokeCertificate(std::string name) override {
    calls.push_back("revoke " + name);
    return Reply<Done>(Done());
  }
};

}  // namespace keelson::control
