// A zone at Cloudflare, by version 4 of its API.
#pragma once

#include <memory>
#include <string>

#include "cluster/drivers/dns/zone.h"
#include "cluster/web/http.h"

namespace keelson::dns {

// `url` is the base of the API, without a final slash.
std::unique_ptr<Zone> CloudflareZone(std::string name, std::string url, std::string token,
                                     web::Fetcher fetch);

}  // namespace keelson::dns
