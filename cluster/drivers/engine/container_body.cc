#include "cluster/drivers/engine/container_body.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/body_writer.h"
#include "cluster/drivers/engine/host_config.h"

namespace keelson::engine {
namespace {

model::StringList EnvironmentOf(const model::ServiceSpec& spec, const ContainerOptions& options) {
  model::StringList variables;
  for (const auto& [name, value] : spec.process.environment) {
    variables.push_back(absl::StrCat(name, "=", value));
  }
  // The engine removes a variable that has no equals sign.
  for (const std::string& name : spec.process.unset_environment) {
    if (!spec.process.environment.contains(name)) variables.push_back(name);
  }
  if (options.fencing_token) {
    variables.push_back(absl::StrCat("KEELSON_FENCING_TOKEN=", *options.fencing_token));
  }
  return variables;
}

// Keelson's labels override those of the service.
Labels AllLabelsOf(const model::ServiceSpec& spec, const ContainerOptions& options) {
  Labels labels = options.labels;
  if (options.fencing_token || HasTimedRestarts(spec)) {
    labels[kRestartLabel] = model::RestartOf(spec).mode_name();
  }
  if (options.fencing_token) labels[kFenceLabel] = absl::StrCat(*options.fencing_token);
  if (!spec.pre_start.empty()) labels[kPreStartLabel] = absl::StrCat(spec.pre_start.size());
  labels.insert(spec.labels.begin(), spec.labels.end());
  return labels;
}

BodyWriter HealthcheckOf(const model::HealthcheckSpec& check) {
  return BodyWriter()
      .Add("Test", check.disable ? std::optional(model::StringList{"NONE"}) : check.test)
      .Add("Interval", check.interval)
      .Add("Timeout", check.timeout)
      .Add("Retries", check.retries)
      .Add("StartPeriod", check.start_period)
      .Add("StartInterval", check.start_interval);
}

BodyWriter ExposedPortsOf(const model::ServiceSpec& spec) {
  BodyWriter exposed;
  for (const std::string& port : spec.expose) {
    exposed.Set(absl::StrContains(port, "/") ? port : port + "/tcp", BodyWriter());
  }
  for (const model::PortSpec& port : spec.ports) {
    exposed.Set(model::TargetOf(port).ToString(), BodyWriter());
  }
  return exposed;
}

void AddProcess(const model::ProcessSpec& process, BodyWriter& body) {
  body.Add("User", process.user)
      .Add("WorkingDir", process.working_dir)
      .Add("Tty", process.tty)
      .Add("OpenStdin", process.stdin_open)
      .Add("StdinOnce", process.stdin_once)
      .Add("Cmd", process.command)
      .Add("Entrypoint", process.entrypoint)
      .Add("StopSignal", process.stop_signal);
  if (process.stop_grace_period > absl::ZeroDuration()) {
    const absl::Duration grace = absl::Ceil(process.stop_grace_period, absl::Seconds(1));
    body.Set("StopTimeout", absl::ToInt64Seconds(grace));
  }
}

}  // namespace

bool HasOwnNetworkStack(const model::ServiceSpec& spec) {
  using Kind = model::NamespaceMode::Kind;
  const model::NamespaceMode& mode = spec.network_mode;
  return mode.kind == Kind::kDefault || (mode.kind == Kind::kOther && mode.name == "bridge");
}

absl::Status CheckSupport(const model::ServiceSpec& spec, const std::string& version) {
  constexpr int kHasSubpath = 26;
  constexpr int kMountsImages = 28;
  int major = 0;
  const bool known = absl::SimpleAtoi(version.substr(0, version.find('.')), &major);
  for (const model::MountSpec& mount : spec.mounts) {
    const bool is_image = mount.type == model::MountType::kImage;
    const int needed = is_image ? kMountsImages : kHasSubpath;
    if ((!is_image && mount.volume.subpath.empty()) || !known || major >= needed) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(is_image ? "the image at " : "the `subpath` of ", mount.target,
                     " needs Docker ", needed, " or later, and this host has ", version));
  }
  return absl::OkStatus();
}

Operation<std::string> CreateContainer(const std::string& name, const model::ServiceSpec& spec,
                                       const ContainerOptions& options) {
  BodyWriter body;
  body.Add("Image", spec.image).Add("Hostname", spec.hostname).Add("Domainname", spec.domainname);
  AddProcess(spec.process, body);
  body.Add("Env", EnvironmentOf(spec, options)).Set("Labels", AllLabelsOf(spec, options));
  if (spec.healthcheck) body.Set("Healthcheck", HealthcheckOf(*spec.healthcheck));
  body.Add("ExposedPorts", ExposedPortsOf(spec));
  EndpointSettings endpoint = options.endpoint;
  if (!endpoint.mac && !spec.mac_address.empty()) endpoint.mac = spec.mac_address;
  if (HasOwnNetworkStack(spec)) {
    const BodyWriter endpoints = BodyWriter().Set(endpoint.network, EndpointBody(endpoint));
    body.Set("NetworkingConfig", BodyWriter().Set("EndpointsConfig", endpoints));
  }
  body.Set("HostConfig", HostConfigOf(spec, options));
  Request request{.method = "POST",
                  .path = "/containers/create",
                  .query = {{"name", name}},
                  .body = ToJson(body.json())};
  if (HasOwnNetworkStack(spec) && endpoint.mac) {
    // Before API 1.44 only the container has a MAC address, and from 1.52 on only the endpoint.
    request.old_below_minor = 44;
    request.old_body = ToJson(body.Add("MacAddress", *endpoint.mac).json());
  }
  return Query(std::move(request), [](const JsonValue& created) { return created.TextOf("Id"); });
}

}  // namespace keelson::engine
