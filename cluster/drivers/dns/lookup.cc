#include "cluster/drivers/dns/lookup.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "cluster/web/http.h"

namespace keelson::dns {
namespace {

using Answers = std::vector<std::string>;

// The first string of a TXT record, or the name in a CNAME or NS record.
std::optional<std::string> DataOf(const ns_msg& message, const ns_rr& record) {
  if (record.type == ns_t_txt) {
    if (record.rdlength == 0 || record.rdata[0] >= record.rdlength) return std::nullopt;
    return std::string(record.rdata + 1, record.rdata + 1 + record.rdata[0]);
  }
  std::array<char, NS_MAXDNAME> name{};
  if (dn_expand(ns_msg_base(message), ns_msg_end(message), record.rdata, name.data(), name.size()) <
      0)
    return std::nullopt;
  return absl::AsciiStrToLower(name.data());
}

// Asks `server`, or else the host's resolvers. Returns nothing if there is no usable response.
std::optional<Answers> Query(const std::string& name, ns_type type,
                             std::optional<in_addr> server = std::nullopt) {
  struct __res_state state = {};
  if (res_ninit(&state) != 0) return std::nullopt;
  state.retrans = 2;
  if (server) {
    state.nscount = 1;
    state.retry = 1;
    state.nsaddr_list[0].sin_family = AF_INET;
    state.nsaddr_list[0].sin_port = htons(NS_DEFAULTPORT);
    state.nsaddr_list[0].sin_addr = *server;
  }
  std::vector<unsigned char> bytes(NS_MAXMSG);
  const int size = res_nquery(&state, name.c_str(), ns_c_in, type, bytes.data(), NS_MAXMSG);
  const bool is_absent = state.res_h_errno == HOST_NOT_FOUND || state.res_h_errno == NO_DATA;
  res_nclose(&state);
  if (size < 0) return is_absent ? std::optional(Answers()) : std::nullopt;

  ns_msg message{};
  if (ns_initparse(bytes.data(), std::min(size, NS_MAXMSG), &message) != 0) return std::nullopt;
  Answers answers;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (ns_parserr(&message, ns_s_an, i, &record) != 0) return std::nullopt;
    if (record.type != type || !absl::EqualsIgnoreCase(record.name, name)) continue;
    if (const auto data = DataOf(message, record)) answers.push_back(*data);
  }
  return answers;
}

// The IPv4 addresses of the servers of the nearest zone.
std::vector<in_addr> AuthoritiesOf(std::string name) {
  Answers servers;
  for (; servers.empty() && absl::StrContains(name, '.'); name.erase(0, name.find('.') + 1))
    servers = Query(name, ns_t_ns).value_or(Answers());
  std::vector<in_addr> addresses;
  for (const std::string& server : servers) {
    for (const std::string& text : web::Resolve(server).value_or(Answers())) {
      if (in_addr address{}; inet_pton(AF_INET, text.c_str(), &address) == 1)
        addresses.push_back(address);
    }
  }
  return addresses;
}

bool AllServe(const std::vector<in_addr>& servers, const std::string& name,
              const std::string& text) {
  bool has_response = false;
  for (const in_addr& server : servers) {
    const std::optional<Answers> texts = Query(name, ns_t_txt, server);
    if (!texts) continue;
    if (std::ranges::find(*texts, text) == texts->end()) return false;
    has_response = true;
  }
  return has_response;
}

}  // namespace

std::string FollowAliases(std::string name) {
  constexpr int kMaxAliases = 8;
  for (int i = 0; i < kMaxAliases; ++i) {
    const Answers targets = Query(name, ns_t_cname).value_or(Answers());
    if (targets.empty()) break;
    name = targets[0];
  }
  return name;
}

void AwaitText(const std::string& name, const std::string& text, absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  const std::vector<in_addr> servers = AuthoritiesOf(name);
  while (!AllServe(servers, name, text) && absl::Now() < deadline) absl::SleepFor(absl::Seconds(1));
}

}  // namespace keelson::dns
