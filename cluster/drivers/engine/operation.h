// One call of Docker's API as a value: the request, and the function that reads its response.
//
// The *_api.h headers build operations. Docker::Run runs one and blocks; Link::Run returns a
// future. Code outside this folder never sees a path or a JSON body.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/json_value.h"
#include "client/keelson/event_loop.h"

namespace keelson::engine {

struct Request {
  std::string method = "GET";
  std::string path = {};  // without the version: "/containers/json"
  std::vector<std::pair<std::string, std::string>> query = {};
  std::string body = {};
  std::string type = "application/json";  // of the body
  std::vector<std::string> headers = {};  // "Name: value"
  absl::Duration timeout = absl::Seconds(60);
  // If set, receives the body of a successful response in parts, and Reply::body stays empty. Runs
  // on the thread that makes the call.
  std::function<void(std::string_view part)> take = {};
  // Engines with an API version below 1.`old_below_minor` get `old_body` instead of `body`.
  int old_below_minor = 0;
  std::string old_body = {};
};

struct Reply {
  int status = 0;
  std::string body = {};
};

template <typename T>
struct Operation {
  Request request;
  // Receives every response, whatever its status is.
  std::function<absl::StatusOr<T>(const Reply&)> read;
};

// Returns the error that a response reports, or OK: InvalidArgument for 400, NotFound for 404,
// AlreadyExists for a conflict, and Unknown for the rest.
absl::Status StatusOf(const Reply& reply);

// Whether the engine itself responded with this error. Any other error of an operation means that
// no response arrived: Unavailable if the engine is unreachable, DeadlineExceeded if it hangs.
bool IsEngineError(const absl::Status& status);

// Returns the body of a successful response. A body that is not JSON is an Unknown error.
absl::StatusOr<JsonValue> JsonOf(const Reply& reply);

// An operation whose response has no content.
Operation<client::Done> Command(Request request);

// An operation whose result `convert` takes from the JSON of a successful response.
template <typename Convert>
auto Query(Request request, Convert convert) {
  using Result = decltype(convert(JsonValue()));
  return Operation<Result>{
      std::move(request),
      [convert = std::move(convert)](const Reply& reply) -> absl::StatusOr<Result> {
        const auto json = JsonOf(reply);
        if (!json.ok()) return json.status();
        return convert(*json);
      }};
}

// The query parameter that selects objects by a label: "NAME" or "NAME=VALUE".
std::pair<std::string, std::string> LabelFilter(const std::string& label);

// Returns the member `name`, or a null value if there is none.
const JsonValue& Field(const JsonValue& object, std::string_view name);

// An operation whose response is the framed output of a process.
Operation<std::string> OutputQuery(Request request);

}  // namespace keelson::engine
