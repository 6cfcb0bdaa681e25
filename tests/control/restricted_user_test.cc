// Use cases for a user who may deploy "shop", with authentication on.
#include "client/keelson/internal/core.h"
#include "cluster/control/access/app_permissions.h"
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/apps/listing.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/discovery/index_keeper.h"
#include "cluster/discovery/index_reads.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/registry_records.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using client::KeyRange;
using client::internal::CallEnd;
using client::internal::CallStart;

class LinkOfUser final : public client::internal::Transport {
 public:
  LinkOfUser(std::string user, std::shared_ptr<Transport> link)
      : user_(std::move(user)), link_(std::move(link)) {}

  void Unary(CallStart start, std::string request, std::function<void(CallEnd)> done) override {
    start.metadata.emplace_back("sim-user", user_);
    link_->Unary(std::move(start), std::move(request), std::move(done));
  }
  std::shared_ptr<client::internal::Stream> OpenStream(
      CallStart start, client::internal::StreamEvents events) override {
    start.metadata.emplace_back("sim-user", user_);
    return link_->OpenStream(std::move(start), std::move(events));
  }

 private:
  const std::string user_;
  const std::shared_ptr<Transport> link_;
};

class RestrictedUserTest : public ControlTest {
 protected:
  RestrictedUserTest() {
    AddUser("root", {});
    AddUser("dan", PermissionsToGrant({}, shop_, AppAccess::kDeploy));
    Administer("AuthEnable", etcdserverpb::AuthEnableRequest());
  }
  ~RestrictedUserTest() override { Pass(5); }

  void Pass(int seconds) {
    cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(seconds));
  }
  void Administer(const std::string& method, const google::protobuf::MessageLite& request) {
    std::optional<absl::Status> end;
    link_->Unary({.endpoint = "m1:1", .method = "/etcdserverpb.Auth/" + method},
                 request.SerializeAsString(), [&end](const CallEnd& got) { end = got.status; });
    RunUntil([&end] { return end.has_value(); });
    EXPECT_EQ(end, absl::OkStatus()) << method;
  }
  // The user gets a role of the same name.
  void AddUser(const std::string& name, const std::vector<client::Permission>& permissions) {
    etcdserverpb::AuthUserAddRequest user;
    user.set_name(name);
    user.mutable_options()->set_no_password(true);
    Administer("UserAdd", user);
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(name);
    Administer("RoleAdd", role);
    for (const client::Permission& one : permissions) {
      etcdserverpb::AuthRoleGrantPermissionRequest grant;
      grant.set_name(name);
      grant.mutable_perm()->set_key(one.range.begin());
      grant.mutable_perm()->set_range_end(one.range.end());
      if (one.right != client::Right::kRead)
        grant.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
      Administer("RoleGrantPermission", grant);
    }
    etcdserverpb::AuthUserGrantRoleRequest member;
    member.set_user(name);
    member.set_role(name);
    Administer("UserGrantRole", member);
    Pass(1);
  }
  client::Client ClientOf(const std::string& user) {
    return client::Client(std::make_shared<client::internal::Core>(
        client::ClientOptions{}, std::vector<std::string>{"m1:1", "m2:1", "m3:1"}, loop_,
        std::make_shared<LinkOfUser>(user, link_)));
  }
  static compose::Package WithRows(const std::string& image = "good:1") {
    compose::Package package = Web(image);
    model::ServiceSpec web = *package.application.services.at("web");
    web.mounts = {{.source = "shop_rows", .target = "/rows"}};
    web.labels["tier"] = "front";
    package.application.services["web"] = web;
    package.application.volumes["shop_rows"] = {};
    return package;
  }
  static bool IsComplete(const model::ClusterView& view, const AppId& app) {
    const auto tasks = view.TasksOf(app);
    return tasks.size() == 1 && tasks[0]->second.allocation &&
           tasks[0]->second.allocation->spec->labels.contains("tier") &&
           tasks[0]->second.allocation->volumes.contains("shop_rows");
  }
  template <typename T>
  std::string ErrorOf(Future<T> future) {
    return std::string(Await(std::move(future)).status().message());
  }

  const std::shared_ptr<client::internal::Transport> link_ =
      std::make_shared<sim::MemberLink>(cluster_, loop_, way_);
  const client::Client dans_client_ = ClientOf("dan");
  const Context dan_{.client = dans_client_,
                     .now = context_.now,
                     .random = context_.random,
                     .agents = &agents_,
                     .authority = &authority_,
                     .workstation = &workstation_};
};

