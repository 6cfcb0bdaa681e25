#include "tests/cluster/fake_engine.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "tests/cluster/fake_replies.h"

namespace keelson::testing {
namespace {

using engine::Reply;
using engine::Request;

bool Runs(const FakeEngine::Container& container) { return container.status == "running"; }

JsonValue MountsOf(const FakeEngine::Container& container) {
  JsonValue mounts = JsonValue::Array();
  for (const std::string& name : FakeEngine::VolumesOf(container))
    mounts.items.push_back(
        JsonValue::Object({{"Type", JsonValue::Text("volume")}, {"Name", JsonValue::Text(name)}}));
  return mounts;
}

// The engine creates the missing source of such a mount, but not the target of a link.
std::optional<std::string> DanglingBindOf(const FakeEngine::Container& container,
                                          const FakeDisk* disk) {
  for (const std::string& bind : engine::Field(container.body, "HostConfig").TextsOf("Binds")) {
    std::string source = bind.substr(0, bind.find(':'));
    if (disk != nullptr && disk->Dangles(source)) return source;
  }
  return std::nullopt;
}

std::optional<std::string> JoinedContainerOf(const FakeEngine::Container& container) {
  const std::string mode = engine::Field(container.body, "HostConfig").TextOf("NetworkMode");
  if (!mode.starts_with("container:")) return std::nullopt;
  return mode.substr(mode.find(':') + 1);
}

JsonValue TimeOfTick(int64_t tick) {
  return JsonValue::Text(
      absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixMillis(tick), absl::UTCTimeZone()));
}

}  // namespace

client::Future<Reply> FakeEngine::Send(Request request) {
  const client::Promise<Reply> promise(loop_);
  asked_.push_back(request.method + " " + request.path);
  if (holds_removals_ && asked_.back().starts_with("DELETE /containers/")) {
    return held_removals_.emplace_back(std::move(request), promise).second.GetFuture();
  }
  absl::StatusOr<Reply> reply;
  if (!away_) reply = Answer(request);
  if (away_) reply = absl::UnavailableError("the engine is away");  // It may have died meanwhile.
  if (times_out_ && request.path.ends_with(*times_out_)) {
    times_out_.reset();
    reply = absl::DeadlineExceededError("the engine did not respond");
  }
  if (request.take && reply.ok() && reply->status < 300) {
    request.take(std::exchange(reply->body, ""));
  }
  promise.Set(std::move(reply));
  return promise.GetFuture();
}

const FakeEngine::Container* FakeEngine::Find(const std::string& name) const {
  for (const auto& [id, container] : containers_) {
    if (container.name == name || id == name) return &container;
  }
  return nullptr;
}

bool FakeEngine::HasNetwork(const std::string& name) const {
  const Container* const container = Find(name);
  if (container == nullptr || !Runs(*container)) return false;
  const auto owner = JoinedContainerOf(*container);
  return !owner || (HasNetwork(*owner) &&
                    containers_.at(*owner).network_namespace == container->network_namespace);
}

bool FakeEngine::CanJoinNetwork(const Container& container) const {
  const auto owner = JoinedContainerOf(container);
  return !owner || (containers_.contains(*owner) && Runs(containers_.at(*owner)));
}

void FakeEngine::CountStart(Container& container) {
  ++container.starts;
  container.started_at = ++clock_;
  const auto owner = JoinedContainerOf(container);
  container.network_namespace = owner ? containers_.at(*owner).network_namespace : clock_;
}

void FakeEngine::Exit(const std::string& name, int64_t code) {
  Container& container = containers_.at(Find(name)->id);
  container.exit_code = code;
  container.finished_at = ++clock_;
  const JsonValue* const host = container.body.Find("HostConfig");
  const std::string policy = host->Find("RestartPolicy")->TextOf("Name");
  const bool again =
      policy == "always" || policy == "unless-stopped" || (policy == "on-failure" && code != 0);
  container.status = again && CanJoinNetwork(container) && !DanglingBindOf(container, disk_)
                         ? "running"
                         : "exited";
  if (!Runs(container)) return;
  CountStart(container);
  container.exit_code = 0;
}

void FakeEngine::Print(const std::string& name, const std::string& line) {
  const std::string message = absl::StrCat("2027-01-15T08:00:00.000000000Z ", line, "\n");
  const std::string head = {1, 0, 0, 0, 0, 0, 0, static_cast<char>(message.size())};
  containers_.at(Find(name)->id).log += head + message;
}

