#include "kvctl/apps/image_scout.h"

#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/engine/logins.h"

namespace keelson::kvctl {

std::vector<api::HostAddress> LiveHosts(const model::ClusterView& view) {
  std::vector<api::HostAddress> hosts;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info) continue;
    hosts.push_back({name, absl::StrCat(host.info->address, ":", host.info->port)});
  }
  return hosts;
}

std::string PlatformOfHosts(const model::ClusterView& view) {
  std::set<std::string> platforms;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || !host.info->engine) continue;
    std::string architecture = host.info->engine->architecture;
    if (architecture == "x86_64") architecture = "amd64";
    if (architecture == "aarch64") architecture = "arm64";
    platforms.insert(absl::StrCat(host.info->engine->os, "/", architecture));
  }
  return platforms.size() == 1 ? *platforms.begin() : "";
}

absl::Status ImageScout::AskHosts(const std::set<std::string>& names) {
  // A host that has just died is not worth a long wait.
  constexpr absl::Duration kPatience = absl::Seconds(1);
  using Answers = std::map<std::string, api::FoundImage>;
  std::vector<absl::StatusOr<Answers>> answers(all_.size(), Answers());
  std::vector<std::thread> askers;
  for (size_t i = 0; i < all_.size(); ++i) {
    askers.emplace_back([&, i] {
      const absl::Status there = hosts_.Reach(all_[i], kPatience);
      if (!there.ok()) {
        answers[i] = there;
        return;
      }
      for (const std::string& name : names) {
        const auto found = api::FindImageOn(hosts_, all_[i], name);
        if (!found.ok()) {
          answers[i] = found.status();
          return;
        }
        (*answers[i])[name] = *found;
      }
    });
  }
  for (std::thread& asker : askers) asker.join();
  absl::Status nobody = absl::UnavailableError("no host of the cluster is there");
  std::vector<api::HostAddress> there;
  for (size_t i = 0; i < all_.size(); ++i) {
    if (!answers[i].ok()) {
      nobody = answers[i].status();
      continue;
    }
    there.push_back(all_[i]);
    for (const auto& [name, found] : *answers[i]) {
      if (!found.id.empty()) found_[name].push_back(found);
    }
  }
  all_ = std::move(there);
  return all_.empty() ? nobody : absl::OkStatus();
}

KnownImage ImageScout::OnHosts(const std::string& name) const {
  KnownImage newest;
  const auto found = found_.find(name);
  if (found == found_.end()) return newest;
  for (const api::FoundImage& one : found->second) {
    if (newest.reference.empty() || one.named_at > newest.since) {
      newest = {.reference = one.reference, .since = one.named_at};
    }
  }
  return newest;
}

std::map<std::string, api::FoundImage> ImageScout::AskRegistries(
    const std::set<std::string>& names) {
  std::map<std::string, api::FoundImage> answers;
  for (const std::string& name : names) answers[name];
  std::vector<std::thread> askers;
  for (auto& [name, answer] : answers) {
    askers.emplace_back([this, &name = name, &answer = answer] {
      // Without a login that can't be read: most images need none.
      const auto login = engine::LoginFor(engine::LoginDirectory(), name);
      const auto found = api::FindImageBy(hosts_, all_[0], name, login.value_or(""));
      if (found.ok()) {
        answer = *found;
      } else {
        answer.registry = api::FoundImage::Registry::kSilent;
        answer.registry_error = std::string(found.status().message());
      }
      if (!login.ok() && answer.registry == api::FoundImage::Registry::kRefuses) {
        absl::StrAppend(&answer.registry_error, " (", login.status().message(), ")");
      }
    });
  }
  for (std::thread& asker : askers) asker.join();
  return answers;
}

}  // namespace keelson::kvctl
