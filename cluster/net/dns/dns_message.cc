#include "cluster/net/dns/dns_message.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "base/view.h"

namespace keelson::net {
namespace {

constexpr uint16_t kIsAnswer = 0x8000;
constexpr uint16_t kOpcode = 0x7800;
constexpr uint16_t kAuthoritative = 0x0400;
constexpr uint16_t kCut = 0x0200;
constexpr uint16_t kRecursionWanted = 0x0100;
constexpr uint16_t kRecursionOffered = 0x0080;

constexpr size_t kMostNameBytes = 255;
constexpr size_t kMostLabelBytes = 63;
constexpr size_t kOptBytes = 11;
constexpr uint16_t kLeastUdpBytes = 512;
// Fits into one packet of the overlay.
constexpr uint16_t kMostUdpBytes = 1232;

uint16_t U16(std::string_view bytes, size_t at) {
  return static_cast<uint16_t>(static_cast<uint8_t>(bytes[at]) << 8 |
                               static_cast<uint8_t>(bytes[at + 1]));
}

void Append16(std::string& out, uint32_t value) {
  out += static_cast<char>(value >> 8);
  out += static_cast<char>(value);
}

void Put16(std::string& out, size_t at, uint16_t value) {
  out[at] = static_cast<char>(value >> 8);
  out[at + 1] = static_cast<char>(value);
}

void AppendLabel(std::string_view label, std::string& name) {
  for (const char c : label) {
    if (c == '.' || c == '\\') {
      name += '\\';
      name += c;
    } else if (c > ' ' && c <= '~') {
      name += absl::ascii_tolower(c);
    } else {
      absl::StrAppendFormat(&name, "\\%03d", static_cast<uint8_t>(c));
    }
  }
}

// Reads the question's name, which nothing before it can abbreviate. False if it is broken.
bool TakeName(std::string_view packet, size_t& at, std::string& name) {
  name.clear();
  const size_t begin = at;
  while (at < packet.size()) {
    const size_t length = static_cast<uint8_t>(packet[at++]);
    if (length == 0) return at - begin <= kMostNameBytes;
    if (length > kMostLabelBytes || length > packet.size() - at) return false;
    if (!name.empty()) name += '.';
    AppendLabel(packet.substr(at, length), name);
    at += length;
  }
  return false;
}

bool SkipName(std::string_view packet, size_t& at) {
  while (at < packet.size()) {
    const size_t length = static_cast<uint8_t>(packet[at++]);
    if (length == 0) return true;
    if (length >= 0xc0) return ++at <= packet.size();
    if (length > kMostLabelBytes) return false;
    at += length;
  }
  return false;
}

// Looks through the records behind the question for the one that speaks of EDNS.
bool TakeRecords(std::string_view packet, size_t at, int count, DnsQuery& query) {
  for (; count > 0; --count) {
    if (!SkipName(packet, at) || packet.size() - at < 10) return false;
    const size_t length = U16(packet, at + 8);
    if (U16(packet, at) == static_cast<uint16_t>(DnsType::kOpt)) {
      query.udp_size = std::clamp(U16(packet, at + 2), kLeastUdpBytes, kMostUdpBytes);
      query.edns_version = static_cast<uint8_t>(packet[at + 5]);
    }
    at += 10;
    if (packet.size() - at < length) return false;
    at += length;
  }
  return true;
}

}  // namespace

DnsReading ReadDnsQuery(std::string_view packet, DnsQuery& query) {
  if (packet.size() < kDnsHeaderBytes) return DnsReading::kNone;
  query.id = U16(packet, 0);
  query.flags = U16(packet, 2);
  query.question = {};
  query.udp_size.reset();
  query.edns_version = 0;
  if ((query.flags & kIsAnswer) != 0) return DnsReading::kNone;
  size_t at = kDnsHeaderBytes;
  if (U16(packet, 4) != 1 || !TakeName(packet, at, query.name) || packet.size() - at < 4) {
    return DnsReading::kBroken;
  }
  query.type = static_cast<DnsType>(U16(packet, at));
  query.klass = U16(packet, at + 2);
  at += 4;
  const int records = U16(packet, 6) + U16(packet, 8) + U16(packet, 10);
  if (!TakeRecords(packet, at, records, query)) return DnsReading::kBroken;
  query.question = packet.substr(kDnsHeaderBytes, at - kDnsHeaderBytes);
  return DnsReading::kQuery;
}

std::string DnsNameBytes(std::string_view name) {
  std::string bytes;
  while (!name.empty()) {
    const std::string_view label = name.substr(0, name.find('.'));
    if (label.empty() || label.size() > kMostLabelBytes) return "";
    bytes += static_cast<char>(label.size());
    bytes += label;
    name.remove_prefix(std::min(name.size(), label.size() + 1));
  }
  bytes += '\0';
  return bytes.size() <= kMostNameBytes ? bytes : "";
}

DnsWriter::DnsWriter(const DnsQuery& query, size_t limit, std::string& out)
    : query_(query), limit_(limit - (query.udp_size ? kOptBytes : 0)), out_(out) {
  out_.assign(kDnsHeaderBytes, '\0');
  out_ += query.question;
}

bool DnsWriter::Add(Section section, std::string_view owner, DnsType type, uint32_t ttl,
                    std::string_view data) {
  if (out_.size() + owner.size() + 10 + data.size() > limit_) {
    cut_ |= section == Section::kAnswer;
    return false;
  }
  out_ += owner;
  Append16(out_, static_cast<uint16_t>(type));
  Append16(out_, kDnsInternet);
  Append16(out_, ttl >> 16);
  Append16(out_, ttl & 0xffff);
  Append16(out_, static_cast<uint32_t>(data.size()));
  out_ += data;
  ++counts_[static_cast<int>(section)];
  return true;
}

bool DnsWriter::AddAddress(Section section, std::string_view owner, uint32_t ttl, Ipv4 address) {
  const char data[] = {static_cast<char>(address.bits >> 24), static_cast<char>(address.bits >> 16),
                       static_cast<char>(address.bits >> 8), static_cast<char>(address.bits)};
  return Add(section, owner, DnsType::kA, ttl, {data, sizeof data});
}

void DnsWriter::Finish(DnsCode code) {
  if (query_.udp_size) {
    out_ += '\0';
    Append16(out_, static_cast<uint16_t>(DnsType::kOpt));
    Append16(out_, kMostUdpBytes);
    out_ += static_cast<char>(static_cast<uint8_t>(code) >> 4);  // the code's upper bits
    out_.append(5, '\0');
    ++counts_[static_cast<int>(Section::kAdditional)];
  }
  const uint16_t kept = query_.flags & (kOpcode | kRecursionWanted);
  Put16(out_, 0, query_.id);
  Put16(out_, 2,
        static_cast<uint16_t>(kIsAnswer | kAuthoritative | kRecursionOffered | kept |
                              (cut_ ? kCut : 0) | (static_cast<uint8_t>(code) & 0x0f)));
  Put16(out_, 4, query_.question.empty() ? 0 : 1);
  for (size_t i = 0; i < 3; ++i) Put16(out_, 6 + 2 * i, counts_[i]);
}

bool AnswersQuery(std::string_view answer, std::string_view query) {
  DnsQuery asked;
  if (ReadDnsQuery(query, asked) != DnsReading::kQuery) return false;
  return answer.size() >= kDnsHeaderBytes + asked.question.size() && U16(answer, 0) == asked.id &&
         (U16(answer, 2) & kIsAnswer) != 0 &&
         absl::EqualsIgnoreCase(ToAbsl(answer.substr(kDnsHeaderBytes, asked.question.size())),
                                ToAbsl(asked.question));
}

DnsCode CodeOf(std::string_view answer) { return static_cast<DnsCode>(answer[3] & 0x0f); }

}  // namespace keelson::net
