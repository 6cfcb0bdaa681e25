#include "kvctl/apps/mirror_output.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/mirror/controllers/status.h"
#include "kvctl/apps/display.h"

namespace keelson::kvctl {
namespace {

std::string CopyWarningText(const mirror::Warning& warning) {
  if (!warning.since) return warning.text;
  return absl::StrCat(warning.text, " (no current copy for ", AgeOf(*warning.since), ")");
}

std::string NameListJson(const std::set<std::string>& names) {
  return ToJson(JsonValue::Texts(std::vector<std::string>(names.begin(), names.end())));
}

}  // namespace

FlagSpec CopiesFlag() {
  return {.name = "copies",
          .kind = FlagSpec::Kind::kString,
          .value_name = "N",
          .help = "with 2, mirror the volumes to a second host that takes over; later runs keep it",
          .choices = {"1", "2"}};
}

void ApplyCopiesFlag(const ParsedFlags& flags, compose::Package* package) {
  if (!flags.Has("copies") || flags.String("copies").empty()) return;
  package->copies = flags.String("copies") == "2" ? 2 : 1;
}

CopiesListing::CopiesListing(const Session& session, std::optional<model::AppId> app)
    : app_(std::move(app)) {
  // The listing itself has reported unreadable records.
  control::Context context = session.context();
  context.on_progress = nullptr;
  auto view = control::ReadCluster(context, app_).Get();
  if (view.ok()) {
    view_ = *std::move(view);
  } else {
    session.invocation().err() << "can't read the state of second copies: "
                               << view.status().message() << "\n";
  }
}

std::optional<std::string> CopiesListing::MirrorOn(const std::string& volume,
                                                   const std::string& host) const {
  const auto found = view_.resources().volumes().find(volume);
  if (found == view_.resources().volumes().end() || found->second.host != host) return std::nullopt;
  const std::optional<std::string>& name = found->second.mirror;
  return name && FindMirror(view_, *name) != nullptr ? name : std::nullopt;
}

std::string CopiesListing::Text(const std::string& volume, const std::string& host) const {
  const std::optional<std::string> name = MirrorOn(volume, host);
  if (!name) return "-";
  const model::Mirror& mirror = *FindMirror(view_, *name);
  const mirror::MirrorStatus status = mirror::StatusOf(view_, *name);
  std::string text = absl::StrCat(mirror.copy ? *mirror.copy + " " : "", NameOf(status.state));
  if (status.synced_percent) absl::StrAppend(&text, " ", *status.synced_percent, "%");
  const model::MirrorReport* const report = FindMirrorReport(view_, *name, mirror.primary);
  if (report == nullptr || !report->used_percent) return text;
  return absl::StrCat(text, ", ", *report->used_percent, "% of ", mirror::SizeText(mirror.bytes),
                      " used");
}

std::string CopiesListing::Json(const std::string& volume, const std::string& host) const {
  const std::optional<std::string> name = MirrorOn(volume, host);
  if (!name) return "null";
  const model::Mirror& mirror = *FindMirror(view_, *name);
  const mirror::MirrorStatus status = mirror::StatusOf(view_, *name);
  JsonObject object;
  object.Text("name", *name)
      .Text("primary", mirror.primary)
      .SomeText("copy", mirror.copy.value_or(""))
      .Text("state", NameOf(status.state))
      .Text("detail", status.detail)
      .Int("bytes", mirror.bytes)
      .Int("port", mirror.port())
      .Raw("kept", NameListJson(mirror.kept));
  if (status.since) object.Int("stale_since", *status.since);
  if (status.synced_percent) object.Int("synced_percent", *status.synced_percent);
  const model::MirrorReport* const report = FindMirrorReport(view_, *name, mirror.primary);
  if (report != nullptr && report->used_percent) object.Int("used_percent", *report->used_percent);
  if (const auto verified = mirror::LastVerification(view_, *name))
    object.Int("verified_at", verified->at).Int("differing_bytes", verified->differing_bytes);
  return object.Done();
}

void CopiesListing::PrintWarnings(std::ostream& out) const {
  for (const mirror::Warning& warning : mirror::WarningsIn(view_)) {
    if (!app_ || warning.app == app_)
      out << CopyWarningText(warning) << ". " << warning.advice << "\n";
  }
}

void PrintSurvival(const mirror::Survival& survival, std::ostream& out) {
  for (const mirror::PlannedMirror& mirror : survival.mirrors) {
    out << absl::StrJoin(mirror.volumes, ", ") << ": " << mirror::SizeText(mirror.bytes) << " on "
        << mirror.primary
        << (mirror.copy ? ", with a second copy on " + *mirror.copy
                        : ", without a second copy: " + mirror.problem.value_or("its host is lost"))
        << "\n";
  }
  for (const auto& [host, losses] : survival.losses) {
    const auto& moved = survival.moved_ports.at(host);
    if (losses.empty() && moved.empty())
      out << "if " << host << " is lost, all services run on the other hosts\n";
    for (const auto& [service, to] : moved) {
      out << "if " << host << " is lost, the loopback port of " << service << " moves to " << to
          << ", so a program of " << host
          << " that serves it, such as a proxy, must run there too\n";
    }
    for (const auto& [service, reason] : losses)
      out << "if " << host << " is lost, " << service << " waits: " << reason << "\n";
  }
}

std::string SurvivalJson(const mirror::Survival& survival) {
  JsonArray mirrors;
  for (const mirror::PlannedMirror& mirror : survival.mirrors) {
    mirrors.Raw(JsonObject()
                    .Raw("volumes", NameListJson(mirror.volumes))
                    .Text("primary", mirror.primary)
                    .SomeText("copy", mirror.copy.value_or(""))
                    .SomeText("problem", mirror.problem.value_or(""))
                    .Int("bytes", mirror.bytes)
                    .Done());
  }
  JsonArray hosts;
  for (const auto& [host, losses] : survival.losses) {
    JsonArray waiting;
    for (const auto& [service, reason] : losses)
      waiting.Raw(JsonObject().Text("service", service).Text("reason", reason).Done());
    JsonArray moved;
    for (const auto& [service, to] : survival.moved_ports.at(host))
      moved.Raw(JsonObject().Text("service", service).Text("host", to).Done());
    hosts.Raw(JsonObject()
                  .Text("host", host)
                  .Raw("waiting", waiting.Done())
                  .Raw("moved_ports", moved.Done())
                  .Done());
  }
  return JsonObject().Raw("mirrors", mirrors.Done()).Raw("host_losses", hosts.Done()).Done();
}

}  // namespace keelson::kvctl
