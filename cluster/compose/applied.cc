#include "cluster/compose/applied.h"

#include <algorithm>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/compose/units.h"

namespace keelson::compose {
namespace {

JsonValue NumberOr(const std::optional<int64_t>& number, const JsonValue& fallback) {
  return number ? JsonValue::Int(*number) : fallback;
}

JsonValue Bytes(const JsonValue& size) {
  double number = 0;
  if (!size.is_text() && absl::SimpleAtod(size.text, &number)) {
    return JsonValue::Int(static_cast<int64_t>(number));
  }
  return size.text == "-1" ? JsonValue::Int(-1) : NumberOr(ParseSize(size.text), size);
}

// Several addresses of a name stand behind one another: "10.0.0.1,10.0.0.2".
JsonValue Hosts(const JsonValue& list) {
  JsonValue hosts = JsonValue::Object();
  for (const JsonValue& item : list.items) {
    const size_t equals = item.text.find('=');
    const std::string name = item.text.substr(0, equals);
    std::string address = item.text.substr(equals + 1);
    if (const JsonValue* const before = hosts.Find(name)) {
      address = absl::StrCat(before->text, ",", address);
    }
    hosts.Set(name, JsonValue::Text(address));
  }
  return hosts;
}

bool IsApplied(const Key& key, const JsonValue& value) {
  const Node node{.kind = Node::Kind::kText, .text = value.text};
  return Judge(key, node).fate == Verdict::Fate::kApplied;
}

JsonValue Members(const Key& key, const JsonValue& value) {
  JsonValue object = JsonValue::Object();
  for (const auto& [name, member] : value.members) {
    const Key* const row = RowOf(key, name);
    if (row != nullptr && (row->stored || IsApplied(*row, member))) {
      object.members.emplace_back(name, Applied(*row, member));
    }
  }
  return object;
}

}  // namespace

JsonValue Applied(const Key& key, const JsonValue& value) {
  switch (key.form) {
    case Form::kSize:
      return Bytes(value);
    case Form::kTime:
      return NumberOr(ParseTime(value.text), value);
    case Form::kMode:
      return NumberOr(ParseMode(value.text), value);
    case Form::kHosts:
      return Hosts(value);
    case Form::kMap:
      return Members(key, value);
    case Form::kNamed:
    case Form::kList: {
      JsonValue result = value;
      for (JsonValue& item : result.items) item = Members(key, item);
      for (auto& [name, member] : result.members) member = Members(key, member);
      return result;
    }
    case Form::kVariables: {
      JsonValue result = value;
      std::erase_if(result.members, [](const auto& member) { return member.second.is_null(); });
      return result;
    }
    default:
      return value;
  }
}

void SortMembers(JsonValue* value) {
  std::sort(value->members.begin(), value->members.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  for (auto& [name, member] : value->members) SortMembers(&member);
  for (JsonValue& item : value->items) SortMembers(&item);
}

}  // namespace keelson::compose
