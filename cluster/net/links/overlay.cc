#include "cluster/net/links/overlay.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/json_value.h"

namespace keelson::net {
namespace {

// What the kernel has: the answers to OverlayQuestions, in their order, and the FDB.
struct KernelView {
  JsonValue devices, routes, neighbours, fdb;
};

JsonValue TakeAnswer(std::string_view& text) {
  if (text.empty()) return JsonValue::Array();
  auto answer = TakeJson(text);
  if (answer.ok()) return *std::move(answer);
  text = {};
  return JsonValue::Array();
}

KernelView ViewOf(std::string_view ip_answers, std::string_view fdb) {
  KernelView view;
  view.devices = TakeAnswer(ip_answers);
  view.routes = TakeAnswer(ip_answers);
  view.neighbours = TakeAnswer(ip_answers);
  view.fdb = TakeAnswer(fdb);
  return view;
}

bool IsOurs(const JsonValue& link, const NetworkState& state) {
  const JsonValue* const info = link.Find("linkinfo");
  const JsonValue* const data = info == nullptr ? nullptr : info->Find("info_data");
  return data != nullptr && info->TextOf("info_kind") == "vxlan" && data->IntOf("id") == kVxlanId &&
         data->IntOf("port") == state.vxlan_port && data->TextOf("local") == state.address.Text() &&
         !data->BoolOf("learning", true) && link.TextOf("address") == MacOf(state.subnet);
}

struct Way {
  std::string via;  // "": directly on the device
  int64_t mtu = 0;  // 0: that of the device

  friend bool operator==(const Way&, const Way&) = default;
};

// A host's three entries, by the key under which the kernel lists each.
struct Wanted {
  std::map<std::string, Way> routes;              // by subnet
  std::map<std::string, std::string> neighbours;  // via -> hardware address
  std::map<std::string, std::string> fdb;         // hardware address -> host
};

Wanted WantedBy(const NetworkState& state) {
  Wanted wanted;
  // Without forwarding entries the device drops every packet. No address of the cluster then
  // follows the default route as clear text, even if the tunnel and the firewall are gone.
  if (state.encrypts()) {
    wanted.routes[state.range.Text()] = {};
    return wanted;
  }
  for (const RemoteHost& host : state.hosts) {
    if (host.subnet == state.subnet) continue;
    const std::string via = host.subnet.base.Text();
    const std::string mac = MacOf(host.subnet);
    const bool smaller = host.mtu > 0 && host.mtu < state.mtu;
    wanted.routes[host.subnet.Text()] = {via, smaller ? host.mtu : 0};
    wanted.neighbours[via] = mac;
    wanted.fdb[mac] = host.address.Text();
  }
  return wanted;
}

Way WayOf(const JsonValue& route) {
  Way way{route.TextOf("gateway")};
  for (const JsonValue& metric : route.ItemsOf("metrics")) way.mtu = metric.IntOf("mtu", way.mtu);
  return way;
}

class Changes {
 public:
  Changes(const NetworkState& state, const std::string& device)
      : state_(state), device_(device), wanted_(WantedBy(state)) {}

  OverlayBatch Against(KernelView view) {
    if (!view.devices.items.empty() && !IsOurs(view.devices.items[0], state_)) {
      Ip("link del ", device_);
      view = {};
    }
    Device(view.devices);
    Address(view.devices);
    Routes(view.routes);
    Neighbours(view.neighbours);
    Fdb(view.fdb);
    return batch_;
  }

 private:
  template <typename... Words>
  void Ip(const Words&... words) {
    absl::StrAppend(&batch_.ip, words..., "\n");
  }

  void Device(const JsonValue& links) {
    if (links.items.empty()) {
      Ip("link add ", device_, " address ", MacOf(state_.subnet), " mtu ", state_.mtu,
         " type vxlan id ", kVxlanId, " local ", state_.address.Text(), " dstport ",
         state_.vxlan_port, " nolearning");
      return Ip("link set ", device_, " up");
    }
    const JsonValue& link = links.items[0];
    if (link.IntOf("mtu") != state_.mtu) Ip("link set ", device_, " mtu ", state_.mtu);
    const std::vector<std::string> flags = link.TextsOf("flags");
    if (std::find(flags.begin(), flags.end(), "UP") == flags.end()) {
      Ip("link set ", device_, " up");
    }
  }

