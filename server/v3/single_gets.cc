#include "server/v3/single_gets.h"

#include <optional>
#include <string>
#include <utility>

#include "server/api/methods.h"
#include "server/apply/range_answer.h"
#include "server/budget/budget.h"
#include "server/node/node.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {
namespace {

constexpr size_t kBytesInABatch = 512 << 10;
// The charge for a get from the cache, plus a nanosecond for each byte. A timer would slow it down.
constexpr uint64_t kCachedGetNanos = 250;

using GetResponse = absl::StatusOr<std::string>;

GetResponse EncodeGet(const etcdserverpb::RangeRequest& request,
                      const etcdserverpb::ResponseHeader& header,
                      const absl::StatusOr<storage::KeyValuePtr>& found) {
  if (!found.ok()) return found.status();
  std::optional<storage::KeyValueRef> shown;
  if (*found != nullptr && PassesFilter(request, **found)) {
    shown.emplace(**found);
    if (request.keys_only()) shown->value = {};
  }
  return EncodeOneKeyRange(header, *found != nullptr, shown);
}

bool FinishGet(Call& call, GetResponse response, size_t max_bytes) {
  if (response.ok() && response->size() > max_bytes) return false;
  const absl::Status status = response.status();
  if (status.ok()) call.Send({*std::move(response), nullptr});
  call.Finish(status);
  return true;
}

}  // namespace

bool AsksForOnePair(const etcdserverpb::RangeRequest& request) {
  return request.range_end().empty() && request.keelson_glob().empty() && request.revision() <= 0 &&
         !request.count_only();
}

bool SingleGets::Serve(const std::shared_ptr<Call>& call, etcdserverpb::RangeRequest& request,
                       size_t max_bytes) {
  const AccountPtr& account = call->context().account;
  etcdserverpb::ResponseHeader header;
  node_.FillHeader(&header);
  if (storage::KeyValuePtr pair = node_.store().FindRecent(request.key())) {
    if (account != nullptr)
      account->budget().ChargeRead(*account, kCachedGetNanos + pair->value.size());
    return FinishGet(*call, EncodeGet(request, header, std::move(pair)), max_bytes);
  }
  if (misses_++ == 0) {
    node_.loop().Post(lifetime_.IfAlive([this] {
      misses_ = 0;
      StartBatch();
    }));
  }
  const Thresholds& thresholds = node_.options().thresholds;
  if (misses_ <= node_.options().cold_gets_in_a_turn || on_lane_ >= thresholds.max_gets_on_lane) {
    const ReadTimer timer(account);
    return FinishGet(*call, EncodeGet(request, header, node_.store().GetNewest(request.key())),
                     max_bytes);
  }
  gets_.push_back({std::move(request), std::move(header), node_.View()});
  calls_.push_back(call);
  if (gets_.size() == thresholds.gets_in_a_batch) StartBatch();
  return true;
}

void SingleGets::StartBatch() {
  if (gets_.empty()) return;
  on_lane_ += gets_.size();
  const auto gets = std::make_shared<std::vector<Get>>(std::exchange(gets_, {}));
  RunBeside(
      node_.runner(), Runner::Lane::kRead, lifetime_,
      [gets] {
        std::vector<GetResponse> responses;
        responses.reserve(gets->size());
        size_t bytes = 0;
        for (Get& get : *gets) {
          const storage::ReadViewPtr view = std::move(get.view);
          if (bytes > kBytesInABatch) continue;
          GetResponse response = EncodeGet(get.request, get.header, view->Get(get.request.key()));
          bytes += response.ok() ? response->size() : 0;
          if (bytes <= kBytesInABatch) responses.push_back(std::move(response));
        }
        return responses;
      },
      [this, gets, calls = std::exchange(calls_, {})](std::vector<GetResponse> responses) {
        on_lane_ -= calls.size();
        for (size_t i = 0; i < calls.size(); ++i) {
          const size_t max_bytes = MaxResponseBytes(calls[i]->context().account);
          if (i >= responses.size() || !FinishGet(*calls[i], std::move(responses[i]), max_bytes))
            read_large_(calls[i], (*gets)[i].request);
        }
      });
}

}  // namespace keelson::server
