#include "kvctl/apps/image_preparation.h"

#include <algorithm>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/engine/image_name.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/image_build.h"
#include "kvctl/apps/image_choice.h"
#include "kvctl/apps/image_delivery.h"
#include "kvctl/apps/image_releases.h"
#include "kvctl/apps/image_scout.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;
using Way = ImageChoice::Way;

class Preparer {
 public:
  Preparer(const Invocation& invocation, const model::ClusterView& now, Preparation how,
           const ImageOrders& orders, compose::Package* package)
      : invocation_(invocation),
        now_(now),
        how_(how),
        orders_(orders),
        package_(*package),
        releases_(now, package->application.TextOf("name")) {}

  absl::Status Run() {
    const absl::Status read = ReadWishes();
    if (!read.ok() || wishes_.empty()) return read;
    const auto tls = TlsToHosts(invocation_);
    if (!tls.ok()) return Unasked(tls.status());
    api::HostClient hosts(*tls);
    ImageScout scout(hosts, LiveHosts(now_));
    const absl::Status asked = scout.AskHosts(Names());
    if (!asked.ok()) return Unasked(asked);
    Choose(scout);
    for (const ImageWish& wish : wishes_) {
      const auto pinned = Reference(wish, hosts);
      if (!pinned.ok())
        problems_.push_back(absl::StrCat(Subject(wish), ": ", pinned.status().message()));
      if (pinned.ok() && !pinned->empty()) Pin(wish, *pinned);
    }
    if (problems_.empty() && how_ == Preparation::kBuildAndPull) {
      const absl::Status there = DeliverImages(invocation_, hosts, now_, package_.application);
      if (!there.ok()) problems_.emplace_back(there.message());
    }
    if (problems_.empty()) return absl::OkStatus();
    return client::WithOutcome(absl::FailedPreconditionError(absl::StrJoin(problems_, "\n")),
                               client::Outcome::kFailed);
  }

 private:
  static std::string Subject(const ImageWish& wish) {
    return absl::StrCat(wish.service, ": ", wish.image);
  }

  const compose::Build* BuildOf(const std::string& service) const {
    const auto& all = package_.builds;
    const auto found = std::find_if(all.begin(), all.end(),
                                    [&](const auto& build) { return build.service == service; });
    return found != all.end() ? &*found : nullptr;
  }

  bool IsMeant(const std::string& service) const {
    const auto& all = orders_.services;
    return all.empty() || std::find(all.begin(), all.end(), service) != all.end();
  }

  absl::Status ReadWishes() {
    const std::string app = package_.application.TextOf("name");
    for (const auto& [name, spec] : package_.application.MembersOf("services")) {
      if (spec.Find("pinned") != nullptr || !IsMeant(name)) continue;
      const bool built = BuildOf(name) != nullptr;
      ImageWish wish{.service = name, .image = spec.TextOf("image")};
      wish.can_be_built = built && !orders_.no_build;
      wish.may_be_in_registry = !built || wish.image != absl::StrCat(app, "-", name);
      std::string policy = orders_.policy.empty() ? spec.TextOf("pull_policy") : orders_.policy;
      if (orders_.build && built) policy = "build";
      if (orders_.no_build && policy == "build") policy = "missing";
      auto read = WithPolicy(std::move(wish), policy);
      if (!read.ok()) return read.status();
      wishes_.push_back(*std::move(read));
    }
    return absl::OkStatus();
  }

  std::set<std::string> Names() const {
    std::set<std::string> names;
    for (const ImageWish& wish : wishes_) {
      names.insert(wish.image);
      const std::string running = releases_.Of(wish.image).reference;
      if (engine::IsImageId(running)) names.insert(running);
    }
    return names;
  }

  // Looked for only if there is something to build.
  const absl::StatusOr<LocalEngine>& Engine() {
    if (!engine_) engine_ = LocalEngine::Find();
    return *engine_;
  }

  ImageFacts FactsOf(const ImageWish& wish, const ImageScout& scout) {
    ImageFacts facts{.on_hosts = scout.OnHosts(wish.image),
                     .in_release = releases_.Of(wish.image),
                     .first_released = releases_.Since(wish.image)};
    const std::string& running = facts.in_release.reference;
    if (engine::IsImageId(running) && !scout.IsThere(running)) facts.in_release = {};
    if (wish.can_be_built && Engine().ok()) facts.of_caller = Engine()->ImageOf(wish.image);
    const auto asked = registries_.find(wish.image);
    if (asked != registries_.end()) facts.registry = asked->second;
    return facts;
  }

  void Choose(ImageScout& scout) {
    std::set<std::string> unknown;
    for (const ImageWish& wish : wishes_) {
      const ImageChoice choice = ChooseImage(wish, FactsOf(wish, scout), MillisNow());
      choices_[wish.service] = choice;
      if (choice.way == Way::kAsk) unknown.insert(wish.image);
    }
    registries_ = scout.AskRegistries(unknown);
    for (const ImageWish& wish : wishes_) {
      ImageChoice& choice = choices_[wish.service];
      if (choice.way == Way::kAsk) choice = ChooseImage(wish, FactsOf(wish, scout), MillisNow());
    }
  }