void FakeEngine::FinishRemovals() {
  holds_removals_ = false;
  for (const auto& [request, reply] : std::exchange(held_removals_, {})) reply.Set(Answer(request));
}

FakeEngine::Processes FakeEngine::ProcessesOf(const std::set<std::string>& ids) const {
  Processes processes;
  for (const std::string& id : ids) {
    const auto found = containers_.find(id);
    if (found != containers_.end() && Runs(found->second))
      processes[static_cast<int>(found->second.started_at)] = id;
    if (strays_.contains(id)) processes[strays_.at(id)] = id;
  }
  return processes;
}

FakeEngine::Processes FakeEngine::Kill(const Processes& processes) {
  Processes killed;
  for (const auto& [process, id] : processes) {
    if (!ProcessesOf({id}).contains(process)) continue;
    KEELSON_CHECK(strays_.contains(id), "no agent kills a program that the engine knows");
    strays_.erase(id);
    killed[process] = id;
  }
  return killed;
}

void FakeEngine::Reboot() {
  strays_.clear();
  std::vector<std::string> running;
  for (const auto& [id, container] : containers_) {
    if (Runs(container)) running.push_back(container.name);
  }
  for (const std::string& name : running) Exit(name, 137);
}

void FakeEngine::HaltContainers() {
  for (auto& [id, container] : containers_) {
    if (!Runs(container)) continue;
    container.status = "exited";
    halted_.push_back(id);
  }
}

std::vector<std::string> FakeEngine::RestartHaltedContainers() {
  std::vector<std::string> running;
  for (const std::string& id : std::exchange(halted_, {})) {
    if (!containers_.contains(id)) continue;
    Exit(id, 143);
    if (Runs(containers_.at(id))) running.push_back(id);
  }
  return running;
}

void FakeEngine::SetHealth(const std::string& name, const std::string& status) {
  containers_.at(Find(name)->id).health = status;
}

Reply FakeEngine::Answer(const Request& request) {
  const std::vector<std::string> path = absl::StrSplit(request.path.substr(1), '/');
  const std::string kind = absl::StrCat(request.method, " ", request.path);
  if (const auto failure = failures_.find(kind); failure != failures_.end()) {
    const Reply reply = failure->second;
    failures_.erase(failure);
    return reply;
  }
  if (path[0] == "containers") return OnContainers(request, path);
  if (path[0] == "exec" && path[2] == "start") {
    const std::string head = {1, 0, 0, 0, 0, 0, 0, static_cast<char>(program_output_.size())};
    return {200, program_output_.empty() ? "" : head + program_output_};
  }
  if (path[0] == "exec") {
    return JsonReply(200, JsonValue::Object({{"ExitCode", JsonValue::Int(program_end_)}}));
  }
  if (path[0] == "info") {
    return JsonReply(200, JsonValue::Object({{"ServerVersion", JsonValue::Text("20.10.24")},
                                             {"DockerRootDir", JsonValue::Text("/var/lib/docker")},
                                             {"OSType", JsonValue::Text("linux")},
                                             {"Architecture", JsonValue::Text("x86_64")},
                                             {"NCPU", JsonValue::Int(cpus_)},
                                             {"MemTotal", JsonValue::Int(cpus_ << 31)}}));
  }
  if (path[0] == "images") {
    return images_.Answer(request, [this](const std::string& image) {
      return std::any_of(containers_.begin(), containers_.end(), [&](const auto& entry) {
        return images_.IdOf(entry.second.body.TextOf("Image")) == image;
      });
    });
  }
  if (path[0] == "networks") return OnNetworks(request, path);
  return OnVolumes(request, path);
}

Reply FakeEngine::OnVolumes(const Request& request, const std::vector<std::string>& path) {
  if (path.size() == 1) {
    JsonValue list = JsonValue::Array();
    for (const auto& [name, value] : volumes_) list.items.push_back(value);
    return JsonReply(200, JsonValue::Object({{"Volumes", std::move(list)}}));
  }
  if (path[1] == "create") {
    const JsonValue body = *ParseJson(request.body);
    return JsonReply(201, AddVolume(body));
  }
  const auto found = volumes_.find(path[1]);
  if (found == volumes_.end()) return ErrorReply(404, "not found");
  if (request.method != "DELETE") return JsonReply(200, found->second);
  for (const auto& [id, container] : containers_) {
    if (VolumesOf(container).contains(path[1])) return ErrorReply(409, "volume is in use");
  }
  volumes_.erase(found);
  if (disk_ != nullptr) disk_->RemoveAll("/var/lib/docker/volumes/" + path[1]);
  return {204, ""};
}

