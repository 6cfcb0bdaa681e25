#include "cluster/drivers/dns/cloudflare.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/json.h"
#include "base/json_value.h"
#include "base/try.h"

namespace keelson::dns {
namespace {

class ApiZone final : public Zone {
 public:
  ApiZone(std::string name, std::string url, std::string token, web::Fetcher fetch)
      : zone_(std::move(name)),
        url_(std::move(url)),
        token_(std::move(token)),
        fetch_(std::move(fetch)) {}

  absl::Status AddText(const std::string& name, const std::string& text) override {
    KEELSON_TRY_VALUE(entries, List(name, "TXT"));
    if (Has(entries, text)) return absl::OkStatus();
    return Create(name, "TXT", {.content = "\"" + text + "\""});
  }

  absl::Status RemoveText(const std::string& name, const std::string& text) override {
    KEELSON_TRY_VALUE(entries, List(name, "TXT"));
    for (const Entry& entry : entries) {
      if (entry.content == text) KEELSON_TRY(Delete(entry));
    }
    return absl::OkStatus();
  }

  absl::Status SetAddresses(const std::string& name,
                            const std::set<std::string>& addresses) override {
    KEELSON_TRY_VALUE(entries, List(name, "A"));
    // A name behind Cloudflare's proxy must not reveal the hosts.
    const bool proxied = std::ranges::any_of(entries, &Entry::proxied);
    for (const std::string& address : addresses) {
      if (!Has(entries, address))
        KEELSON_TRY(Create(name, "A", {.content = address, .proxied = proxied}));
    }
    for (const Entry& entry : entries) {
      if (!addresses.contains(entry.content)) KEELSON_TRY(Delete(entry));
    }
    return absl::OkStatus();
  }

 private:
  struct Entry {
    std::string id = {};
    std::string content = {};
    bool proxied = false;
  };

  static bool Has(const std::vector<Entry>& entries, const std::string& content) {
    return std::ranges::find(entries, content, &Entry::content) != entries.end();
  }

  absl::StatusOr<JsonValue> Call(web::Request request) const {
    request.url.insert(0, url_);
    request.bearer_token = token_;
    const auto response = fetch_(request);
    if (!response.ok()) {
      return absl::UnavailableError(
          absl::StrCat("cannot reach ", url_, ": ", response.status().message()));
    }
    JsonValue body = ParseJson(response->body).value_or(JsonValue());
    if (response->status / 100 == 2 && body.BoolOf("success", body.is_object())) return body;
    const std::vector<JsonValue>& errors = body.ItemsOf("errors");
    return absl::UnavailableError(
        absl::StrCat("Cloudflare responds with ", response->status, " ",
                     errors.empty() ? "" : errors[0].TextOf("message").substr(0, 300)));
  }

  // Also finds the path of the zone's records, which Create and Delete need.
  absl::StatusOr<std::vector<Entry>> List(const std::string& name, const std::string& type) {
    if (path_.empty()) {
      KEELSON_TRY_VALUE(zones, Call({.url = "/zones?name=" + zone_}));
      if (zones.ItemsOf("result").empty()) {
        return absl::UnavailableError(absl::StrCat("Cloudflare shows this token no zone ", zone_,
                                                   "; it needs Zone:Read and DNS:Edit"));
      }
      path_ = absl::StrCat("/zones/", zones.ItemsOf("result")[0].TextOf("id"), "/dns_records");
    }
    KEELSON_TRY_VALUE(
        listed, Call({.url = absl::StrCat(path_, "?per_page=1000&type=", type,
                                          "&name=", absl::StrReplaceAll(name, {{"*", "%2A"}}))}));
    std::vector<Entry> entries;
    for (const JsonValue& one : listed.ItemsOf("result")) {
      // A text comes back with or without quotes, as it was created.
      entries.push_back({one.TextOf("id"), absl::StrReplaceAll(one.TextOf("content"), {{"\"", ""}}),
                         one.BoolOf("proxied")});
    }
    return entries;
  }

  absl::Status Create(const std::string& name, const std::string& type, const Entry& entry) const {
    constexpr int kLowestTtl = 60;
    constexpr int kAutomaticTtl = 1;
    const std::string body = JsonObject()
                                 .Text("type", type)
                                 .Text("name", name)
                                 .Text("content", entry.content)
                                 .Int("ttl", entry.proxied ? kAutomaticTtl : kLowestTtl)
                                 .SomeBool("proxied", entry.proxied)
                                 .Done();
    return Call({.url = path_, .body = body}).status();
  }

  absl::Status Delete(const Entry& entry) const {
    return Call({.url = absl::StrCat(path_, "/", entry.id), .method = "DELETE"}).status();
  }

  const std::string zone_;
  const std::string url_;
  const std::string token_;
  const web::Fetcher fetch_;
  std::string path_;
};

}  // namespace

std::unique_ptr<Zone> CloudflareZone(std::string name, std::string url, std::string token,
                                     web::Fetcher fetch) {
  return std::make_unique<ApiZone>(std::move(name), std::move(url), std::move(token),
                                   std::move(fetch));
}

}  // namespace keelson::dns
