#include "cluster/drivers/engine/operation.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/frames.h"

namespace keelson::engine {

absl::Status StatusOf(const Reply& reply) {
  if (reply.status < 400) return absl::OkStatus();
  const auto json = ParseJson(reply.body);
  std::string message = json.ok() ? json->TextOf("message") : "";
  if (message.empty()) message = absl::StrCat("the engine responded with status ", reply.status);
  switch (reply.status) {
    case 400:
      return absl::InvalidArgumentError(message);
    case 404:
      return absl::NotFoundError(message);
    case 409:
      return absl::AlreadyExistsError(message);
    default:
      return absl::UnknownError(message);
  }
}

bool IsEngineError(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsNotFound(status) ||
         absl::IsAlreadyExists(status) || absl::IsUnknown(status);
}

absl::StatusOr<JsonValue> JsonOf(const Reply& reply) {
  if (absl::Status status = StatusOf(reply); !status.ok()) return status;
  auto json = ParseJson(reply.body);
  if (json.ok()) return json;
  return absl::UnknownError(
      absl::StrCat("the engine's response is not JSON: ", json.status().message()));
}

Operation<client::Done> Command(Request request) {
  return {std::move(request), [](const Reply& reply) -> absl::StatusOr<client::Done> {
            if (absl::Status status = StatusOf(reply); !status.ok()) return status;
            return client::Done();
          }};
}

std::pair<std::string, std::string> LabelFilter(const std::string& label) {
  return {"filters", ToJson(JsonValue::Object({{"label", JsonValue::Texts({label})}}))};
}

const JsonValue& Field(const JsonValue& object, std::string_view name) {
  static const auto* const none = new JsonValue;
  const JsonValue* const found = object.Find(name);
  return found != nullptr ? *found : *none;
}

Operation<std::string> OutputQuery(Request request) {
  return {std::move(request), [](const Reply& reply) -> absl::StatusOr<std::string> {
            if (absl::Status status = StatusOf(reply); !status.ok()) return status;
            std::string output;
            Frames(/*framed=*/true, [&output](std::string_view part, bool) {
              output.append(part);
              return true;
            }).Add(reply.body);
            return output;
          }};
}

}  // namespace keelson::engine
