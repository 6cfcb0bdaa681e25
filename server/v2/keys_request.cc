#include "server/v2/keys_request.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/lease/lease_rules.h"
#include "server/v2store/errors.h"
#include "server/v2store/keys.h"

namespace keelson::server::v2 {
namespace {

// The parameters of one request. It keeps the first error.
class Form {
 public:
  // Of two values for a name, the first one counts.
  void Add(std::string_view encoded) {
    while (!encoded.empty()) {
      const std::string_view pair = encoded.substr(0, encoded.find('&'));
      encoded.remove_prefix(std::min(encoded.size(), pair.size() + 1));
      const size_t equals = std::min(pair.find('='), pair.size());
      std::string name = Unescape(pair.substr(0, equals), ' ');
      values_.emplace(std::move(name),
                      Unescape(pair.substr(std::min(pair.size(), equals + 1)), ' '));
    }
  }

  // A plus sign becomes `plus`.
  std::string Unescape(std::string_view text, char plus) {
    std::string plain;
    for (size_t at = 0; at < text.size(); ++at) {
      if (text[at] != '%') {
        plain.push_back(text[at] == '+' ? plus : text[at]);
        continue;
      }
      const std::string_view digits = text.substr(at + 1, 2);
      uint8_t byte = 0;
      if (std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr -
              digits.data() !=
          2) {
        Fail(ErrorCode::kInvalidForm, absl::StrCat("invalid URL escape \"%", ToAbsl(digits), "\""));
      }
      plain.push_back(static_cast<char>(byte));
      at += 2;
    }
    return plain;
  }

  bool Has(const char* name) const { return values_.contains(name); }
  std::string Text(const char* name) const { return Has(name) ? values_.at(name) : ""; }

  uint64_t Number(const char* name, ErrorCode code) {
    const std::string text = Has(name) ? Text(name) : "0";
    uint64_t number = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
    if (parsed.ec != std::errc() || parsed.ptr != text.data() + text.size()) {
      Fail(code, absl::StrCat("invalid value for \"", name, "\""));
    }
    return number;
  }

  // Accepts what Go's ParseBool does. etcd quotes the name in most of its messages.
  bool Flag(const char* name, const char* quote = "\"") {
    const std::string text = Has(name) ? Text(name) : "0";
    for (const char* yes : {"1", "t", "T", "true", "True", "TRUE"}) {
      if (text == yes) return true;
    }
    for (const char* no : {"0", "f", "F", "false", "False", "FALSE"}) {
      if (text == no) return false;
    }
    Fail(ErrorCode::kInvalidField, absl::StrCat("invalid value for ", quote, name, quote));
    return false;
  }

  void Fail(ErrorCode code, std::string_view cause) {
    if (!error_) error_ = MakeError(code, cause);
  }
  const std::optional<v1::V2Error>& error() const { return error_; }

 private:
  std::map<std::string, std::string> values_;
  std::optional<v1::V2Error> error_;
};

void ReadTtlAndExistence(Form& form, v1::V2Write* write) {
  if (!form.Text("ttl").empty()) {
    const uint64_t ttl = form.Number("ttl", ErrorCode::kBadTtl);
    if (ttl > kMaxLeaseTtl)
      form.Fail(ErrorCode::kBadTtl, absl::StrCat("the largest \"ttl\" is ", kMaxLeaseTtl));
    write->set_ttl(static_cast<int64_t>(ttl));
  }
  if (form.Has("prevExist")) write->set_prev_exist(form.Flag("prevExist", ""));
  write->set_refresh(form.Flag("refresh", ""));
  if (!write->refresh()) return;
  if (!write->value().empty())
    form.Fail(ErrorCode::kValueOnRefresh, "A value was provided on a refresh");
  if (!write->has_ttl()) form.Fail(ErrorCode::kTtlRequired, "No TTL value set");
}

// The order of the checks is that of etcd.
KeysRequest ReadParameters(std::string_view method, Form& form) {
  KeysRequest request;
  v1::V2Write& write = request.write;
  request.is_write = method != "GET" && method != "HEAD";
  if (method == "POST") write.set_method(v1::V2Write::POST);
  if (method == "DELETE") write.set_method(v1::V2Write::DELETE);
  write.set_value(form.Text("value"));
  write.set_prev_index(form.Number("prevIndex", ErrorCode::kBadIndex));
  request.wait_index = form.Number("waitIndex", ErrorCode::kBadIndex);
  write.set_recursive(form.Flag("recursive"));
  form.Flag("sorted");  // listings are always sorted
  request.wait = form.Flag("wait");
  write.set_dir(form.Flag("dir"));
  request.quorum = form.Flag("quorum");
  request.stream = form.Flag("stream");
  if (request.wait && method != "GET") {
    form.Fail(ErrorCode::kInvalidField, "\"wait\" can only be used with GET requests");
  }
  write.set_prev_value(form.Text("prevValue"));
  if (form.Has("prevValue") && write.prev_value().empty()) {
    form.Fail(ErrorCode::kPrevValueRequired, "\"prevValue\" cannot be empty");
  }
  request.omits_nodes = form.Flag("noValueOnSuccess");
  ReadTtlAndExistence(form, &write);
  return request;
}

}  // namespace

std::string CleanPath(std::string_view path) {
  const bool ends_in_slash = path.ends_with('/');
  std::string clean;
  while (!path.empty()) {
    const std::string_view name = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(path.size(), name.size() + 1));
    if (name == "..") {
      clean.resize(clean.empty() ? 0 : clean.rfind('/'));
    } else if (!name.empty() && name != ".") {
      clean.append("/").append(name);
    }
  }
  return clean.empty() || ends_in_slash ? clean + "/" : clean;
}

std::variant<KeysRequest, v1::V2Error> ParseKeysRequest(const HttpRequest& request) {
  Form form;
  const bool has_body = request.method == "PUT" || request.method == "POST";
  if (has_body && absl::StartsWithIgnoreCase(ToAbsl(request.Find("content-type")),
                                             "application/x-www-form-urlencoded")) {
    form.Add(request.body);
  }
  form.Add(request.query);
  std::string path = CleanPath(form.Unescape(request.path.substr(kKeysPath.size()), '+'));
  if (path != "/" && path.ends_with('/')) path.pop_back();
  if (!IsPath(request.method == "POST" ? Below(path) + "0" : path)) {
    form.Fail(ErrorCode::kInvalidField, absl::StrCat("a key has at most ", kMaxDepth, " levels"));
  }
  KeysRequest parsed = ReadParameters(request.method, form);
  if (form.error()) return *form.error();
  parsed.write.set_path(std::move(path));
  return parsed;
}

}  // namespace keelson::server::v2