const JsonValue& FakeEngine::AddVolume(JsonValue body) {
  const std::string name = body.TextOf("Name");
  body.Set("CreatedAt", JsonValue::Text(absl::StrCat("volume ", ++last_volume_)));
  if (body.Find("Driver") == nullptr) body.Set("Driver", JsonValue::Text("local"));
  if (const JsonValue* const options = body.Find("DriverOpts"))
    body.Set("Options", JsonValue(*options));
  body.Set("Mountpoint", JsonValue::Text(PathOf(name)));
  if (disk_ != nullptr && !volumes_.contains(name)) disk_->AddDirectory(PathOf(name));
  return volumes_.try_emplace(name, std::move(body)).first->second;
}

std::set<std::string> FakeEngine::VolumesOf(const Container& container) {
  std::set<std::string> names;
  for (const JsonValue& mount : container.body.Find("HostConfig")->ItemsOf("Mounts")) {
    if (mount.TextOf("Type") == "volume") names.insert(mount.TextOf("Source"));
  }
  return names;
}

FakeEngine::Storage FakeEngine::SwapStorage(Storage other) {
  containers_.clear();
  return std::exchange(volumes_, std::move(other));
}

// A network's id is its name.
Reply FakeEngine::OnNetworks(const Request& request, const std::vector<std::string>& path) {
  if (path.size() == 1) {
    const bool ours = !QueryOf(request, "filters").empty();
    JsonValue list = JsonValue::Array();
    for (const auto& [name, value] : networks_) {
      if (!ours || value.Find("Labels") != nullptr) list.items.push_back(value);
    }
    return JsonReply(200, list);
  }
  if (path[1] == "create") {
    JsonValue body = *ParseJson(request.body);
    body.Set("Id", JsonValue::Text(body.TextOf("Name")));
    networks_[body.TextOf("Name")] = body;
    return JsonReply(201, body);
  }
  const auto found = networks_.find(path[1]);
  if (found == networks_.end()) return ErrorReply(404, "network " + path[1] + " not found");
  if (request.method == "DELETE") {
    networks_.erase(found);
    return {204, ""};
  }
  if (path.size() == 3 && path[2] == "connect") {
    const JsonValue body = *ParseJson(request.body);
    JsonValue& made = containers_.at(body.TextOf("Container")).body;
    made.Find("NetworkingConfig")
        ->Find("EndpointsConfig")
        ->Set(path[1], *body.Find("EndpointConfig"));
  }
  return JsonReply(200, found->second);
}

Reply FakeEngine::Create(const Request& request) {
  const std::string name = QueryOf(request, "name");
  const JsonValue body = *ParseJson(request.body);
  if (const Container* const other = Find(name)) {
    return ErrorReply(409,
                      absl::StrFormat("Conflict. The container name \"/%s\" is already in use by "
                                      "container \"%s\".",
                                      name, other->id));
  }
  if (!images_.Has(body.TextOf("Image"))) {
    return ErrorReply(404, "No such image: " + body.TextOf("Image"));
  }
  const std::string id = absl::StrFormat("%064x", ++last_id_);
  containers_[id] = {.id = id, .name = name, .body = body};
  for (const std::string& volume : VolumesOf(containers_[id]))
    AddVolume(JsonValue::Object({{"Name", JsonValue::Text(volume)}}));
  if (body.Find("Healthcheck") != nullptr) containers_[id].health = "starting";
  return JsonReply(201, JsonValue::Object({{"Id", JsonValue::Text(id)}}));
}

Reply FakeEngine::Start(Container& container) {
  if (Runs(container)) return {304, ""};
  for (const std::string& volume : VolumesOf(container)) {
    if (disk_ != nullptr && !disk_->Exists(PathOf(volume)))
      return ErrorReply(500, PathOf(volume) + ": no such file or directory");
  }
  if (const auto source = DanglingBindOf(container, disk_))
    return ErrorReply(500, "mkdir " + *source + ": file exists");
  if (!CanJoinNetwork(container))
    return ErrorReply(409, "cannot join network of a non running container");
  if (strays_.contains(container.id)) return ErrorReply(500, "id already in use");
  if (std::exchange(dies_in_start_, false)) {
    strays_[container.id] = static_cast<int>(++clock_);
    away_ = true;
    return {};
  }
  container.status = std::exchange(exits_at_start_, false) ? "exited" : "running";
  CountStart(container);
  return {204, ""};
}

