// Adds entry addresses to this host's devices, announces them, and removes them.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "cluster/ingress/arp.h"
#include "cluster/model/dns_records.h"

namespace keelson::ingress {

// One thread at a time. The functions block. The addresses outlive the agent, as the proxy does,
// and a file in the run directory tells the next agent which ones they are.
class HeldAddresses {
 public:
  struct Wanted {
    bool by_arp = false;
    std::optional<bool> assigned = {};  // As in Tenure.
    bool lingers = false;               // It stays for a while after it has moved.
    bool has_holder = false;            // A host reports that it holds it, or did so last.
  };
  struct Desired {
    // By address. Absent while the view cannot be trusted.
    std::optional<std::map<std::string, Wanted>> entries = {};
    bool has_lease = false;
  };
  explicit HeldAddresses(const std::string& run_directory);

  bool empty() const { return devices_.empty(); }
  model::EntryReport Reconcile(const Desired& desired);

 private:
  struct Memory {
    absl::Time rival_heard = absl::InfinitePast();
    bool is_ours = false;  // A host of the cluster has held it.
    absl::Time claim_heard = absl::InfinitePast();
    absl::Time first_probed = absl::InfiniteFuture();
    absl::Time probed = absl::InfinitePast();
    absl::Time assigned = absl::InfinitePast();
    absl::Time announced = absl::InfinitePast();
    bool has_yielded = false;
    absl::Time failed = absl::InfinitePast();
    absl::Status failure = {};
  };

  void Listen(bool is_needed);
  absl::StatusOr<std::string> DeviceFor(const std::string& address, bool by_arp) const;
  absl::StatusOr<bool> IsKnownToBeFree(const std::string& address, const std::string& device);
  absl::Status ReconcileOne(const std::string& address, const Wanted& wanted, bool has_lease);
  absl::Status Hold(const std::string& address, const std::string& device);
  absl::Status Release(const std::string& address);
  absl::Status Save() const;
  void UpdateYieldingRules();

  const std::string path_;
  std::map<std::string, std::string> devices_;  // By held address.
  std::map<std::string, Memory> memory_;
  absl::StatusOr<ArpSocket> arp_;
  std::optional<std::string> rules_;  // Absent until this agent has replaced those of the last one.
  absl::Time rules_written_ = absl::InfinitePast();
};

}  // namespace keelson::ingress
