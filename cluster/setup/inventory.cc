#include "cluster/setup/inventory.h"

#include "base/try.h"
#include "cluster/model/codec.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::setup {
namespace {

struct MachineRecord {
  std::string cluster = {};
  std::string name = {};
  std::string ssh = {};
  std::string address = {};
  std::string network = {};
  bool leaving = false;
  bool behind_nat = false;
};

void Describe(model::Fields<MachineRecord>& field) {
  field("cluster", &MachineRecord::cluster, model::kRequired);
  field("name", &MachineRecord::name, model::kRequired);
  field("ssh", &MachineRecord::ssh, model::kRequired);
  field("address", &MachineRecord::address, model::kRequired);
  field("network", &MachineRecord::network, model::kRequired);
  field("leaving", &MachineRecord::leaving);
  field("behind_nat", &MachineRecord::behind_nat);
}

std::optional<Machine> DecodeMachine(const std::string& text) {
  const auto record = model::DecodeText<MachineRecord>(text);
  if (!record.ok()) return std::nullopt;
  const auto destination = ParseDestination(record->ssh);
  const auto address = net::Ipv4::Parse(record->address);
  const auto network = net::Subnet::Parse(record->network);
  if (!destination.ok() || !address || !network || !IsHostName(record->name)) return std::nullopt;
  return Machine{.destination = *destination,
                 .place = {record->cluster, record->name, *address, *network},
                 .leaving = record->leaving,
                 .behind_nat = record->behind_nat};
}

}  // namespace

absl::StatusOr<Fleet> ReadInventory(const client::Client& client, InventoryRead read) {
  KEELSON_TRY_VALUE(range,
                    client.kv().Get(client::KeyRange::Prefix(cluster_keys::kMachines),
                                    {.serializable = read == InventoryRead::kWithoutQuorum}));
  Fleet fleet;
  for (const auto& pair : range.kvs) {
    auto machine = DecodeMachine(pair.value);
    if (!machine) {
      return absl::DataLossError("the record " + pair.key +
                                 " is not valid; delete it, and add the machine again");
    }
    fleet.push_back(*std::move(machine));
  }
  return fleet;
}

absl::Status RecordMachine(const client::Client& client, const Machine& machine) {
  const Enrolment& place = machine.place;
  const MachineRecord record{place.cluster,        place.name,           machine.destination.ssh,
                             place.address.Text(), place.network.Text(), machine.leaving,
                             machine.behind_nat};
  return client.kv().Put(cluster_keys::kMachines + place.name, model::EncodeText(record)).status();
}

absl::Status ForgetMachine(const client::Client& client, const Machine& machine) {
  return client.kv()
      .Delete(client::KeyRange::Key(cluster_keys::kMachines + machine.place.name))
      .status();
}

}  // namespace keelson::setup