Reply FakeEngine::OnContainers(const Request& request, const std::vector<std::string>& path) {
  if (path[1] == "create") return Create(request);
  if (path[1] == "json") {
    JsonValue list = JsonValue::Array();
    for (const auto& [id, container] : containers_) {
      list.items.push_back(
          JsonValue::Object({{"Id", JsonValue::Text(id)},
                             {"Names", JsonValue::Texts({"/" + container.name})},
                             {"State", JsonValue::Text(container.status)},
                             {"Mounts", MountsOf(container)},
                             {"Labels", engine::Field(container.body, "Labels")}}));
    }
    return JsonReply(200, list);
  }
  const Container* const found = Find(path[1]);
  if (found == nullptr) return ErrorReply(404, "No such container: " + path[1]);
  Container& container = containers_.at(found->id);
  if (request.method == "DELETE") {
    containers_.erase(container.id);
    return {204, ""};
  }
  const std::string& verb = path[2];
  if (verb == "json") return JsonReply(200, Inspect(container));
  if (verb == "logs") return {200, container.log};
  if (verb == "start") return Start(container);
  if (verb == "exec") {
    if (!Runs(container)) return ErrorReply(409, "Container " + container.id + " is not running");
    happened_.push_back(request.body);
    return JsonReply(201, JsonValue::Object({{"Id", JsonValue::Text("program")}}));
  } else if (verb == "stop") {
    if (!Runs(container)) return {304, ""};
    happened_.push_back("stop " + container.name);
    container.status = "exited";
    container.exit_code = 137;
    container.finished_at = ++clock_;
  } else if (verb == "rename") {
    container.name = QueryOf(request, "name");
  }
  return {204, ""};
}

JsonValue FakeEngine::Inspect(const Container& container) const {
  JsonValue state = JsonValue::Object({{"Status", JsonValue::Text(container.status)},
                                       {"ExitCode", JsonValue::Int(container.exit_code)},
                                       {"StartedAt", TimeOfTick(container.started_at)},
                                       {"FinishedAt", TimeOfTick(container.finished_at)}});
  if (!container.health.empty()) {
    state.Set("Health", JsonValue::Object({{"Status", JsonValue::Text(container.health)}}));
  }
  JsonValue networks = JsonValue::Object();
  if (const JsonValue* const wanted = container.body.Find("NetworkingConfig")) {
    for (const auto& [name, endpoint] : wanted->MembersOf("EndpointsConfig")) {
      JsonValue network = endpoint;
      const JsonValue* const ipam = endpoint.Find("IPAMConfig");
      if (Runs(container) && ipam != nullptr) {
        network.Set("IPAddress", JsonValue::Text(ipam->TextOf("IPv4Address")));
      }
      networks.Set(name, std::move(network));
    }
  }
  // The engine chooses a port where it may.
  JsonValue ports = JsonValue::Object();
  const JsonValue* const bindings = container.body.Find("HostConfig")->Find("PortBindings");
  if (Runs(container) && bindings != nullptr) {
    ports = *bindings;
    for (auto& [name, list] : ports.members) {
      for (JsonValue& one : list.items) {
        if (one.TextOf("HostPort").empty()) one.Set("HostPort", JsonValue::Text("49153"));
      }
    }
  }
  JsonValue config = container.body;
  for (auto& [name, value] : config.members) {
    // Docker 20.10 drops this key.
    if (name == "Healthcheck") value.Set("StartInterval", JsonValue::Int(0));
  }
  return JsonValue::Object(
      {{"Id", JsonValue::Text(container.id)},
       {"Name", JsonValue::Text("/" + container.name)},
       {"Image", JsonValue::Text(images_.IdOf(container.body.TextOf("Image")))},
       {"RestartCount", JsonValue::Int(std::max<int64_t>(container.starts - 1, 0))},
       {"State", std::move(state)},
       {"Config", std::move(config)},
       {"HostConfig", *container.body.Find("HostConfig")},
       {"NetworkSettings",
        JsonValue::Object({{"Networks", std::move(networks)}, {"Ports", std::move(ports)}})}});
}

}  // namespace keelson::testing
