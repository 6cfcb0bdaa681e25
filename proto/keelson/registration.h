// The record of a program that has registered itself (docs/network/registry.md). kvd, libkeelson
// and the agents all validate it by these rules.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "base/ip_address.h"
#include "base/json_value.h"

namespace keelson::registration {

// SERVICE/ID follows.
inline constexpr char kPrefix[] = "/keelson/settings/_/services/";

// A sentence that says what is wrong, or nothing.
using Fault = std::optional<std::string>;

inline bool IsWord(std::string_view text, size_t max, std::string_view signs) {
  return !text.empty() && text.size() <= max && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           signs.find(c) != std::string_view::npos;
  });
}

inline Fault FaultOfService(std::string_view name) {
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  if (name == "addr") return "the service name addr is reserved for the targets of SRV records";
  if (IsWord(name, 63, "-_") && name[0] != '_' && std::none_of(name.begin(), name.end(), is_upper))
    return std::nullopt;
  return "a service name has 1 to 63 lower-case letters, digits, hyphens and inner underscores";
}

inline Fault FaultOfId(std::string_view id) {
  if (IsWord(id, 200, "-_.:")) return std::nullopt;
  return "an instance id has 1 to 200 letters, digits and the signs - _ . :";
}

inline Fault FaultOfFields(const JsonValue& object, std::initializer_list<std::string_view> known) {
  std::string list;
  for (const std::string_view name : known) list.append(list.empty() ? "" : ", ").append(name);
  if (!object.is_object()) return "expected an object with the fields " + list;
  for (const auto& [name, value] : object.members) {
    if (std::find(known.begin(), known.end(), name) == known.end())
      return name.substr(0, 40).append(" is not one of the fields ").append(list);
  }
  return std::nullopt;
}

inline Fault FaultOfTagsAndMeta(const JsonValue& record) {
  constexpr size_t kMaxEntries = 32;
  const JsonValue* const tags = record.Find("tags");
  if (tags != nullptr && (!tags->is_array() || tags->items.size() > kMaxEntries))
    return "tags must be a list of at most 32 words";
  for (const JsonValue& tag : record.ItemsOf("tags")) {
    if (tag.text == "leader") return "the tag leader is reserved for the oldest instance";
    if (!tag.is_text() || !IsWord(tag.text, 128, "-_.:=/"))
      return "a tag has 1 to 128 letters, digits and the signs - _ . : = /";
  }
  const JsonValue* const meta = record.Find("meta");
  if (meta != nullptr && (!meta->is_object() || meta->members.size() > kMaxEntries))
    return "meta must be a mapping with at most 32 entries";
  const auto is_control = [](unsigned char c) { return c < ' '; };
  for (const auto& [name, value] : record.MembersOf("meta")) {
    if (!IsWord(name, 63, "-_")) return "a name in meta has 1 to 63 letters, digits, - and _";
    if (!value.is_text() || value.text.size() > 512 ||
        std::any_of(value.text.begin(), value.text.end(), is_control))
      return "meta." + name + " must be one line of text with at most 512 bytes";
  }
  return std::nullopt;
}

inline Fault FaultOfCheck(const JsonValue& check) {
  if (Fault fault = FaultOfFields(check, {"http", "interval", "timeout"})) return fault;
  const std::string path = check.TextOf("http");
  if (check.Find("http") != nullptr && (!IsWord(path, 256, "/-_.~?=&%") || path[0] != '/'))
    return "the HTTP check must be a path, such as /health";
  for (const std::string name : {"interval", "timeout"}) {
    if (check.Find(name) != nullptr && (check.IntOf(name) < 1 || check.IntOf(name) > 3600))
      return "the check's " + name + " must be a whole number of seconds from 1 to 3600";
  }
  return std::nullopt;
}

inline Fault FaultOf(std::string_view service, std::string_view id, const JsonValue& record) {
  for (const Fault& fault : {FaultOfService(service), FaultOfId(id), FaultOfTagsAndMeta(record)}) {
    if (fault) return fault;
  }
  const std::string bytes = BytesOfIpAddress(record.TextOf("address")).value_or("");
  if (bytes.size() != 4) return "the address must be an IPv4 address, such as 192.0.2.7";
  if (bytes[0] == 0 || static_cast<uint8_t>(bytes[0]) >= 224 || bytes.starts_with("\xa9\xfe"))
    return "the address must not be unspecified, link-local or multicast";
  if (record.IntOf("port") < 1 || record.IntOf("port") > 65535)
    return "the port must be a number from 1 to 65535";
  const std::string protocol = record.TextOf("protocol");
  if (record.Find("protocol") != nullptr && protocol != "tcp" && protocol != "udp")
    return "the protocol must be tcp or udp";
  const JsonValue* const check = record.Find("check");
  if (check != nullptr && protocol == "udp") return "a UDP port cannot have a health check";
  return check != nullptr ? FaultOfCheck(*check) : std::nullopt;
}

// The oldest instance has the lowest order. An update keeps that of the `stored` record, and a new
// instance gets the revision after that of the read which found none.
inline JsonValue OrderOf(std::string_view stored, int64_t revision) {
  return JsonValue::Int(ParseJson(stored).value_or(JsonValue()).IntOf("order", revision + 1));
}

}  // namespace keelson::registration
