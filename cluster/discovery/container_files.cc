#include "cluster/discovery/container_files.h"

#include <archive.h>
#include <archive_entry.h>

#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/files.h"
#include "base/signal_names.h"
#include "base/ssl_handles.h"
#include "base/try.h"
#include "cluster/agent/tasks/hooks.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/exec_api.h"
#include "cluster/registry/live_file.h"
#include "proto/keelson/registration.h"

namespace keelson::discovery {
namespace {

std::string PathInContainer(const std::string& name) {
  return absl::StrCat(model::kTemplateDirectory, "/", name);
}

absl::Status RunOnFile(const engine::Docker& docker, const std::string& container,
                       std::vector<std::string> command, const std::string& name) {
  if (command.empty()) return absl::OkStatus();
  for (std::string& word : command) absl::StrReplaceAll({{"{}", PathInContainer(name)}}, &word);
  KEELSON_TRY_VALUE(exec, docker.Run(engine::CreateExec(container, {.command = command})));
  KEELSON_TRY_VALUE(output, docker.Run(engine::RunExec(exec, absl::Seconds(30))));
  KEELSON_TRY_VALUE(code, docker.Run(engine::InspectExec(exec)));
  return code == 0 ? absl::OkStatus() : agent::HookFailure(command[0], code.value_or(-1), output);
}

// A signal through Docker's API can mark the container as stopped by hand, which keeps the engine
// from restarting it.
absl::Status SignalMainProcess(const engine::Docker& docker, const std::string& container,
                               const std::string& name) {
  KEELSON_TRY_VALUE(inspected, docker.Run(engine::InspectContainer(container)));
  const auto signal = SignalNamed(name);
  const std::string groups =
      ReadFileContent(absl::StrCat("/proc/", inspected.process, "/cgroup")).value_or("");
  if (signal && absl::StrContains(groups, inspected.id) &&
      ::kill(static_cast<pid_t>(inspected.process), *signal) == 0)
    return absl::OkStatus();
  return absl::AbortedError("cannot send " + name + " to the container's main process");
}

absl::StatusOr<std::string> ArchiveOfLink(const std::string& path, const std::string& target) {
  std::string bytes(32 << 10, '\0');
  size_t size = 0;
  const std::unique_ptr<archive, FreeBy<archive_write_free>> tar(archive_write_new());
  const std::unique_ptr<archive_entry, FreeBy<archive_entry_free>> entry(archive_entry_new());
  archive_entry_set_pathname(entry.get(), ("." + path).c_str());
  archive_entry_set_mode(entry.get(), AE_IFLNK | 0777);
  archive_entry_set_symlink(entry.get(), target.c_str());
  if (archive_write_set_format_gnutar(tar.get()) != ARCHIVE_OK ||
      archive_write_open_memory(tar.get(), bytes.data(), bytes.size(), &size) != ARCHIVE_OK ||
      archive_write_header(tar.get(), entry.get()) != ARCHIVE_OK ||
      archive_write_close(tar.get()) != ARCHIVE_OK)
    return absl::InvalidArgumentError("cannot make a symbolic link at " + path);
  return bytes.substr(0, size);
}

}  // namespace

absl::Status WriteContainerFile(const engine::Docker& docker, const std::string& directory,
                                const model::TemplateSpec& spec, const std::string& content,
                                const std::optional<std::string>& container, FileCheck check) {
  if (!registration::IsWord(spec.name, 200, "-_.") || spec.name[0] == '.')
    return absl::InvalidArgumentError("its name is not that of a file");
  std::error_code ignored;  // The write reports a missing directory.
  std::filesystem::create_directories(directory, ignored);
  std::filesystem::permissions(directory, static_cast<std::filesystem::perms>(0755), ignored);
  const AtomicFileOptions::Owner owner{static_cast<uid_t>(spec.uid), static_cast<gid_t>(spec.gid)};
  registry::LiveFile file{absl::StrCat(directory, "/", spec.name), {spec.mode & 0777, owner}};
  if (container) {
    file.check = [&](const auto& name) { return RunOnFile(docker, *container, spec.check, name); };
    file.reload = [&] {
      return spec.signal ? SignalMainProcess(docker, *container, *spec.signal)
                         : RunOnFile(docker, *container, spec.reload, spec.name);
    };
  }
  KEELSON_TRY_VALUE(changed, file.Update(content));
  if (changed || !container || check == FileCheck::kIfChanged) return absl::OkStatus();
  const absl::Status checked = file.check(spec.name);
  if (checked.ok()) return checked;
  return absl::FailedPreconditionError(absl::StrCat(
      "the container has started with this file, but its check failed: ", checked.message()));
}

absl::Status LinkContainerFiles(const engine::Docker& docker, const std::string& container,
                                const std::vector<model::TemplateSpec>& specs) {
  for (const model::TemplateSpec& spec : specs) {
    if (spec.target == PathInContainer(spec.name)) continue;
    KEELSON_TRY_VALUE(bytes, ArchiveOfLink(spec.target, PathInContainer(spec.name)));
    KEELSON_TRY(engine::UploadArchive(docker, container, "/",
                                      [&bytes] { return std::exchange(bytes, ""); }));
  }
  return absl::OkStatus();
}

}  // namespace keelson::discovery
