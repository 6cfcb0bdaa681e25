// What the record of calls shows of a request: the keys, users, roles and leases that it names.
// Never a value, a password or a token.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::server {

// The fields of a serialized message, one after the other.
class MessageFields {
 public:
  explicit MessageFields(std::string_view message) : rest_(message) {}

  // Goes on to the next field; false at the end, and for what is no message.
  bool Next();

  uint32_t number() const { return number_; }
  // One of both, by the field's type.
  bool has_bytes() const { return has_bytes_; }
  std::string_view bytes() const { return bytes_; }
  uint64_t value() const { return value_; }

 private:
  bool NextText();
  bool NextOfAnyType();

  std::string_view rest_;
  uint32_t number_ = 0;
  uint64_t value_ = 0;
  std::string_view bytes_;
  bool has_bytes_ = false;
};

// Appends `text` as a JSON string. Of more than 256 bytes the first ones, and how many there are.
// As in C, \\ is a backslash and \xff a byte that is no UTF-8.
void AppendAuditText(std::string_view text, std::string* json);

// How the record shows the requests of one RPC.
struct AuditRow {
  enum class Kind {
    kRead,    // changes nothing
    kChange,  // changes something, lets somebody in, or hands out the whole store
    kTxn,     // a change if it writes anything
    kAlarm,   // a change unless it only asks
    kWatch,   // a stream, each of whose watches counts
  };
  enum class Form { kText, kNumber, kId };  // an id is shown in hexadecimal, as clients show it
  struct Name {
    uint32_t field = 0;
    std::string_view shown = {};
    Form form = Form::kText;
    uint32_t inside = 0;  // the field whose message it is in; 0: the request itself
  };
  std::string_view rpc;
  Kind kind;
  std::array<Name, 3> names = {};
};

// Of an RPC of the .proto files. REQUIRES: it is one.
const AuditRow& AuditRowOf(std::string_view rpc);

struct AuditedRequest {
  bool changes = false;
  std::string names;  // as members of a JSON object, each with a comma in front
};
AuditedRequest LookAt(const AuditRow& row, std::string_view request);

}  // namespace keelson::server
