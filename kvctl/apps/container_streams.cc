// events and export, with the output of Docker Compose.
#include <mutex>
#include <ostream>
#include <thread>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/verbs.h"
#include "kvctl/compose/records.h"
#include "kvctl/transfer/save_file.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<api::EventPeriod> PeriodOf(const ParsedFlags& flags) {
  api::EventPeriod period;
  for (const auto& [name, end] : {std::pair("since", &period.since), {"until", &period.until}}) {
    if (flags.String(name).empty()) continue;
    KEELSON_TRY_VALUE(time, ParseMoment(flags.String(name), absl::Now()));
    *end = absl::ToUnixSeconds(time);
  }
  return period;
}

// Returns nothing for an event of a job, or of a service that was not named.
std::optional<std::string> EventLine(api::EngineEvent event, const Target& target, bool json) {
  const std::string service = event.attributes["com.docker.compose.service"];
  const bool is_named = target.named.empty() || absl::c_linear_search(target.named, service);
  if (!is_named || event.attributes["keelson.hash"] == model::kJobHash) return std::nullopt;
  std::erase_if(event.attributes, [](const auto& entry) {
    return entry.first.starts_with("com.docker.compose.") || entry.first.starts_with("keelson.");
  });
  const absl::Time time = absl::FromUnixNanos(event.nanoseconds);
  if (!json) {
    return absl::StrCat(absl::FormatTime("%Y-%m-%d %H:%M:%E6S", time, absl::LocalTimeZone()),
                        " container ", event.action, " ", event.container, " (",
                        absl::StrJoin(event.attributes, ", ", absl::PairFormatter("=")), ")");
  }
  JsonValue attributes = JsonValue::Object();
  for (const auto& [name, value] : event.attributes) attributes.Set(name, JsonValue::Text(value));
  return ToJson(JsonValue::Object({{"action", JsonValue::Text(event.action)},
                                   {"attributes", attributes},
                                   {"id", JsonValue::Text(event.container)},
                                   {"service", JsonValue::Text(service)},
                                   {"time", JsonValue::Text(absl::FormatTime(time))},
                                   {"type", JsonValue::Text("container")}}));
}

}  // namespace

absl::StatusOr<int> PrintEngineEvents(Session& session) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(period, PeriodOf(invocation.flags()));
  KEELSON_TRY_VALUE(target, FindTarget(session, invocation.arguments(), /*may_be_absent=*/true));
  KEELSON_TRY_VALUE(hosts, session.Hosts());
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context(), target.app).Get());
  const bool json = invocation.flags().Bool("json") ||
                    (!invocation.is_compose() && invocation.flags().String("output") == "json");
  std::mutex mutex;  // guards the output and `code`
  int code = kOk;
  const auto print = [&](const api::EngineEvent& event) {
    const std::lock_guard lock(mutex);
    if (const auto line = EventLine(event, target, json)) invocation.out() << *line << std::endl;
  };
  std::vector<std::thread> readers;
  for (const api::HostAddress& host : control::LiveAgents(view)) {
    readers.emplace_back([&, host] {
      const absl::Status status =
          api::ContainerClient(*hosts, host).Events(target.app.str(), period, print);
      if (status.ok()) return;
      const std::lock_guard lock(mutex);
      invocation.err() << "The events of " << host.name << " are missing: " << status.message()
                       << "\n";
      code = kFailed;
    });
  }
  for (std::thread& reader : readers) reader.join();
  return code;
}

absl::StatusOr<int> ExportContainer(Session& session) {
  const Invocation& invocation = session.invocation();
  const std::string& name = invocation.flags().String(kOutputFileFlag);
  if (name.empty() && invocation.out_is_terminal()) {
    return absl::InvalidArgumentError("the archive would go to a terminal; use -o FILE or a pipe");
  }
  KEELSON_TRY_VALUE(target, FindTarget(session, invocation.arguments()));
  KEELSON_TRY_VALUE(hosts, session.Hosts());
  const model::ServiceId service{target.app, target.named.front()};
  KEELSON_TRY_VALUE(
      task, control::FindTask(session.context(), service, SlotOfIndex(invocation.flags())).Get());
  const auto file = SaveFile::Create(name.empty() ? "-" : name, invocation.out());
  if (!file.ok()) return control::Refused(file.status());
  absl::Status status;
  const absl::Status read =
      api::ContainerClient(*hosts, task.host).Export(task.container, [&](std::string_view part) {
        status = (*file)->Append(part);
        return status.ok();
      });
  status.Update(read);
  if (status.ok()) status = (*file)->Commit();
  if (!status.ok()) return control::Refused(status);
  return 0;
}

}  // namespace keelson::kvctl