  // "" as long as it is not built.
  absl::StatusOr<std::string> Reference(const ImageWish& wish, api::HostClient& hosts) {
    const ImageChoice& choice = choices_.at(wish.service);
    if (!choice.remark.empty() && choice.way != Way::kNone) {
      invocation_.err() << Subject(wish) << " " << choice.remark << "\n";
    }
    switch (choice.way) {
      case Way::kUse:
        return choice.reference;
      case Way::kSend:
      case Way::kBuild:
        break;
      default:
        return absl::NotFoundError(choice.remark);
    }
    if (how_ == Preparation::kLook) {
      invocation_.err() << Subject(wish)
                        << (choice.way == Way::kBuild ? " will be built\n"
                                                      : " will be sent from here\n");
      return "";
    }
    // Several services may have one image.
    std::string& made = made_[wish.image];
    if (!made.empty()) return made;
    auto sent = Make(wish, choice, hosts);
    if (sent.ok()) made = *sent;
    return sent;
  }

  absl::StatusOr<std::string> Make(const ImageWish& wish, const ImageChoice& choice,
                                   api::HostClient& hosts) {
    if (!Engine().ok()) return Engine().status();
    std::string id = choice.reference;
    if (choice.way == Way::kBuild) {
      const compose::Build& build = *BuildOf(wish.service);
      const absl::Status built =
          Engine()->Build(invocation_, build, {.platform = PlatformFor(wish.service, build)});
      if (!built.ok()) return built;
      id = Engine()->ImageOf(wish.image).reference;
    }
    return SendImage(invocation_, hosts, LiveHosts(now_), id);
  }

  // "" if the engine here builds the right one by itself.
  std::string PlatformFor(const std::string& service, const compose::Build& build) {
    const JsonValue& spec = *package_.application.Find("services")->Find(service);
    const std::string own = spec.TextOf("platform");
    if (!own.empty()) return own;
    const std::vector<std::string> wanted = build.options.TextsOf("platforms");
    const std::string hosts = PlatformOfHosts(now_);
    const bool fits = std::find(wanted.begin(), wanted.end(), hosts) != wanted.end();
    if (!wanted.empty()) return fits ? hosts : wanted[0];
    return hosts == Engine()->platform() ? "" : hosts;
  }

  void Pin(const ImageWish& wish, const std::string& reference) {
    const std::string before = releases_.PinnedOf(wish.service);
    if (!before.empty() && ShortDigest(before) != ShortDigest(reference)) {
      invocation_.err() << Subject(wish) << " changes from " << ShortDigest(before) << " to "
                        << ShortDigest(reference) << "\n";
    }
    JsonValue* const services = package_.application.Find("services");
    services->Find(wish.service)->Set("pinned", JsonValue::Text(reference));
  }

  absl::Status Unasked(const absl::Status& why) {
    invocation_.err() << "Images are taken by their names alone, whatever those mean on each host: "
                      << why.message() << "\n";
    return absl::OkStatus();
  }

  const Invocation& invocation_;
  const model::ClusterView& now_;
  const Preparation how_;
  const ImageOrders& orders_;
  compose::Package& package_;
  const ImageReleases releases_;
  std::optional<absl::StatusOr<LocalEngine>> engine_;
  std::vector<ImageWish> wishes_;
  std::map<std::string, api::FoundImage> registries_;  // by name
  std::map<std::string, ImageChoice> choices_;         // by service
  std::map<std::string, std::string> made_;            // references of what was built, by name
  std::vector<std::string> problems_;
};

}  // namespace

std::vector<FlagSpec> ImageFlags() {
  return {
      {.name = "build", .help = "build images anew where the file says how", .fallback = "false"},
      {.name = "no-build",
       .help = "build none, even if no host has the image",
       .fallback = "false"},
      {.name = "pull",
       .kind = Kind::kString,
       .value_name = "POLICY",
       .help = "always: take what registries have now; missing: only if no host has the image; "
               "never",
       .choices = {"always", "missing", "never"}}};
}

absl::Status PrepareImages(const Invocation& invocation, const model::ClusterView& now,
                           Preparation how, const ImageOrders& orders, compose::Package* package) {
  return Preparer(invocation, now, how, orders, package).Run();
}

absl::Status PrepareImages(Invocation& invocation, const model::ClusterView& now, Preparation how,
                           compose::Package* package) {
  ImageOrders orders;
  if (how == Preparation::kBuildAndPull) {
    const ParsedFlags& flags = invocation.flags();
    orders = {.policy = flags.String("pull"),
              .build = flags.Bool("build"),
              .no_build = flags.Bool("no-build")};
  }
  return PrepareImages(invocation, now, how, orders, package);
}

}  // namespace keelson::kvctl
