// What a host responds to the calls about images.
#include "cluster/api/image_calls.h"

#include <string>

#include "gtest/gtest.h"

namespace keelson::api {
namespace {

class ProgressSink : public grpc::ServerWriterInterface<agents::v1::PullProgress> {
 public:
  void SendInitialMetadata() override {}
  bool Write(const agents::v1::PullProgress& /*progress*/, grpc::WriteOptions) override {
    return true;
  }
};

constexpr char kTimeout[] = "the container engine did not respond within 10s";

client::Future<std::string> TimeOut() { co_return absl::DeadlineExceededError(kTimeout); }

TEST(ImageCallsTest, APullThatTimesOutReportsItsOwnError) {
  const ImageHandler images{.fetch = [](const auto&...) { return TimeOut(); }};
  agents::v1::PullImageRequest request;
  request.set_name("shop/web:1");
  ProgressSink sink;
  EXPECT_EQ(PullImage(images, request, sink).message(), kTimeout);
}

}  // namespace
}  // namespace keelson::api
