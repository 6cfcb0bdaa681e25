#include "server/api/json_codec.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/utf8.h"
#include "base/view.h"

namespace keelson::server {
namespace {

namespace util = google::protobuf::util;

constexpr absl::string_view kUrlPrefix = "keelson";

std::string UrlOf(std::string_view type) { return absl::StrCat(kUrlPrefix, "/", ToAbsl(type)); }

// The library draws a picture behind its first line.
absl::Status Malformed(const std::string& text) {
  return absl::InvalidArgumentError(ToAbsl(std::string_view(text).substr(0, text.find('\n'))));
}

// Up to version 21, only this error of the library has the URL of a type. Later versions name the
// cause, with a varying number of spaces.
bool IsAboutUnknownEnum(const std::string& error) {
  return absl::StrContains(error, absl::StrCat("for type ", kUrlPrefix, "/")) ||
         absl::StrContains(absl::StrReplaceAll(error, {{" ", ""}}), "unknownenumvalue:");
}

}  // namespace

JsonCodec::JsonCodec()
    : resolver_(util::NewTypeResolverForDescriptorPool(
          std::string(kUrlPrefix), google::protobuf::DescriptorPool::generated_pool())) {}

JsonCodec::~JsonCodec() = default;

absl::StatusOr<std::string> JsonCodec::ToProto(std::string_view type, std::string_view json) const {
  const std::string url = UrlOf(type);
  std::string bytes;
  util::JsonParseOptions strict;
  const auto status =
      util::JsonToBinaryString(resolver_.get(), url, {json.data(), json.size()}, &bytes, strict);
  if (status.ok()) return bytes;
  // To skip unknown fields the library must also take an enum's unknown names for its first value,
  // and a misspelled GREATER would compare for equality. So these are refused before.
  const std::string refusal(status.message().data(), status.message().size());
  if (IsAboutUnknownEnum(refusal)) return Malformed(refusal);
  util::JsonParseOptions lenient;
  lenient.ignore_unknown_fields = true;
  bytes.clear();
  const auto again =
      util::JsonToBinaryString(resolver_.get(), url, {json.data(), json.size()}, &bytes, lenient);
  if (again.ok()) return bytes;
  return Malformed(std::string(again.message().data(), again.message().size()));
}

absl::StatusOr<std::string> JsonCodec::ToJson(std::string_view type, std::string_view bytes) const {
  util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  google::protobuf::io::ArrayInputStream in(bytes.data(), static_cast<int>(bytes.size()));
  google::protobuf::io::StringOutputStream out(&json);
  const auto status = util::BinaryToJsonStream(resolver_.get(), UrlOf(type), &in, &out, options);
  if (status.ok()) return json;
  return absl::InternalError(
      absl::StrCat("grpc: no JSON for the answer: ",
                   ToAbsl({status.message().data(), status.message().size()})));
}

std::string JsonQuote(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    const char c = text[0];
    if (length == 0) {
      quoted += "\\ufffd";
    } else if (c == '"' || c == '\\') {
      quoted += {'\\', c};
    } else if (static_cast<unsigned char>(c) < 0x20) {
      absl::StrAppendFormat(&quoted, "\\u%04x", static_cast<unsigned>(c));
    } else {
      quoted.append(text.substr(0, length));
    }
    text.remove_prefix(length == 0 ? 1 : length);
  }
  quoted += '"';
  return quoted;
}

}  // namespace keelson::server
