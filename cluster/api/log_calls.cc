#include "cluster/api/log_calls.h"

#include <string>

#include "cluster/api/call_status.h"

namespace keelson::api {

grpc::Status LogCalls::Send(grpc::ServerContext& context, const agents::v1::LogsRequest& request,
                            grpc::ServerWriter<agents::v1::LogLine>& writer) const {
  bool has_written = false;
  const auto write = [&](const engine::LogLine& line) {
    agents::v1::LogLine message;
    message.set_time(std::string(line.time));
    message.set_text(std::string(line.text));
    message.set_error(line.error);
    has_written = true;
    return writer.Write(message);
  };
  const engine::LogQuery query{request.follow(), request.tail(), request.since()};
  const auto is_cancelled = [&context] { return context.IsCancelled(); };
  if (const std::string& app = request.access_log_of(); !app.empty()) {
    grpc::Status allowed = authorizer_.ForApplication(context, app, AppPermission::kLook);
    if (!allowed.ok()) return allowed;
    const std::vector<std::string> services(request.services().begin(), request.services().end());
    return ToGrpc(kept_.read_access(model::AppId(app), services, query, write, is_cancelled));
  }
  const std::string& container = request.container();
  grpc::Status status = authorizer_.ForContainer(context, container, AppPermission::kLook);
  if (status.ok())
    status = ToGrpc(engine::ReadLogs(docker_, container, query, write, is_cancelled));
  if (status.ok() || has_written) return status;
  // The container may be gone, or its removal may be in progress.
  for (const model::KeptLog& log : kept_.list()) {
    if (log.container != container) continue;
    status = authorizer_.ForApplication(context, log.slot.app().str(), AppPermission::kLook);
    return status.ok() ? ToGrpc(kept_.read(log, query, write)) : status;
  }
  return status;
}

grpc::Status LogCalls::ListKept(const grpc::ServerContext& context,
                                const agents::v1::ListKeptLogsRequest& request,
                                agents::v1::ListKeptLogsResponse& response) const {
  const std::string& app = request.application();
  grpc::Status status = authorizer_.ForApplication(context, app, AppPermission::kLook);
  if (!status.ok()) return status;
  for (const model::KeptLog& log : kept_.list()) {
    if (log.slot.app().str() != app) continue;
    agents::v1::KeptLog& message = *response.add_logs();
    message.set_container(log.container);
    message.set_service(log.slot.service.name);
    message.set_slot(log.slot.number);
    message.set_allocation(log.allocation.str());
    message.set_failed(log.failed);
    message.set_removed(log.removed);
  }
  return grpc::Status::OK;
}

}  // namespace keelson::api
