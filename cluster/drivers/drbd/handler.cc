#include "cluster/drivers/drbd/handler.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/drivers/drbd/system.h"

namespace keelson::drbd {
namespace {

constexpr size_t kMaxHandlerPath = 79;

// The kernel passes the event, and the resource's name or minor-N. For fence-peer, 4 means that the
// peer is outdated, and 1 leaves the writes suspended. Other codes from 3 to 7 have meanings too,
// so the script never returns the command's own code.
constexpr char kScript[] = R"(#!/bin/sh
# The kernel runs this script on DRBD's events. kvagent writes it.
here=${0%/*} name= boot=
read -r this_boot </proc/sys/kernel/random/boot_id
[ ! -f "$here/$2.device" ] || read -r name boot <"$here/$2.device"
if [ "$boot" != "$this_boot" ]; then
  read -r former <"$here/former"
  command -v "$former" >/dev/null || exit 0
  exec "$former" "$@"
fi
case $1 in
  fence-peer) success=4 ;;
  before-resync-source) success=0 ;;
  *) exit 0 ;;
esac
# The kernel opens no standard files for its helpers.
exec </dev/null >/dev/null 2>&1
# From Linux 6.12 on, each connection lets flushes reach the device again. Changing the setting
# waits for the device's requests, which may wait for this script.
cache=/sys/block/drbd${2#minor-}/queue/write_cache
if [ "$1" = before-resync-source ]; then
  (read -r mode <"$cache" && [ "$mode" != 'write through' ] && echo 'write through' >"$cache") &
fi
@COMMAND@"$name" || exit 1
exit $success
)";

std::string MinorFile(const mirror::Device& device) {
  return absl::StrCat("minor-", device.minor, ".device");
}

}  // namespace

Handler::Handler(DriverOptions options, std::string parameter)
    : options_(std::move(options)),
      parameter_(std::move(parameter)),
      boot_id_(FirstLine("/proc/sys/kernel/random/boot_id")) {}

std::string Handler::Path(const std::string& name) const {
  return absl::StrCat(options_.handler_directory, "/", name);
}

std::string Handler::Script() const {
  std::string command;
  for (const std::string& word : options_.fence_command) {
    absl::StrAppend(&command, "'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "' ");
  }
  return absl::StrReplaceAll(kScript, {{"@COMMAND@", command}});
}

absl::Status Handler::Install() {
  const std::lock_guard lock(installing_);
  const std::string script = Path("handler");
  KEELSON_TRY(CreatePrivateDirectory(options_.handler_directory));
  KEELSON_TRY(WriteFileAtomically(script, Script(), {.mode = 0700, .durable = false}));
  if (!script.starts_with('/') || script.size() > kMaxHandlerPath ||
      ::access(script.c_str(), X_OK) != 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the kernel cannot run ", script, ": it needs an absolute path of at most ",
        kMaxHandlerPath,
        " characters on a file system without noexec; give kvagent another data directory"));
  }
  const std::string former = FirstLine(parameter_);
  if (former == script) return absl::OkStatus();
  absl::Status status = WriteFileAtomically(Path("former"), former + "\n", {.durable = false});
  return status.ok() ? WriteSetting(parameter_, script) : status;
}

absl::Status Handler::Refresh() {
  const std::lock_guard lock(installing_);
  const std::string script = Script();
  if (ReadFileContent(Path("handler")).value_or("") == script) return absl::OkStatus();
  return WriteFileAtomically(Path("handler"), script, {.mode = 0700, .durable = false});
}

absl::Status Handler::Register(const mirror::Device& device) const {
  const std::string line = absl::StrCat(device.name, " ", boot_id_, "\n");
  KEELSON_TRY(WriteFileAtomically(Path(device.name + ".device"), line, {.durable = false}));
  return WriteFileAtomically(Path(MinorFile(device)), line, {.durable = false});
}

void Handler::Unregister(const mirror::Device& device) const {
  const std::string by_minor = Path(MinorFile(device));
  if (FirstLine(by_minor).starts_with(device.name + " ")) ::unlink(by_minor.c_str());
  ::unlink(Path(device.name + ".device").c_str());
}

bool Handler::IsRegistered(const mirror::Device& device) const {
  return FirstLine(Path(MinorFile(device))) == absl::StrCat(device.name, " ", boot_id_);
}

}  // namespace keelson::drbd
