#include "cluster/drivers/haproxy/runtime.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/os.h"
#include "base/owned_fd.h"
#include "base/try.h"

namespace keelson::haproxy {
namespace {

using Row = std::vector<std::string>;

std::vector<Row> RowsOf(const std::string& text, const char* separator) {
  std::vector<Row> rows;
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    rows.push_back(absl::StrSplit(line, separator));
  }
  return rows;
}

ServerState StateIn(const Row& head, const Row& row) {
  const auto text = [&](const char* column) {
    const auto index = static_cast<size_t>(std::ranges::find(head, column) - head.begin());
    return index < row.size() ? row[index] : "";
  };
  const auto number = [&text](const char* column) {
    int64_t value = 0;
    return absl::SimpleAtoi(text(column), &value) ? value : 0;
  };
  const int64_t not_sent = number("econ") + number("wredis");
  int64_t responses = 0;
  for (const char* const kind : {"hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx"})
    responses += number(kind);
  const std::pair<std::string, std::string> endpoint = absl::StrSplit(text("addr"), ':');
  int64_t port = 0;
  if (!absl::SimpleAtoi(endpoint.second, &port)) port = 0;
  return {.enabled = !text("status").starts_with("MAINT"),
          .weight = number("uweight"),
          .requests = number("stot"),
          .errors = number("hrsp_5xx") + number("eresp") + not_sent,
          .unanswered = number("stot") - responses - not_sent,
          .open = number("scur"),
          .address = endpoint.first,
          .port = port};
}

// A line of the table is `ID: key=BACKEND/SERVER ... conn_cnt=NUMBER`; see frontend.cc.
void AddGrpcFailures(const std::string& table, std::map<std::string, ServerStates>& backends) {
  for (const Row& row : RowsOf(table, " ")) {
    Map fields;
    for (const std::string& field : row) fields.insert(absl::StrSplit(field, '='));
    const std::pair<std::string, std::string> key = absl::StrSplit(fields["key"], '/');
    int64_t count = 0;
    if (backends.contains(key.first) && backends[key.first].contains(key.second) &&
        absl::SimpleAtoi(fields["conn_cnt"], &count))
      backends[key.first][key.second].errors += count;
  }
}

}  // namespace

