#include "cluster/net/process/state_response.h"

#include <utility>

#include "base/json_value.h"
#include "cluster/net/ports/port_holder.h"

namespace keelson::net {

std::string StateResponse(int64_t revision, const std::vector<PortProblem>& ports,
                          const std::vector<std::string>& problems, const absl::Status& tunnel) {
  JsonValue list = JsonValue::Array();
  for (const PortProblem& port : ports) {
    JsonValue& item = list.items.emplace_back(
        JsonValue::Object({{"port", JsonValue::Int(port.port)},
                           {"protocol", JsonValue::Text(TextOf(port.protocol))}}));
    if (!port.address.empty()) item.Set("address", JsonValue::Text(port.address));
    item.Set("error", JsonValue::Text(Explain(port)));
  }
  JsonValue response =
      JsonValue::Object({{"revision", JsonValue::Int(revision)}, {"ports", std::move(list)}});
  if (!problems.empty()) response.Set("problems", JsonValue::Texts(problems));
  if (!tunnel.ok()) response.Set("tunnel", JsonValue::Text(std::string(tunnel.message())));
  return ToJson(response);
}

std::string StateRefusal(const std::string& error) {
  return ToJson(JsonValue::Object({{"error", JsonValue::Text(error)}}));
}

}  // namespace keelson::net
