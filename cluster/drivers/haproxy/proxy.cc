#include "cluster/drivers/haproxy/proxy.h"

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/subprocess.h"
#include "base/try.h"
#include "cluster/web/x509.h"

namespace keelson::haproxy {
namespace {

absl::Status WriteFiles(const Desired& desired, const Layout& layout, const Site& site) {
  // HAProxy cannot delete the first certificate of a list, so that one serves no name.
  const web::Key key = web::Key::Generate();
  Map files = {{"haproxy.cfg", ConfigText(layout, site)},
               {"pem/default.pem", key.MakeAuthority({"invalid"}, absl::Now()) + key.Pem()},
               {"certificates", site.directory + "/pem/default.pem default.invalid\n"}};
  for (const auto& [file, map] : layout.maps)
    files[file] = absl::StrJoin(map, "\n", absl::PairFormatter(" ")) + "\n";
  for (const auto& [file, name] : layout.certificates) {
    files["pem/" + file] = desired.certificates.at(name);
    absl::StrAppend(&files["certificates"], site.directory, "/pem/", file, " ", name, "\n");
  }
  for (const char* const below : {"", "/empty", "/pem"})
    KEELSON_TRY(CreatePrivateDirectory(site.directory + below));
  // After its chroot, the user haproxy connects to a socket in there.
  std::error_code ignored;
  std::filesystem::permissions(site.directory + "/empty", std::filesystem::perms::others_exec,
                               std::filesystem::perm_options::add, ignored);
  for (const auto& [file, text] : files) {
    KEELSON_TRY(
        WriteFileAtomically(absl::StrCat(site.directory, "/", file), text, {.durable = false}));
  }
  return absl::OkStatus();
}

// A new process takes the sockets of the former one, which ends after its last connection.
absl::Status Load(const Desired& desired, const Layout& layout, const Site& site,
                  std::optional<int> former) {
  KEELSON_TRY(WriteFiles(desired, layout, site));
  std::vector<std::string> words = {"haproxy", "-D", "-f", site.directory + "/haproxy.cfg"};
  if (former)
    words.insert(words.end(), {"-x", site.directory + "/socket", "-sf", absl::StrCat(*former)});
  // The first alert names the cause, and it is neither the first nor the last line.
  words.insert(words.begin(), {"sh", "-c", R"(exec "$@" 2>&1)", "sh"});
  std::string output;
  const auto collect = [&output](std::string_view part) {
    return output.append(part).size() < (1U << 20);
  };
  KEELSON_TRY_VALUE(result,
                    RunSubprocess(words, {.on_output = collect, .timeout = absl::Minutes(1)}));
  std::error_code ignored;
  std::filesystem::remove_all(site.directory + "/pem", ignored);
  if (result.end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  const size_t alert = output.find(") : ", output.find("[ALERT]"));
  if (alert == std::string::npos)
    return absl::FailedPreconditionError("HAProxy does not start; install the package haproxy");
  return absl::FailedPreconditionError(
      "HAProxy does not start: " + output.substr(alert + 4, output.find('\n', alert) - alert - 4));
}

absl::StatusOr<Traffic> Change(const Desired& desired, const Site& site, const std::string& frame,
                               int process) {
  const Runtime runtime(site.directory);
  KEELSON_TRY_VALUE(assigned, runtime.ReadMap(kHttpsMap));
  KEELSON_TRY_VALUE(servers, runtime.ReadServers());
  const auto spares = std::ranges::count_if(
      servers, [](const auto& one) { return one.first.starts_with("spare_"); });
  const Layout layout = LayOut(desired, assigned, static_cast<size_t>(spares));
  absl::Status status;
  if (FrameId(layout, site) != frame) {
    status = Load(desired, layout, site, process);
    if (status.ok()) return Traffic();
  }
  // After a failed reload, the running process must still follow the containers.
  Traffic traffic;
  for (const auto& [name, backend] : layout.backends) {
    if (backend != nullptr) traffic[backend->route.name()] = servers[name];
    status.Update(runtime.SetServers(
        name, backend != nullptr ? backend->servers : std::vector<Server>(), servers[name]));
  }
  for (const auto& [file, map] : layout.maps) status.Update(runtime.SetMap(file, map));
  status.Update(runtime.SetCertificates(layout, desired));
  KEELSON_TRY(status);
  return traffic;
}

}  // namespace

absl::StatusOr<Traffic> Apply(const Desired& desired, const std::string& directory) {
  auto info = Runtime(directory).Info();
  if (!info.ok() && !absl::IsNotFound(info.status())) return info.status();
  int process = 0;
  if (info.ok() && (!absl::SimpleAtoi((*info)["Pid"], &process) || process < 2)) {
    return absl::UnavailableError("HAProxy does not report its process");
  }
  std::error_code ignored;
  if (desired.backends.empty()) {
    if (info.ok()) kill(process, SIGTERM);
    std::filesystem::remove_all(directory, ignored);
    return Traffic();
  }
  const Site site{directory, std::filesystem::exists("/proc/net/if_inet6", ignored)};
  if (info.ok()) return Change(desired, site, (*info)["description"], process);
  KEELSON_TRY(Load(desired, LayOut(desired, {}, 0), site, std::nullopt));
  return Traffic();
}

}  // namespace keelson::haproxy
