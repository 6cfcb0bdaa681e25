// Messages of the Domain Name System (RFC 1035, RFC 2782, RFC 6891): questions in, answers out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/net/ipv4.h"

namespace keelson::net {

constexpr size_t kDnsHeaderBytes = 12;
constexpr uint16_t kDnsInternet = 1;  // the class

enum class DnsType : uint16_t { kA = 1, kSoa = 6, kPtr = 12, kAaaa = 28, kSrv = 33, kOpt = 41 };

enum class DnsCode : uint8_t {
  kNoError = 0,
  kBadFormat = 1,
  kServerFailure = 2,
  kNoSuchName = 3,
  kNotImplemented = 4,
  kRefused = 5,
  kBadVersion = 16,  // of EDNS
};

struct DnsQuery {
  uint16_t id = 0;
  uint16_t flags = 0;
  std::string name;  // in lower case, without the last dot; a dot inside of a label is "\."
  DnsType type = DnsType::kA;
  uint16_t klass = kDnsInternet;
  std::string_view question;  // its bytes in the packet
  // False for notifications, updates and the like.
  bool IsPlain() const { return (flags & 0x7800) == 0; }
  // The largest UDP answer that the asker takes, if it said so (EDNS); the answer says so, too.
  std::optional<uint16_t> udp_size;
  uint8_t edns_version = 0;
};

enum class DnsReading {
  kQuery,
  kBroken,  // id and flags are read: the asker can be told
  kNone,    // no question at all: not to be answered
};

// Reads one packet. `query` keeps views into it.
DnsReading ReadDnsQuery(std::string_view packet, DnsQuery& query);

// `name` as in a packet, uncompressed; "" if it has no such form (an empty or a long label).
std::string DnsNameBytes(std::string_view name);

// Writes the answer to a query. Records come in the order of their sections.
class DnsWriter {
 public:
  enum class Section { kAnswer, kAuthority, kAdditional };
  // Owners of records, as bytes: the question's name, and the root.
  static constexpr std::string_view kAsked = "\xc0\x0c";
  static constexpr std::string_view kRoot = {"\0", 1};

  // Writes to `out`, at most `limit` bytes.
  DnsWriter(const DnsQuery& query, size_t limit, std::string& out);

  // False if there is no room. An answer that lacks a record of the first section says so.
  bool Add(Section section, std::string_view owner, DnsType type, uint32_t ttl,
           std::string_view data);
  bool AddAddress(Section section, std::string_view owner, uint32_t ttl, Ipv4 address);

  void Finish(DnsCode code);

 private:
  const DnsQuery& query_;
  const size_t limit_;
  std::string& out_;
  uint16_t counts_[3] = {};
  bool cut_ = false;
};

// True if `answer` is one to `query`: the same id and question.
bool AnswersQuery(std::string_view answer, std::string_view query);
DnsCode CodeOf(std::string_view answer);

}  // namespace keelson::net