absl::StatusOr<std::string> Runtime::Ask(const std::string& command) const {
  const OwnedFd link = os::Socket(AF_UNIX, SOCK_STREAM);
  const timeval timeout{.tv_sec = 5, .tv_usec = 0};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
    setsockopt(link.get(), SOL_SOCKET, option, &timeout, sizeof timeout);
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  (directory_ + "/socket").copy(address.sun_path, sizeof address.sun_path - 1);
  if (connect(link.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
      (errno == ENOENT || errno == ECONNREFUSED)) {
    return absl::NotFoundError("HAProxy does not run");
  }
  const std::string line = command + "\n";
  ssize_t count =
      send(link.get(), line.data(), line.size(), MSG_NOSIGNAL) == std::ssize(line) ? 1 : -1;
  std::string response;
  for (std::array<char, 16384> part{}; count > 0;) {
    count = recv(link.get(), part.data(), part.size(), 0);
    if (count > 0) response.append(part.data(), static_cast<size_t>(count));
  }
  if (count < 0) return absl::UnavailableError("HAProxy does not respond on its socket");
  absl::StripAsciiWhitespace(&response);
  return response;
}

absl::Status Runtime::Do(const std::string& command, const std::string& success) const {
  KEELSON_TRY_VALUE(response, Ask(command));
  if (success.empty() ? response.empty() : absl::StrContains(response, success))
    return absl::OkStatus();
  // Further lines of a command have a key.
  return absl::InternalError(absl::StrCat("HAProxy refuses `",
                                          command.substr(0, command.find('\n')),
                                          "`: ", response.substr(0, response.find('\n'))));
}

absl::StatusOr<Map> Runtime::Info() const {
  KEELSON_TRY_VALUE(text, Ask("show info"));
  Map info;
  for (const Row& row : RowsOf(text, ": ")) info[row.front()] = row.back();
  return info;
}

absl::StatusOr<Map> Runtime::ReadMap(const std::string& file) const {
  KEELSON_TRY_VALUE(text, Ask(absl::StrCat("show map ", directory_, "/", file)));
  Map map;
  for (const Row& row : RowsOf(text, " ")) {
    if (row.size() == 3) map[row[1]] = row[2];
  }
  return map;
}

absl::StatusOr<std::map<std::string, ServerStates>> Runtime::ReadServers() const {
  KEELSON_TRY_VALUE(text, Ask("show stat -1 6 -1"));  // Backends and servers.
  const std::vector<Row> rows = RowsOf(text, ",");
  std::map<std::string, ServerStates> backends;
  for (size_t i = 1; i < rows.size(); ++i) {
    ServerStates& servers = backends[rows[i][0]];
    if (rows[i].size() > 1 && rows[i][1] != "BACKEND")
      servers[rows[i][1]] = StateIn(rows[0], rows[i]);
  }
  KEELSON_TRY_VALUE(failures, Ask("show table grpc_failures"));
  AddGrpcFailures(failures, backends);
  return backends;
}

absl::Status Runtime::SetMap(const std::string& file, const Map& wanted) const {
  KEELSON_TRY_VALUE(present, ReadMap(file));
  const std::string map = absl::StrCat(" map ", directory_, "/", file, " ");
  // A longer path comes first, so that its requests never reach the service of a shorter one.
  for (auto entry = wanted.rbegin(); entry != wanted.rend(); ++entry) {
    const auto old = present.extract(entry->first);
    if (old && old.mapped() == entry->second) continue;
    KEELSON_TRY(Do(absl::StrCat(old ? "set" : "add", map, entry->first, " ", entry->second)));
  }
  for (const auto& [key, value] : present) KEELSON_TRY(Do(absl::StrCat("del", map, key)));
  return absl::OkStatus();
}

absl::Status Runtime::SetServers(const std::string& backend, const std::vector<Server>& wanted,
                                 ServerStates present) const {
  const auto named = [&backend](const std::string& name) {
    return absl::StrCat(" server ", backend, "/", name, " ");
  };
  for (const Server& server : wanted) {
    if (!present.contains(server.name())) {
      KEELSON_TRY(Do("add" + named(server.name()) + server.Settings(), "New server registered"));
    } else if (present[server.name()].weight != server.weight) {
      KEELSON_TRY(Do(absl::StrCat("set", named(server.name()), "weight ", server.weight)));
    }
  }
  for (const Server& server : wanted) {
    if (!present[server.name()].enabled) KEELSON_TRY(Do("enable" + named(server.name())));
    present.erase(server.name());
  }
  for (const auto& [name, state] : present) {
    // HAProxy refuses the deletion while the server has connections, so later calls repeat it.
    KEELSON_TRY(state.enabled ? Do("disable" + named(name)) : Ask("del" + named(name)).status());
  }
  return absl::OkStatus();
}

absl::Status Runtime::EndRequests(const std::string& backend, const std::string& server) const {
  // The server may have been deleted since its last request ended.
  return Ask(absl::StrCat("shutdown sessions server ", backend, "/", server)).status();
}

absl::Status Runtime::AddCertificate(const std::string& path, const std::string& name,
                                     const std::string& pem) const {
  KEELSON_TRY(Ask("new ssl cert " + path).status());  // An interrupted call may have created it.
  KEELSON_TRY(Do(absl::StrCat("set ssl cert ", path, " <<\n", pem), "Transaction"));
  KEELSON_TRY(Do("commit ssl cert " + path, "Success"));
  return Do(
      absl::StrCat("add ssl crt-list ", directory_, "/certificates <<\n", path, " ", name, "\n"),
      "Success");
}

absl::Status Runtime::SetCertificates(const Layout& layout, const Desired& desired) const {
  const std::string list = " ssl crt-list " + directory_ + "/certificates ";
  KEELSON_TRY_VALUE(stored, Ask("show ssl cert"));
  for (const Row& row : RowsOf(stored, " ")) {
    // Only one transaction can be open, and an interrupted call may have left one.
    if (row[0].starts_with('*')) KEELSON_TRY(Ask("abort ssl cert " + row[0].substr(1)).status());
  }
  KEELSON_TRY_VALUE(text, Ask("show" + list));
  std::set<std::string> present;
  for (const Row& row : RowsOf(text, " ")) {
    if (row[0].starts_with('/') && !row[0].ends_with("/default.pem")) present.insert(row[0]);
  }
  absl::Status status;
  for (const auto& [file, name] : layout.certificates) {
    const std::string path = absl::StrCat(directory_, "/pem/", file);
    if (present.erase(path) == 0)
      status.Update(AddCertificate(path, name, desired.certificates.at(name)));
  }
  KEELSON_TRY(status);
  for (const std::string& path : present) {
    KEELSON_TRY(Do(absl::StrCat("del", list, path), "deleted"));
    KEELSON_TRY(Do("del ssl cert " + path, "deleted"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::haproxy
