#include "cluster/drivers/engine/container_api.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::engine {
namespace {

constexpr char kHelperLabel[] = "keelson.helper";
constexpr char kHelperEntrypoint[] = "never";

Request ContainerRequest(std::string method, const std::string& container, const char* suffix) {
  return {.method = std::move(method), .path = absl::StrCat("/containers/", container, suffix)};
}

Request ArchiveRequest(std::string method, const std::string& container, const std::string& path) {
  Request request = ContainerRequest(std::move(method), container, "/archive");
  request.query = {{"path", path}};
  request.type = "application/x-tar";
  request.timeout = absl::InfiniteDuration();
  return request;
}

std::vector<ContainerSummary> ReadSummaries(const JsonValue& list) {
  std::vector<ContainerSummary> summaries;
  for (const JsonValue& item : list.items) {
    const std::vector<std::string> names = item.TextsOf("Names");
    std::string name = names.empty() ? item.TextOf("Id") : names.front();
    if (name.starts_with("/")) name.erase(0, 1);
    summaries.push_back({item.TextOf("Id"), std::move(name), ReadLabels(Field(item, "Labels"))});
  }
  return summaries;
}

// The label alone is not enough, because a container inherits the labels of its image.
std::vector<std::string> ReadHelperIds(const JsonValue& list) {
  std::vector<std::string> ids;
  for (const JsonValue& item : list.items) {
    if (item.TextOf("State") == "created" && item.TextOf("Command") == kHelperEntrypoint)
      ids.push_back(item.TextOf("Id"));
  }
  return ids;
}

Request ListRequest(const std::string& label) {
  return {.path = "/containers/json", .query = {{"all", "1"}, LabelFilter(label)}};
}

}  // namespace

Operation<std::vector<ContainerSummary>> ListContainers(const std::string& label) {
  return Query(ListRequest(label), ReadSummaries);
}

Operation<Container> InspectContainer(const std::string& container) {
  return Query(ContainerRequest("GET", container, "/json"), ReadContainer);
}

Operation<std::string> CreateHelperContainer(const std::string& image, const HelperMount& mount) {
  const char* const type = mount.type == HelperMount::Type::kVolume ? "volume" : "bind";
  const JsonValue mounted = JsonValue::Object({{"Type", JsonValue::Text(type)},
                                               {"Source", JsonValue::Text(mount.source)},
                                               {"Target", JsonValue::Text(mount.target)}});
  const JsonValue body = JsonValue::Object(
      {{"Image", JsonValue::Text(image)},
       {"Entrypoint", JsonValue::Texts({kHelperEntrypoint})},
       {"Labels", LabelsBody({{kHelperLabel, "true"}})},
       {"HostConfig", JsonValue::Object({{"Mounts", JsonValue::Array({mounted})}})}});
  return Query({.method = "POST", .path = "/containers/create", .body = ToJson(body)},
               [](const JsonValue& created) { return created.TextOf("Id"); });
}

Operation<client::Done> StartContainer(const std::string& container) {
  return Command(ContainerRequest("POST", container, "/start"));
}

// The engine's address allocator writes "Address" with a capital; the kernel's text has none.
StartFailure ClassifyStartFailure(const absl::Status& status) {
  if (absl::StrContains(status.message(), "Address already in use")) {
    return StartFailure::kAddressInUse;
  }
  if (absl::StrContains(status.message(), "could not select device driver")) {
    return StartFailure::kNoDevice;
  }
  const size_t network = status.message().find("network ");
  if (status.message().find(" not found", network) != absl::string_view::npos) {
    return StartFailure::kNoNetwork;
  }
  const bool port = absl::StrContains(status.message(), "port is already allocated") ||
                    absl::StrContains(status.message(), "address already in use");
  return port ? StartFailure::kHostPortInUse : StartFailure::kOther;
}

Operation<client::Done> StopContainer(const std::string& container, absl::Duration timeout,
                                      std::optional<int64_t> grace_seconds) {
  Request request = ContainerRequest("POST", container, "/stop");
  if (grace_seconds) request.query = {{"t", std::to_string(*grace_seconds)}};
  request.timeout = timeout;
  return Command(std::move(request));
}

Operation<int64_t> WaitForContainer(const std::string& container) {
  return Query(ContainerRequest("POST", container, "/wait"),
               [](const JsonValue& exited) { return exited.IntOf("StatusCode"); });
}

Operation<std::string> ReadLastOutput(const std::string& container) {
  Request request = ContainerRequest("GET", container, "/logs");
  request.query = {{"stdout", "1"}, {"stderr", "1"}, {"tail", "5"}};
  return OutputQuery(std::move(request));
}

Operation<client::Done> RenameContainer(const std::string& container, const std::string& name) {
  Request request = ContainerRequest("POST", container, "/rename");
  request.query = {{"name", name}};
  return Command(std::move(request));
}

Operation<client::Done> RemoveContainer(const std::string& container, IfRunning if_running) {
  Request request = ContainerRequest("DELETE", container, "");
  if (if_running == IfRunning::kKill) request.query = {{"force", "1"}};
  return Command(std::move(request));
}

Operation<client::Done> RemoveTemporaryContainer(const std::string& container) {
  Request request = ContainerRequest("DELETE", container, "");
  request.query = {{"force", "1"}, {"v", "1"}};
  return Command(std::move(request));
}

absl::Status RemoveHelperContainers(const Docker& docker) {
  KEELSON_TRY_VALUE(helpers, docker.Run(Query(ListRequest(kHelperLabel), ReadHelperIds)));
  absl::Status status;
  for (const std::string& helper : helpers)
    status.Update(docker.Run(RemoveTemporaryContainer(helper)).status());
  return status;
}

absl::Status ReadLogs(const Docker& docker, const std::string& container, const LogQuery& query,
                      const LogLineSink& take, const std::function<bool()>& is_cancelled) {
  const auto inspected = docker.Run(InspectContainer(container));
  if (!inspected.ok()) return inspected.status();
  LogDecoder decoder(inspected->terminal, take);
  Request request = ContainerRequest("GET", container, "/logs");
  request.timeout = absl::InfiniteDuration();
  request.query = {{"stdout", "1"},
                   {"stderr", "1"},
                   {"timestamps", "1"},
                   {"follow", query.follow ? "1" : "0"},
                   {"tail", query.tail > 0 ? std::to_string(query.tail) : "all"}};
  if (query.since > 0) request.query.emplace_back("since", std::to_string(query.since));
  absl::Status received = docker.Receive(
      request, [&](std::string_view part) { return decoder.Add(part); }, is_cancelled);
  decoder.Finish();
  return received;
}

absl::Status DownloadArchive(const Docker& docker, const std::string& container,
                             const std::string& path, const ByteSink& sink) {
  return docker.Receive(ArchiveRequest("GET", container, path), sink);
}

absl::Status UploadArchive(const Docker& docker, const std::string& container,
                           const std::string& path, const ByteSource& source) {
  const auto reply = docker.Upload(ArchiveRequest("PUT", container, path), source);
  return reply.ok() ? StatusOf(*reply) : reply.status();
}

}  // namespace keelson::engine