TEST_F(RestrictedUserTest, AVolumeInUseIsNotRemoved) {
  Up(WithRows());
  const RemoveVolumesResult result =
      Value(RemoveVolumes(dan_, {"shop_rows"}, {}, Disposal::kPurge));
  ASSERT_TRUE(result.in_use);
  EXPECT_THAT(result.in_use->users, ElementsAre(ServiceId{shop_, "web"}));
}

TEST_F(RestrictedUserTest, AContainerHasItsSpecEvenIfItsReleaseIsNoLongerStored) {
  Up(WithRows());
  EXPECT_TRUE(IsComplete(Value(ReadAppView(dan_, shop_)), shop_));
  model::Release later = *DesiredRelease(rules_.truth(), shop_);
  model::DesiredState desired = *rules_.truth().apps().at(shop_).desired;
  later.number = desired.release = 2;
  Value(client_.kv().PutAsync(model::ReleaseKey(shop_, 2), model::ToJson(later)));
  Value(client_.kv().PutAsync(model::DesiredStateKey(shop_), model::ToJson(desired)));
  Pass(10);
  Value(client_.kv().DeleteAsync(KeyRange::Key(model::ReleaseKey(shop_, 1))));
  EXPECT_TRUE(IsComplete(Value(ReadAppView(dan_, shop_)), shop_));
  EXPECT_TRUE(IsComplete(Value(ReadCluster(dan_)), shop_));
}

TEST_F(RestrictedUserTest, AJobHasItsSpec) {
  Up(Web("good:1", 0));
  const model::ApplicationSpec spec = WithRows().application;
  const model::Job job{.spec = spec.services.at("web"), .volumes = spec.volumes};
  Value(client_.kv().PutAsync(model::JobKey({shop_, "web-run-1"}), model::ToJson(job)));
  Pass(5);
  EXPECT_TRUE(IsComplete(Value(ReadAppView(dan_, shop_)), shop_));
  EXPECT_TRUE(IsComplete(Value(ReadCluster(dan_)), shop_));
}

TEST_F(RestrictedUserTest, AWaitFollowsTheCreationAndTheRemovalOfAContainer) {
  ClusterWatch watch(dan_, shop_);
  auto complete =
      watch.WaitFor([this](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
        return ReachedIf(IsComplete(view, shop_));
      });
  Pass(1);
  Up(WithRows());
  Value(std::move(complete));
  Value(RemoveApplication(dan_, shop_, VolumePolicy::kKeep));
  Value(WaitForRemoval(dan_, shop_));
}

TEST_F(RestrictedUserTest, AContainerIsRemovedAlthoughTheStoreHasLostItsRestart) {
  Up(Web("good:1"));
  Finish(RestartServices(context_, shop_, {}));
  LoseRestarts();
  EXPECT_TRUE(Await(RemoveContainers(dan_, {shop_, {"web"}}, VolumesToRemove::kNone)).ok());
  EXPECT_TRUE(rules_.truth().TasksOf(shop_).empty());
}

TEST_F(RestrictedUserTest, APlanIsThatOfAnAdmin) {
  Up(WithRows());
  const auto plan_of = [this](const Context& context, const std::string& image) {
    const Plan plan = Value(PlanDeployment(context, {.package = WithRows(image)}));
    std::vector<std::string> lines;
    lines.reserve(plan.steps.size());
    for (const auto& [action, one] : plan.steps)
      lines.push_back(absl::StrCat(static_cast<int>(action), " ", one.service(), " ", one.host));
    for (const PlannedVolume& volume : plan.volumes) lines.push_back(volume.mount.name);
    return lines;
  };
  for (const char* const image : {"good:1", "good:2"})
    EXPECT_EQ(plan_of(dan_, image), plan_of(context_, image));
}