  // The device's own address is what this host's programs reach remote containers from.
  void Address(const JsonValue& devices) {
    const std::string own = state_.subnet.base.Text();
    bool found = false;
    for (const JsonValue& device : devices.items) {
      for (const JsonValue& address : device.ItemsOf("addr_info")) {
        if (address.TextOf("family") != "inet") continue;
        const std::string local = address.TextOf("local");
        const int64_t prefix = address.IntOf("prefixlen");
        if (local == own && prefix == 32) {
          found = true;
        } else {
          Ip("address del ", local, "/", prefix, " dev ", device_);
        }
      }
    }
    if (!found) Ip("address add ", own, "/32 dev ", device_);
  }

  void Routes(const JsonValue& routes) {
    std::map<std::string, Way> missing = wanted_.routes;
    for (const JsonValue& route : routes.items) {
      const std::string subnet = route.TextOf("dst");
      const auto wish = wanted_.routes.find(subnet);
      if (wish == wanted_.routes.end()) {
        Ip("route del ", subnet, " dev ", device_);
      } else if (wish->second == WayOf(route)) {
        missing.erase(subnet);
      }
    }
    for (const auto& [subnet, way] : missing) {
      // Kernels before 5.11 pass larger packets on unless the size is locked.
      const std::string size = way.mtu > 0 ? absl::StrCat(" mtu lock ", way.mtu) : "";
      if (way.via.empty()) {
        Ip("route replace ", subnet, " dev ", device_);
      } else {
        Ip("route replace ", subnet, " via ", way.via, " dev ", device_, " onlink", size);
      }
    }
  }

  // Entries that the kernel made by itself go by themselves, too.
  void Neighbours(const JsonValue& neighbours) {
    std::map<std::string, std::string> missing = wanted_.neighbours;
    for (const JsonValue& neighbour : neighbours.items) {
      const std::string address = neighbour.TextOf("dst");
      if (neighbour.TextsOf("state") != std::vector<std::string>{"PERMANENT"}) continue;
      const auto wish = wanted_.neighbours.find(address);
      if (wish == wanted_.neighbours.end()) {
        Ip("neighbour del ", address, " dev ", device_);
      } else if (wish->second == neighbour.TextOf("lladdr")) {
        missing.erase(address);
      }
    }
    for (const auto& [address, mac] : missing) {
      Ip("neighbour replace ", address, " lladdr ", mac, " dev ", device_, " nud permanent");
    }
  }

  void Fdb(const JsonValue& entries) {
    std::map<std::string, std::string> missing = wanted_.fdb;
    for (const JsonValue& entry : entries.items) {
      const std::string mac = entry.TextOf("mac");
      const std::string host = entry.TextOf("dst");
      if (host.empty()) continue;
      const auto wish = wanted_.fdb.find(mac);
      if (wish != wanted_.fdb.end() && wish->second == host) {
        missing.erase(mac);
      } else {
        absl::StrAppend(&batch_.bridge, "fdb del ", mac, " dev ", device_, " dst ", host,
                        " self\n");
      }
    }
    for (const auto& [mac, host] : missing) {
      absl::StrAppend(&batch_.bridge, "fdb replace ", mac, " dev ", device_, " dst ", host,
                      " self permanent\n");
    }
  }

  const NetworkState& state_;
  const std::string& device_;
  const Wanted wanted_;
  OverlayBatch batch_;
};

}  // namespace

std::string MacOf(const Subnet& subnet) {
  const uint32_t bits = subnet.base.bits;
  return absl::StrFormat("02:4b:%02x:%02x:%02x:%02x", bits >> 24, bits >> 16 & 0xff,
                         bits >> 8 & 0xff, bits & 0xff);
}

std::string OverlayQuestions(const Interfaces& interfaces) {
  const std::string& device = interfaces.vxlan;
  // This shows the device itself, too. Behind a `link show`, the batch would show no addresses.
  return absl::StrCat("address show dev ", device, "\nroute show dev ", device,
                      "\nneighbour show dev ", device, "\n");
}

OverlayBatch OverlayChanges(const NetworkState& state, const Interfaces& interfaces,
                            std::string_view ip_answers, std::string_view fdb) {
  return Changes(state, interfaces.vxlan).Against(ViewOf(ip_answers, fdb));
}

}  // namespace keelson::net
