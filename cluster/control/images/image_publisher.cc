#include "cluster/control/images/image_publisher.h"

#include "base/await.h"
#include "cluster/control/images/image_choice.h"
#include "cluster/control/images/image_delivery.h"

namespace keelson::control {

Future<KnownImage> ImagePublisher::Publish(PublishRequest request) {
  if (!results_.contains(request.name)) {
    KEELSON_AWAIT_RESULT(result, BuildAndUpload(request));
    results_.emplace(request.name, std::move(result));
  }
  co_return results_.at(request.name);
}

Future<KnownImage> ImagePublisher::BuildAndUpload(const PublishRequest& request) {
  KnownImage image = request.built.value_or(KnownImage());
  if (!request.built) {
    const BuildOptions options;
    KEELSON_AWAIT_OK(builder_.Build(*request.build, options));
    context_.Report(ImageBuilt{request.build->service, request.name, /*is_for_deployment=*/true});
    const std::string first = builder_.FirstNameOf(request.build->image);
    if (!inspected_.contains(first)) {
      KEELSON_AWAIT_VALUE(built, context_.workstation->InspectImage(request.name));
      inspected_[first] = std::move(built);
    }
    image = inspected_.at(first);
    if (HasSameContent(image, request.deployed)) co_return *request.deployed;
  }
  if (!ids_on_hosts_.contains(image.reference)) {
    KEELSON_AWAIT_VALUE(id, UploadImage(context_, request.hosts, image.reference));
    ids_on_hosts_[image.reference] = id;
  }
  image.reference = ids_on_hosts_.at(image.reference);
  co_return image;
}

}  // namespace keelson::control