TEST_F(RestrictedUserTest, AnApplicationWithoutContainersIsListedOnlyIfItIsPermitted) {
  compose::Package blog = Web("good:1", 0);
  blog.application.name = AppId("blog");
  Up(blog);
  Up(Web("good:1", 0));
  const std::vector<ApplicationSummary> listed = Value(ListApplications(dan_));
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].app, shop_);
}

TEST_F(RestrictedUserTest, ARefusalSaysThatAnAdminIsNeeded) {
  const model::SlotId slot{{shop_, "web"}, 1};
  const model::Volume volume{.host = "gone", .owner = slot, .generation = 1};
  Value(client_.kv().PutAsync(model::VolumeKey("shop_rows"), model::ToJson(volume)));
  EXPECT_THAT(ErrorOf(RemoveVolumes(dan_, {"shop_rows"}, {}, Disposal::kPurge)),
              HasSubstr("only an admin may remove a volume of a removed host"));

  // A scheduler would correct the next records.
  for (const auto& host : hosts_) WhenIdle(*host).KillAgent();
  const model::Allocation orphan{.id = model::AllocationId("shop-web-1-a"),
                                 .host = "h1",
                                 .slot = slot,
                                 .adopted = model::Adoption(),
                                 .spec = model::ServiceSpec{.image = "good:1"}};
  Value(client_.kv().PutAsync(model::EndpointKey(orphan.task()), ToJson(model::Endpoint(orphan))));
  EXPECT_THAT(ErrorOf(RemoveApplication(dan_, shop_, VolumePolicy::kKeep)),
              HasSubstr("only an admin may remove the orphaned containers of shop"));
  for (const auto& host : hosts_) host->StartAgent();
}

// The user "worker" has the permissions to read that a host without the role manager has.
TEST_F(RestrictedUserTest, AWorkerOfASmallClusterKeepsTheBuiltImagesOfStoredReleases) {
  std::vector<client::Permission> reads = {
      {client::Right::kRead, KeyRange::Key(cluster_keys::kScheduler)},
      {client::Right::kRead, KeyRange::Prefix(model::AllocationsPrefix("h2"))}};
  for (const char* const prefix :
       {cluster_keys::kHosts, cluster_keys::kSettings, cluster_keys::kSubnets,
        cluster_keys::kPlaces, cluster_keys::kRevoked})
    reads.push_back({client::Right::kRead, KeyRange::Prefix(prefix)});
  AddUser("worker", reads);
  Up(Web("good:1", 0));
  const std::string built = "sha256:" + std::string(64, 'a');
  const model::Release earlier{.number = 7, .application = Web(built).application};
  Value(client_.kv().PutAsync(model::ReleaseKey(shop_, 7), model::ToJson(earlier)));
  const client::Client worker = ClientOf("worker");
  agent::ViewCache cache(worker, "h2", [] {});
  cache.Start();
  RunUntil([&cache] { return cache.is_complete(); });
  EXPECT_FALSE(Await(discovery::ImagesToKeep(worker, cache)).ok()) << "no leader keeps a list yet";

  for (const auto& host : hosts_) {
    host->is_manager = host == hosts_[0];
    host->extensions.emplace_back([](const sim::SimHost::AgentParts& parts) {
      const auto keeper = std::make_shared<discovery::IndexKeeper>(parts.host.leader_context());
      client::EventLoop(parts.parts.client).Post([keeper, agent = &parts.host] {
        agent->SetFeature(model::kRegistryFeature, absl::OkStatus());
        keeper->Start();
      });
      return keeper;
    });
    WhenIdle(*host).KillAgent();
    host->StartAgent();
  }
  Pass(40);
  EXPECT_THAT(Value(discovery::ImagesToKeep(worker, cache)), ElementsAre(built));
  Value(client_.kv().DeleteAsync(KeyRange::Key(model::ReleaseKey(shop_, 7))));
  Pass(3);
  EXPECT_THAT(Value(discovery::ImagesToKeep(worker, cache)), IsEmpty());
}

}  // namespace
}  // namespace keelson::control
