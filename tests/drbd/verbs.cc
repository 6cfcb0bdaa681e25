#include "tests/drbd/verbs.h"

#include <array>
#include <map>

#include "absl/strings/str_cat.h"

namespace keelson::drbd {

mirror::Device ContractDevice() {
  return {.name = "keelson-test",
          .minor = 1000,
          .directory = "/srv/copy",
          .mount_point = "/srv/mounted",
          .kept_mount_point = "/srv/kept/test"};
}

absl::Status RunVerb(mirror::Driver& driver, const std::vector<std::string>& words) {
  using mirror::Driver;
  const mirror::Device device = ContractDevice();
  const std::string& verb = words.at(0);
  if (verb == "check-support") return driver.CheckSupport();
  if (verb == "create") return driver.Create(device, std::stoll(words.at(1)) << 20);
  if (verb == "extend") return driver.Extend(device, std::stoll(words.at(1)) << 20);
  if (verb == "promote") return driver.Promote(device, Driver::Force::kNo);
  if (verb == "force-promote") return driver.Promote(device, Driver::Force::kYes);
  if (verb == "connect") {
    return driver.Connect(device, {.local_address = words.at(1),
                                   .peer_address = words.at(2),
                                   .port = 23000,
                                   .secret = words.at(3),
                                   .discard_own_data = words.back() == "discard"});
  }
  const std::map<std::string, absl::Status (Driver::*)(const mirror::Device&)> plain = {
      {"destroy", &Driver::Destroy},
      {"up", &Driver::Up},
      {"down", &Driver::Down},
      {"disconnect", &Driver::Disconnect},
      {"skip-first-sync", &Driver::SkipFirstSync},
      {"demote", &Driver::Demote},
      {"resume", &Driver::Resume},
      {"abandon", &Driver::Abandon},
      {"format", &Driver::Format},
      {"mount", &Driver::Mount},
      {"unmount", &Driver::Unmount},
      {"check-no-open-files", &Driver::CheckNoOpenFiles},
      {"mount-kept", &Driver::MountKept},
      {"grow", &Driver::Grow},
      {"verify", &Driver::StartVerify}};
  return (driver.*plain.at(verb))(device);
}

std::vector<std::string> FactsOf(const mirror::DeviceState& state) {
  constexpr std::array kDisks = {"unknown",  "failed",     "inconsistent",
                                 "outdated", "consistent", "up-to-date"};
  constexpr std::array kLinks = {"stand-alone", "connecting", "connected", "syncing", "verifying"};
  const bool fills_image = (state.used_bytes + state.free_bytes) * 4 > state.image_bytes * 3;
  return {state.up ? "up" : "down",
          state.primary ? "primary" : "secondary",
          state.peer_is_primary ? "peer-primary" : "peer-not-primary",
          state.suspended ? "suspended" : "running",
          state.mounted ? "mounted" : "unmounted",
          state.out_of_sync_bytes == 0 ? "in-sync" : "out-of-sync",
          state.damaged ? "damaged" : "sound",
          state.used_inodes_percent >= 80 ? "few-inodes" : "enough-inodes",
          fills_image ? "fills-image" : "below-image",
          kLinks.at(static_cast<size_t>(state.connection)),
          absl::StrCat("disk=", kDisks.at(static_cast<size_t>(state.disk))),
          absl::StrCat("peer=", kDisks.at(static_cast<size_t>(state.peer_disk))),
          absl::StrCat("size=", state.image_bytes >> 20)};
}

}  // namespace keelson::drbd
